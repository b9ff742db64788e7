/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/copy/etcd_users.h"

#include "api/codec.h"
#include "shim/copy/bolt_format.h"
#include "shim/store/store.h"

#include <endian.h>
#include <stdlib.h>

#define KEY_ENABLED "authEnabled"
#define KEY_REVISION "authRevision"

/* --- reading ---------------------------------------------------------------------------------- */

struct reading {
	struct bolt *bolt;
	struct users users;
	size_t capacity; /* of the list that is being read */
};

static enum err on_auth(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct reading *reading = context;
	Kedge__Users__Record *record = reading->users.record;

	(void)problem;
	if (bytes_equal(key, BYTES_LITERAL(KEY_ENABLED)))
		record->enabled = bytes_equal(value, BYTES_LITERAL("\1"));
	if (bytes_equal(key, BYTES_LITERAL(KEY_REVISION)) && value.size == 8)
		record->revision = big_endian(value.data, 8);
	return ERR_OK;
}

static enum err read_one(struct reading *reading, const ProtobufCMessageDescriptor *type,
			 struct bytes value, ProtobufCMessage **ret_message, char *problem)
{
	struct codec codec = CODEC_INIT(reading->users.arena);
	enum err e = codec_unpack(&codec, type, value, ret_message);

	if (e == ERR_MALFORMED)
		return bolt_damaged(reading->bolt, "a user or role cannot be read", problem);
	return e;
}

/* The list with room for one more; they come in the order of their names. */
static void *grow(struct reading *reading, void *list, size_t count)
{
	void *grown;

	if (count < reading->capacity)
		return list;
	reading->capacity = count ? 2 * count : 16;
	grown = arena_calloc(reading->users.arena, reading->capacity, sizeof(void *));
	if (grown && count)
		memcpy(grown, list, count * sizeof(void *));
	return grown;
}

static enum err on_user(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct reading *reading = context;
	Kedge__Users__Record *record = reading->users.record;
	ProtobufCMessage *user;
	enum err e = read_one(reading, &authpb__user__descriptor, value, &user, problem);

	(void)key;
	if (e)
		return e;
	record->users = grow(reading, record->users, record->n_users);
	if (!record->users)
		return fault(ERR_NOMEM, "a list of users");
	record->users[record->n_users++] = (Authpb__User *)user;
	return ERR_OK;
}

static enum err on_role(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct reading *reading = context;
	Kedge__Users__Record *record = reading->users.record;
	ProtobufCMessage *role;
	enum err e = read_one(reading, &authpb__role__descriptor, value, &role, problem);

	(void)key;
	if (e)
		return e;
	record->roles = grow(reading, record->roles, record->n_roles);
	if (!record->roles)
		return fault(ERR_NOMEM, "a list of roles");
	record->roles[record->n_roles++] = (Authpb__Role *)role;
	return ERR_OK;
}

enum err etcd_users_read(struct bolt *bolt, struct buffer *ret_record,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct reading reading = {.bolt = bolt};
	struct arena arena;
	enum err e;

	arena_init(&arena, SIZE_MAX);
	e = users_read(&reading.users, &arena, bytes_of(NULL, 0));
	if (!e)
		e = bolt_scan(bolt, "auth", on_auth, &reading, problem);
	if (!e)
		e = bolt_scan(bolt, "authUsers", on_user, &reading, problem);
	reading.capacity = 0;
	if (!e)
		e = bolt_scan(bolt, "authRoles", on_role, &reading, problem);
	reading.users.record->since = reading.users.record->enabled;
	if (!e && (reading.users.record->enabled || reading.users.record->revision > 1))
		e = users_write(&reading.users, ret_record);
	arena_fini(&arena);
	return e;
}

/* --- writing ---------------------------------------------------------------------------------- */

enum err etcd_users_put_auth(const struct users *users, struct bolt_tree *tree)
{
	struct bytes enabled = users->record->enabled ? BYTES_LITERAL("\1") : bytes_of("", 1);
	uint64_t revision = htobe64(users->record->revision);
	struct bytes value = bytes_of(&revision, sizeof(revision));
	enum err e = bolt_tree_add(tree, BYTES_LITERAL(KEY_ENABLED), &enabled, 1);

	return e ? e : bolt_tree_add(tree, BYTES_LITERAL(KEY_REVISION), &value, 1);
}

static enum err put_one(struct bolt_tree *tree, ProtobufCBinaryData name,
			const ProtobufCMessage *message)
{
	size_t size = protobuf_c_message_get_packed_size(message);
	uint8_t *packed = malloc(size + 1);
	struct bytes value = bytes_of(packed, size);
	enum err e;

	if (!packed)
		return fault(ERR_NOMEM, "a user or role of %zu bytes", size);
	protobuf_c_message_pack(message, packed);
	e = bolt_tree_add(tree, bytes_of(name.data, name.len), &value, 1);
	free(packed);
	return e;
}

enum err etcd_users_put_roles(const struct users *users, struct bolt_tree *tree)
{
	const Kedge__Users__Record *record = users->record;
	enum err e = ERR_OK;

	for (size_t i = 0; i < record->n_roles && !e; i++)
		e = put_one(tree, record->roles[i]->name, &record->roles[i]->base);
	return e;
}

enum err etcd_users_put_users(const struct users *users, struct bolt_tree *tree)
{
	const Kedge__Users__Record *record = users->record;
	enum err e = ERR_OK;

	for (size_t i = 0; i < record->n_users && !e; i++)
		e = put_one(tree, record->users[i]->name, &record->users[i]->base);
	return e;
}
