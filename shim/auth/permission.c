/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/permission.h"

#include <assert.h>
#include <stdlib.h>

/* [from, end) */
struct key_interval {
	struct bytes from;
	struct bytes end; /* empty: unbounded */
};

/* Sorted by key.  No two intervals overlap or touch. */
struct key_intervals {
	struct key_interval *list;
	size_t count;
};

struct permission_role {
	struct key_intervals spans[MAY_KINDS];
};

static int compare_ends(struct bytes a, struct bytes b)
{
	if (!a.size || !b.size)
		return !a.size - !b.size;
	return bytes_compare(a, b);
}

/* --- merging ---------------------------------------------------------------------------------- */

/* A client can also grant an unknown type, which permits nothing. */
static bool is_of_kind(const Authpb__Permission *permission, enum permission_kind what)
{
	return permission->permtype == AUTHPB__PERMISSION__TYPE__READWRITE ||
	       permission->permtype == (what == MAY_READ ? AUTHPB__PERMISSION__TYPE__READ
							 : AUTHPB__PERMISSION__TYPE__WRITE);
}

/* Converts a permission's range.  A single key ends at its successor, which is the key plus a
 * NUL. */
static bool take_span(struct arena *arena, const Authpb__Permission *permission,
		      struct key_interval *ret_span)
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
	*ret_span = (struct key_interval){key, end};
	return true;
}

static int compare_spans(const void *a, const void *b)
{
	return bytes_compare(((const struct key_interval *)a)->from,
			     ((const struct key_interval *)b)->from);
}

static void merge(struct key_intervals *spans)
{
	size_t kept = 0;

	if (spans->count)
		qsort(spans->list, spans->count, sizeof(*spans->list), compare_spans);
	for (size_t i = 0; i < spans->count; i++) {
		struct key_interval next = spans->list[i],
				    *last = kept ? &spans->list[kept - 1] : NULL;

		if (!last || (last->end.size && bytes_compare(last->end, next.from) < 0))
			spans->list[kept++] = next;
		else if (compare_ends(last->end, next.end) < 0)
			last->end = next.end;
	}
	spans->count = kept;
	/* span_of() relies on the order and on the gaps. */
	for (size_t i = 1; i < kept; i++)
		assert(spans->list[i - 1].end.size &&
		       bytes_compare(spans->list[i - 1].end, spans->list[i].from) < 0);
}

static bool make_spans(struct arena *arena, const Authpb__Role *role, enum permission_kind what,
		       struct key_intervals *spans)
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

struct permission_role *permission_role_new(struct arena *arena, const Authpb__Role *role)
{
	struct permission_role *ranges = arena_new(arena, struct permission_role);

	for (enum permission_kind what = 0; ranges && what < MAY_KINDS; what++)
		if (!make_spans(arena, role, what, &ranges->spans[what]))
			return NULL;
	return ranges;
}

/* --- checks ----------------------------------------------------------------------------------- */

/* Returns the interval that contains the key, or NULL.  The only candidate is the last interval
 * that starts at or before the key. */
static const struct key_interval *span_of(const struct key_intervals *spans, struct bytes key)
{
	size_t low = 0, high = spans->count;
	const struct key_interval *span;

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

/* Walks the range from its start through the intervals of the user's roles.  The walk ends when the
 * range is covered, or when no role contains the current key. */
static bool covers(const struct permission *permissions, const Authpb__User *user,
		   enum permission_kind what, struct bytes key, struct bytes end)
{
	struct bytes last = range_is_open(end) ? bytes_of(NULL, 0) : end;

	for (size_t i = 0, misses = 0; key.size && misses < user->n_roles; i++) {
		const struct key_interval *span = NULL;
		size_t at;

		if (users_place_role(&permissions->users, user->roles[i % user->n_roles], &at))
			span = span_of(&permissions->roles[at]->spans[what], key);
		if (span && (range_is_single(end) || compare_ends(last, span->end) <= 0))
			return true;
		assert(!span || compare_ends(key, span->end) < 0); /* the walk advances */
		misses = span ? 0 : misses + 1;
		if (span)
			key = span->end;
	}
	return false;
}

enum err permission_check_range(const struct permission *permissions, const struct asker *asker,
				enum permission_kind what, struct bytes key, struct bytes end)
{
	const Authpb__User *user;

	if (!permissions->users.record->enabled)
		return ERR_OK;
	if (!asker->revision)
		return ERR_AUTH_USER_EMPTY;
	if (asker->revision < permissions->users.record->revision)
		return ERR_AUTH_OLD_REVISION;
	user = users_find(&permissions->users, asker->name);
	if (user && (users_has_role(user, USERS_ROOT) || covers(permissions, user, what, key, end)))
		return ERR_OK;
	return ERR_AUTH_DENIED;
}

enum err permission_check_revision(const struct permission *permissions, const struct asker *asker)
{
	return permissions->users.record->enabled && asker->revision &&
			       asker->revision != permissions->users.record->revision
		       ? ERR_AUTH_OLD_REVISION
		       : ERR_OK;
}

enum err permission_check_root(const struct permission *permissions, const struct asker *asker)
{
	const Authpb__User *user;

	if (!permissions->users.record->enabled)
		return ERR_OK;
	if (!*asker->name)
		return ERR_AUTH_USER_EMPTY;
	user = users_find(&permissions->users, asker->name);
	if (!user)
		return ERR_AUTH_NO_USER;
	return users_has_role(user, USERS_ROOT) ? ERR_OK : ERR_AUTH_DENIED;
}
