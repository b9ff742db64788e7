/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/etcd_users.h"

#include "api/codec.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/store/store.h"

#include <endian.h>
#include <stdlib.h>

#define KEY_ENABLED "authEnabled"
#define KEY_REVISION "authRevision"

/* --- reading ---------------------------------------------------------------------------------- */

/* Collects users or roles, which a bucket returns in the order of their names. */
struct auth_listing {
	struct bolt *bolt;
	struct arena *arena;
	const ProtobufCMessageDescriptor *type;
	void *list; /* an array of pointers in the arena */
	size_t count;
	size_t capacity;
};

static enum err on_auth(void *context, struct bytes key, struct bytes value, char *problem)
{
	Kedge__Users__Record *record = context;

	(void)problem;
	if (bytes_equal(key, BYTES_LITERAL(KEY_ENABLED)))
		record->enabled = bytes_equal(value, BYTES_LITERAL("\1"));
	if (bytes_equal(key, BYTES_LITERAL(KEY_REVISION)) && value.size == 8)
		record->revision = big_endian(value.data, 8);
	return ERR_OK;
}

static enum err on_listed(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct auth_listing *listing = context;
	struct codec codec = CODEC_INIT(listing->arena);
	ProtobufCMessage *one;
	enum err e = codec_unpack(&codec, listing->type, value, &one);

	(void)key;
	if (e == ERR_MALFORMED)
		return bolt_damaged(listing->bolt, "a user or role cannot be read", problem);
	if (e)
		return e;
	if (listing->count == listing->capacity) {
		void *grown;

		listing->capacity = listing->count ? 2 * listing->count : 16;
		grown = arena_calloc(listing->arena, listing->capacity, sizeof(void *));
		if (!grown)
			return fault(ERR_NOMEM, "a list of users or roles");
		if (listing->count)
			memcpy(grown, listing->list, listing->count * sizeof(void *));
		listing->list = grown;
	}
	memcpy((void **)listing->list + listing->count++, &one, sizeof(void *));
	return ERR_OK;
}

enum err etcd_users_read(struct bolt *bolt, struct buffer *ret_record,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct arena arena;
	struct auth_listing names = {bolt, &arena, .type = &authpb__user__descriptor};
	struct auth_listing roles = {bolt, &arena, .type = &authpb__role__descriptor};
	struct users users;
	enum err e;

	arena_init(&arena, SIZE_MAX);
	e = users_read(&users, &arena, bytes_of(NULL, 0));
	if (!e)
		e = bolt_scan(bolt, "auth", on_auth, users.record, problem);
	if (!e)
		e = bolt_scan(bolt, "authUsers", on_listed, &names, problem);
	if (!e)
		e = bolt_scan(bolt, "authRoles", on_listed, &roles, problem);
	if (!e && (users.record->enabled || users.record->revision > 1)) {
		users.record->since = users.record->enabled;
		users.record->users = names.list;
		users.record->n_users = names.count;
		users.record->roles = roles.list;
		users.record->n_roles = roles.count;
		e = users_write(&users, ret_record);
	}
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
