/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/users_cache.h"

#include "api/reader.h"

#include <assert.h>
#include <stdlib.h>

#define FIELD_USERS 3 /* of kedge.users.Record */
#define FIELD_ROLES 4
#define CAPACITY_MIN 16
/* Replaced entries may take as much memory as the live ones, and this much more. */
#define GARBAGE_BYTES (256 * 1024)

void users_cache_init(struct users_cache *cache)
{
	*cache = (struct users_cache){0};
	arena_init(&cache->arena, SIZE_MAX);
}

static void list_fini(struct users_cache_list *list)
{
	free(list->encoded);
	free((void *)list->decoded);
	free((void *)list->ranges);
}

void users_cache_fini(struct users_cache *cache)
{
	for (enum users_cache_kind kind = 0; kind < USERS_CACHE_KINDS; kind++) {
		list_fini(&cache->lists[kind]);
		list_fini(&cache->spare[kind]);
	}
	arena_fini(&cache->arena);
	users_cache_init(cache);
}

static enum err no_memory(void)
{
	return fault(ERR_NOMEM, "the stored users and roles");
}

/* The index of the first entry from `at` on whose name is greater than this one. */
static size_t skip_through(const struct users_cache_list *list, size_t at, struct bytes name)
{
	while (at < list->count && bytes_compare(users_name_at(list->decoded, at), name) <= 0)
		at++;
	return at;
}

/* --- decoding --------------------------------------------------------------------------------- */

static bool grow(struct users_cache_list *list)
{
	size_t capacity = list->capacity ? 2 * list->capacity : CAPACITY_MIN;
	void *encoded = reallocarray(list->encoded, capacity, sizeof(*list->encoded));
	void *decoded = reallocarray((void *)list->decoded, capacity, sizeof(void *));
	void *ranges = reallocarray((void *)list->ranges, capacity, sizeof(void *));

	if (encoded)
		list->encoded = encoded;
	if (decoded)
		list->decoded = (void **)decoded;
	if (ranges)
		list->ranges = (struct permission_role **)ranges;
	if (!encoded || !decoded || !ranges)
		return false;
	list->capacity = capacity;
	return true;
}

/* One update in progress. */
struct update {
	struct users_cache *cache;
	size_t next[USERS_CACHE_KINDS]; /* the cached entry that is expected next */
	struct buffer rest;		/* the fields that are neither users nor roles */
};

/* Takes over the cached entries that the text begins with.  ret_bytes is their total size. */
static enum err reuse(struct update *update, enum users_cache_kind kind, struct bytes text,
		      size_t *ret_bytes)
{
	const struct users_cache_list *old = &update->cache->lists[kind];
	struct users_cache_list *list = &update->cache->spare[kind];
	size_t at = update->next[kind], used = 0;

	for (; at < old->count; at++) {
		struct bytes encoded = old->encoded[at];

		if (encoded.size > text.size - used ||
		    memcmp(encoded.data, text.data + used, encoded.size) != 0)
			break;
		if (list->count == list->capacity && !grow(list))
			return no_memory();
		list->encoded[list->count] = encoded;
		list->decoded[list->count] = old->decoded[at];
		list->ranges[list->count++] = old->ranges[at];
		used += encoded.size;
	}
	update->next[kind] = at;
	*ret_bytes = used;
	return ERR_OK;
}

/* A single field is a valid record by itself, with one user or one role. */
static enum err decode(struct update *update, enum users_cache_kind kind, struct bytes field)
{
	struct users_cache *cache = update->cache;
	struct users_cache_list *list = &cache->spare[kind];
	size_t at = list->count;
	struct users one;
	enum err e = users_read(&one, &cache->arena, field);

	if (e)
		return e;
	if ((at == list->capacity && !grow(list)) ||
	    !arena_copy(&cache->arena, field, &list->encoded[at]))
		return no_memory();
	assert((kind == USERS_CACHE_USERS ? one.record->n_users : one.record->n_roles) == 1);
	if (kind == USERS_CACHE_USERS) {
		list->decoded[at] = one.record->users[0];
		list->ranges[at] = NULL;
	} else {
		list->decoded[at] = one.record->roles[0];
		list->ranges[at] = permission_role_new(&cache->arena, one.record->roles[0]);
		if (!list->ranges[at])
			return no_memory();
	}
	list->count++;
	update->next[kind] = skip_through(&cache->lists[kind], update->next[kind],
					  users_name_at(list->decoded, at));
	return ERR_OK;
}

/* Consumes at least one field from the start of the text. */
static enum err take_fields(struct update *update, struct bytes text, size_t *ret_bytes)
{
	struct reader reader = reader_of(text);
	enum users_cache_kind kind;
	struct field field;
	struct bytes whole;
	enum err e;

