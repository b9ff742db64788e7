/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/may.h"

#include <stdlib.h>

/* [from, end) */
struct span {
	struct bytes from;
	struct bytes end; /* empty: there is none */
};

/* Sorted, with room between one and the next. */
struct spans {
	struct span *list;
	size_t count;
};

struct may_role {
	struct spans spans[MAY_KINDS];
};

static int compare_ends(struct bytes a, struct bytes b)
{
	if (!a.size || !b.size)
		return !a.size - !b.size;
	return bytes_compare(a, b);
}

/* --- merging ---------------------------------------------------------------------------------- */

/* Any other number can be granted, too, and permits nothing. */
static bool is_of_kind(const Authpb__Permission *permission, enum may_do what)
{
	return permission->permtype == AUTHPB__PERMISSION__TYPE__READWRITE ||
	       permission->permtype == (what == MAY_READ ? AUTHPB__PERMISSION__TYPE__READ
							 : AUTHPB__PERMISSION__TYPE__WRITE);
}

/* What comes next after a key is the key with a NUL behind it. */
static bool take_span(struct arena *arena, const Authpb__Permission *permission,
		      struct span *ret_span)
{
	struct bytes key = bytes_of(permission->key.data, permission->key.len);
	struct bytes end = bytes_of(permission->range_end.data, permission->range_end.len);

	if (range_is_single(end)) {
		uint8_t *next = arena_calloc(arena, key.size + 1, 1);

		if (!next)
			return false;
		memcpy(next, key.data, key.size);
		end = bytes_of(next, key.size + 1);
	} else if (range_is_open(end)) {
		end = bytes_of(NULL, 0);
	}
	*ret_span = (struct span){key, end};
	return true;
}

static int compare_spans(const void *a, const void *b)
{
	return bytes_compare(((const struct span *)a)->from, ((const struct span *)b)->from);
}

static void merge(struct spans *spans)
{
	size_t kept = 0;

	if (spans->count)
		qsort(spans->list, spans->count, sizeof(*spans->list), compare_spans);
	for (size_t i = 0; i < spans->count; i++) {
		struct span next = spans->list[i], *last = kept ? &spans->list[kept - 1] : NULL;

		if (!last || (last->end.size && bytes_compare(last->end, next.from) < 0))
			spans->list[kept++] = next;
		else if (compare_ends(last->end, next.end) < 0)
			last->end = next.end;
	}
	spans->count = kept;
}

static bool make_spans(struct arena *arena, const Authpb__Role *role, enum may_do what,
		       struct spans *spans)
{
	spans->list = arena_calloc(arena, role->n_keypermission, sizeof(*spans->list));
	if (!spans->list)
		return false;
	for (size_t i = 0; i < role->n_keypermission; i++)
		if (is_of_kind(role->keypermission[i], what) &&
		    !take_span(arena, role->keypermission[i], &spans->list[spans->count++]))
			return false;
	merge(spans);
	return true;
}

struct may_role *may_role_new(struct arena *arena, const Authpb__Role *role)
{
	struct may_role *ranges = arena_new(arena, struct may_role);

	for (enum may_do what = 0; ranges && what < MAY_KINDS; what++)
		if (!make_spans(arena, role, what, &ranges->spans[what]))
			return NULL;
	return ranges;
}

enum err may_init(struct may *may, const struct users *users)
{
	size_t count = users->record->n_roles, made = 0;
	struct may_role **roles = arena_calloc(users->arena, count, sizeof(struct may_role *));

	while (roles && made < count &&
	       (roles[made] = may_role_new(users->arena, users->record->roles[made])))
		made++;
	if (!roles || made < count)
		return fault(ERR_NOMEM, "the permissions of %zu roles", count);
	*may = (struct may){*users, roles};
	return ERR_OK;
}

/* --- asking ----------------------------------------------------------------------------------- */

/* The last that begins at the key or before it holds the key, or none does. */
static const struct span *span_of(const struct spans *spans, struct bytes key)
{
	size_t low = 0, high = spans->count;
	const struct span *span;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (bytes_compare(spans->list[middle].from, key) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (!low)
		return NULL;
	span = &spans->list[low - 1];
	return span->end.size && bytes_compare(key, span->end) >= 0 ? NULL : span;
}

/* Follows the range from its start, through the spans of any of the user's roles.  It ends when
 * the range is covered, or when every role has been asked in vain for the same key. */
static bool covers(const struct may *may, const Authpb__User *user, enum may_do what,
		   struct bytes key, struct bytes end)
{
	struct bytes last = range_is_open(end) ? bytes_of(NULL, 0) : end;

	for (size_t i = 0, misses = 0; key.size && misses < user->n_roles; i++) {
		const struct span *span = NULL;
		size_t at;

		if (users_place_role(&may->users, user->roles[i % user->n_roles], &at))
			span = span_of(&may->roles[at]->spans[what], key);
		if (span && (range_is_single(end) || compare_ends(last, span->end) <= 0))
			return true;
		misses = span ? 0 : misses + 1;
		if (span)
			key = span->end;
	}
	return false;
}

enum err may_touch(const struct may *may, const struct asker *asker, enum may_do what,
		   struct bytes key, struct bytes end)
{
	const Authpb__User *user;

	if (!may->users.record->enabled)
		return ERR_OK;
	if (!asker->revision)
		return ERR_AUTH_USER_EMPTY;
	if (asker->revision < may->users.record->revision)
		return ERR_AUTH_OLD_REVISION;
	user = users_find(&may->users, asker->name);
	if (user && (users_has_role(user, USERS_ROOT) || covers(may, user, what, key, end)))
		return ERR_OK;
	return ERR_AUTH_DENIED;
}

enum err may_have_read(const struct may *may, const struct asker *asker)
{
	return may->users.record->enabled && asker->revision &&
			       asker->revision != may->users.record->revision
		       ? ERR_AUTH_OLD_REVISION
		       : ERR_OK;
}

enum err may_manage(const struct may *may, const struct asker *asker)
{
	const Authpb__User *user;

	if (!may->users.record->enabled)
		return ERR_OK;
	if (!*asker->name)
		return ERR_AUTH_USER_EMPTY;
	user = users_find(&may->users, asker->name);
	if (!user)
		return ERR_AUTH_NO_USER;
	return users_has_role(user, USERS_ROOT) ? ERR_OK : ERR_AUTH_DENIED;
}
