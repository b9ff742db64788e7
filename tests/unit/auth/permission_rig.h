/* SPDX-License-Identifier: Apache-2.0 */
/* permission_rig.h - computes the permissions of all roles at once, without the server's cache. */
#ifndef TESTS_UNIT_AUTH_PERMISSION_RIG_H
#define TESTS_UNIT_AUTH_PERMISSION_RIG_H

#include "shim/auth/permission.h"

static inline enum err permission_init(struct permission *permissions, const struct users *users)
{
	size_t count = users->record->n_roles, made = 0;
	struct permission_role **roles =
		arena_calloc(users->arena, count, sizeof(struct permission_role *));

	while (roles && made < count &&
	       (roles[made] = permission_role_new(users->arena, users->record->roles[made])))
		made++;
	if (!roles || made < count)
		return fault(ERR_NOMEM, "the permissions of %zu roles", count);
	*permissions = (struct permission){*users, roles};
	return ERR_OK;
}

#endif