	if (!reader_next(&reader, &field))
		return fault(ERR_DAMAGED,
			     "cannot decode the stored users and roles: invalid protobuf message");
	whole = bytes_of(text.data, (size_t)(reader.at - text.data));
	if (field.type != FIELD_BYTES ||
	    (field.number != FIELD_USERS && field.number != FIELD_ROLES)) {
		*ret_bytes = whole.size;
		return buffer_append(&update->rest, whole) ? ERR_OK : no_memory();
	}
	kind = field.number == FIELD_USERS ? USERS_CACHE_USERS : USERS_CACHE_ROLES;
	e = reuse(update, kind, text, ret_bytes);
	if (e || *ret_bytes)
		return e;
	*ret_bytes = whole.size;
	return decode(update, kind, whole);
}

static void publish(struct users_cache *cache, struct users users, size_t record_bytes,
		    struct permission *ret_permissions)
{
	for (enum users_cache_kind kind = 0; kind < USERS_CACHE_KINDS; kind++) {
		struct users_cache_list old = cache->lists[kind];

		cache->lists[kind] = cache->spare[kind];
		cache->spare[kind] = old;
		cache->spare[kind].count = 0;
	}
	users.record->users = (Authpb__User **)cache->lists[USERS_CACHE_USERS].decoded;
	users.record->n_users = cache->lists[USERS_CACHE_USERS].count;
	users.record->roles = (Authpb__Role **)cache->lists[USERS_CACHE_ROLES].decoded;
	users.record->n_roles = cache->lists[USERS_CACHE_ROLES].count;
	*ret_permissions = (struct permission){users, cache->lists[USERS_CACHE_ROLES].ranges};
	cache->record_bytes = record_bytes;
	if (!cache->live_bytes)
		cache->live_bytes = cache->arena.used_bytes;
}

enum err users_cache_update(struct users_cache *cache, struct bytes record,
			    struct permission *ret_permissions)
{
	struct update update = {.cache = cache, .rest = BUFFER_INIT(record.size)};
	struct users users;
	enum err e = ERR_OK;

	assert(!cache->spare[USERS_CACHE_USERS].count && !cache->spare[USERS_CACHE_ROLES].count);
	if (cache->arena.used_bytes > 2 * cache->live_bytes + GARBAGE_BYTES)
		users_cache_fini(cache);
	for (size_t at = 0, taken = 0; !e && at < record.size; at += taken)
		e = take_fields(&update, bytes_of(record.data + at, record.size - at), &taken);
	if (!e)
		e = users_read(&users, &cache->arena, buffer_bytes(&update.rest));
	buffer_fini(&update.rest);
	if (e)
		users_cache_fini(cache);
	else
		publish(cache, users, record.size, ret_permissions);
	return e;
}

/* --- encoding --------------------------------------------------------------------------------- */

static enum err make_room(struct buffer *out, size_t size)
{
	if (out->size + size > out->bytes_max)
		return ERR_AUTH_FULL;
	return buffer_reserve(out, size) ? ERR_OK : no_memory();
}

/* Appends the fields that are set in a partial record. */
static enum err encode(const Kedge__Users__Record *part, struct buffer *out)
{
	enum err e = make_room(out, kedge__users__record__get_packed_size(part));

	if (!e)
		out->size += kedge__users__record__pack(part, buffer_end(out));
	return e;
}

static enum err encode_entry(const Kedge__Users__Record *draft, enum users_cache_kind kind,
			     size_t at, struct buffer *out)
{
	Kedge__Users__Record one = KEDGE__USERS__RECORD__INIT;

	if (kind == USERS_CACHE_USERS) {
		one.users = &draft->users[at];
		one.n_users = 1;
	} else {
		one.roles = &draft->roles[at];
		one.n_roles = 1;
	}
	return encode(&one, out);
}

static enum err write_list(const struct users_cache_list *old, enum users_cache_kind kind,
			   const Kedge__Users__Record *draft, struct buffer *out)
{
	bool is_users = kind == USERS_CACHE_USERS;
	const void *list = is_users ? (const void *)draft->users : (const void *)draft->roles;
	size_t count = is_users ? draft->n_users : draft->n_roles, next = 0;
	enum err e = ERR_OK;

	for (size_t i = 0; i < count && !e; i++) {
		const void *entry = is_users ? (void *)draft->users[i] : (void *)draft->roles[i];

		if (next == old->count || old->decoded[next] != entry) {
			e = encode_entry(draft, kind, i, out);
			next = skip_through(old, next, users_name_at(list, i));
		} else if (buffer_append(out, old->encoded[next])) {
			next++;
		} else {
			e = out->size + old->encoded[next].size > out->bytes_max ? ERR_AUTH_FULL
										 : no_memory();
		}
	}
	return e;
}

enum err users_cache_write(const struct users_cache *cache, const struct users *draft,
			   struct buffer *out)
{
	Kedge__Users__Record head = KEDGE__USERS__RECORD__INIT, tail = *draft->record;
	enum err e;

	/* The fields are written in the order of their numbers, as protobuf-c writes them. */
	head.enabled = tail.enabled;
	head.revision = tail.revision;
	tail.enabled = false;
	tail.revision = tail.n_users = tail.n_roles = 0;
	e = encode(&head, out);
	for (enum users_cache_kind kind = 0; kind < USERS_CACHE_KINDS && !e; kind++)
		e = write_list(&cache->lists[kind], kind, draft->record, out);
	return e ? e : encode(&tail, out);
}
