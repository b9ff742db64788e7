/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/wait_queue_key.h"

#include "shim/base/crc32c.h"
#include "shim/base/table.h"
#include "shim/net/call_ask.h"
#include "shim/rpc/loopback_client.h"

#include <stdlib.h>

struct wait_queue_keys {
	struct table table;
	bool is_stopping;
	struct loop_task stop;
	atomic_bool has_ended_calls; /* These two are read by the thread that stops the server. */
	atomic_size_t count;
};

/* Which key may be removed.  The same name may be deleted and created again at any time. */
enum removal {
	REMOVE_NOTHING,
	REMOVE_CREATED_AT,
	REMOVE_CREATED_AFTER,
};

struct wait_queue_key {
	struct table_node node;
	struct wait_queue_keys *keys;
	struct loop *loop;
	const struct server_config *server;
	bool is_in_pair;
	struct list users;

	enum removal removal;
	int64_t removal_revision;
	int64_t written_revision; /* the newest write of the key by a call at this member */
	int64_t held_revision;	  /* create revision of the newest key that a client may hold */
	int64_t own_lease;

	struct call_relay attempt;
	bool is_attempting;
	bool is_attempt_outdated;	      /* Another call has joined since the attempt began. */
	struct wait_queue_key_user *listener; /* waits for the end of the attempt */
	struct loop_timer retry;

	size_t name_bytes;
	uint8_t name[];
};

static struct bytes name_of(const struct wait_queue_key *key)
{
	return bytes_of(key->name, key->name_bytes);
}

static void key_free(struct wait_queue_key *key)
{
	table_remove(&key->keys->table, &key->node);
	atomic_fetch_sub(&key->keys->count, 1);
	free(key);
}

/* --- removal ---------------------------------------------------------------------------------- */

static void attempt_removal(struct wait_queue_key *key);

static bool needs_removal(const struct wait_queue_key *key)
{
	if (key->own_lease && !key->held_revision)
		return true;
	if (key->removal == REMOVE_CREATED_AT)
		return key->removal_revision != key->held_revision;
	return key->removal == REMOVE_CREATED_AFTER;
}

/* Whether the removal could hit a key that the client has since created at the other member. */
static bool needs_waiting_client(const struct wait_queue_key *key)
{
	return key->is_in_pair && !key->own_lease && key->removal == REMOVE_CREATED_AFTER;
}

/* The caller notifies the listener last, when it no longer uses the record. */
static struct wait_queue_key_user *take_listener(struct wait_queue_key *key)
{
	struct wait_queue_key_user *listener = key->listener;

	key->listener = NULL;
	if (listener)
		listener->key = NULL;
	return listener;
}

static void notify(struct wait_queue_key_user *listener)
{
	if (listener)
		listener->on_left(listener);
}

static bool may_retry(const struct wait_queue_key *key, const char *error)
{
	enum err e = loopback_error(error);

	if (key->keys->is_stopping || needs_waiting_client(key) || loopback_is_invalid(e))
		return false;
	return e != ERR_STOPPED || key->is_in_pair;
}

static void on_attempt_over(struct call_relay *relay, enum status status, const char *text,
			    struct buffer *message)
{
	struct wait_queue_key *key = container_of(relay, struct wait_queue_key, attempt);
	struct wait_queue_key_user *listener = take_listener(key);

	(void)message;
	key->is_attempting = false;
	if (!list_is_empty(&key->users)) {
		notify(listener);
		return;
	}
	if (key->is_attempt_outdated)
		attempt_removal(key);
	else if (status != STATUS_OK && may_retry(key, text))
		loop_timer_start(key->loop, &key->retry, WAIT_QUEUE_KEY_RETRY_MS, 0);
	else
		key_free(key);
	notify(listener);
}

static enum err ask_to_revoke(struct wait_queue_key *key)
{
	Etcdserverpb__LeaseRevokeRequest revoke = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

	revoke.id = key->own_lease;
	return loopback_ask_as_server(key->loop, key->server, LOOPBACK_REVOKE, &revoke.base,
				      &key->attempt);
}

static void fill_conditions(const struct wait_queue_key *key, Etcdserverpb__Compare *created,
			    Etcdserverpb__Compare *unchanged)
{
	created->key = unchanged->key = loopback_binary(name_of(key));
	created->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
	created->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
	created->create_revision = key->removal_revision;
	if (key->removal == REMOVE_CREATED_AT) {
		unchanged->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
		unchanged->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
		unchanged->mod_revision = key->written_revision;
		return;
	}
	created->result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER;
	if (key->held_revision > key->removal_revision)
		created->create_revision = key->held_revision;
	unchanged->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION;
	unchanged->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION;
	unchanged->version = 1;
}

static enum err ask_to_delete(struct wait_queue_key *key)
{
	Etcdserverpb__Compare created = ETCDSERVERPB__COMPARE__INIT;
	Etcdserverpb__Compare unchanged = ETCDSERVERPB__COMPARE__INIT;
	Etcdserverpb__DeleteRangeRequest delete = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;

	fill_conditions(key, &created, &unchanged);
	delete.key = created.key;
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	op.request_delete_range = &delete;
	txn.n_compare = key->is_in_pair ? 2 : 1;
	txn.compare = (Etcdserverpb__Compare *[]){&created, &unchanged};
	txn.n_success = 1;
	txn.success = (Etcdserverpb__RequestOp *[]){&op};
	return loopback_ask_as_server(key->loop, key->server, LOOPBACK_TXN, &txn.base,
				      &key->attempt);
}

/* The record may be freed before this returns. */
static void attempt_removal(struct wait_queue_key *key)
{
	enum err e;

	if (!needs_removal(key) || (needs_waiting_client(key) && !key->listener)) {
		struct wait_queue_key_user *listener = take_listener(key);

		key_free(key);
		notify(listener);
		return;
	}
	key->is_attempting = true;
	key->is_attempt_outdated = false;
	key->attempt = (struct call_relay){.on_answer = on_attempt_over};
	e = key->own_lease && !key->held_revision ? ask_to_revoke(key) : ask_to_delete(key);
	if (e)
		on_attempt_over(&key->attempt, err_status(e), err_text(e), NULL);
}

static void on_retry(struct loop_timer *timer)
{
	attempt_removal(container_of(timer, struct wait_queue_key, retry));
}

/* --- calls ------------------------------------------------------------------------------------ */

static struct wait_queue_key *key_find(const struct wait_queue_keys *keys, struct bytes name)
{
	for (struct table_node *node = table_bucket(&keys->table, crc32c(0, name)); node;
	     node = node->next) {
		struct wait_queue_key *key = container_of(node, struct wait_queue_key, node);

		if (bytes_equal(name_of(key), name))
			return key;
	}
	return NULL;
}

static struct wait_queue_key *key_new(struct call *call, struct bytes name, int64_t own_lease)
{
	struct wait_queue_key *key = calloc(1, sizeof(*key) + name.size);

	if (!key)
		return NULL;
	key->keys = rpc_of(call)->wait_queue_keys;
	key->loop = call_loop(call);
	key->server = call_server(call);
	key->is_in_pair = rpc_of(call)->config.lead.who != NULL;
	key->own_lease = own_lease;
	key->retry.fn = on_retry;
	key->name_bytes = name.size;
	memcpy(key->name, name.data, name.size);
	list_init(&key->users);
	table_add(&key->keys->table, &key->node, crc32c(0, name));
	atomic_fetch_add(&key->keys->count, 1);
	return key;
}

/* An attempt that is under way cannot remove the key after this call has found it: the attempt is
 * ahead in the writer's queue, and in a pair the call also rewrites the key. */
enum err wait_queue_key_join(struct wait_queue_key_user *user, struct bytes name, int64_t own_lease)
{
	struct wait_queue_keys *keys = rpc_of(user->call)->wait_queue_keys;
	struct wait_queue_key *key = key_find(keys, name);

	if (keys->is_stopping)
		return ERR_STOPPED;
	if (!key)
		key = key_new(user->call, name, own_lease);
	if (!key)
		return fault(ERR_NOMEM, "the record of a lock key of %zu bytes", name.size);
	loop_timer_stop(&key->retry);
	key->is_attempt_outdated = true;
	list_append(&key->users, &user->node);
	user->key = key;
	return ERR_OK;
}

void wait_queue_key_leave(struct wait_queue_key_user *user)
{
	struct wait_queue_key *key = user->key;
	bool is_listening = !call_is_ended(user->call);

	if (!key || key->listener == user)
		return;
	list_remove(&user->node);
	user->key = NULL;
	if (!list_is_empty(&key->users) || key->is_attempting) {
		if (is_listening)
			user->on_left(user);
		return;
	}
	if (is_listening) {
		user->key = key;
		key->listener = user;
	}
	attempt_removal(key);
}

void wait_queue_key_cancel_on_left(struct wait_queue_key_user *user)
{
	struct wait_queue_key *key = user->key;

	if (!key || key->listener != user)
		return;
	take_listener(key);
	if (needs_waiting_client(key))
		call_relay_cancel(&key->attempt, STATUS_CANCELLED, "context canceled");
}

/* --- what the calls learn --------------------------------------------------------------------- */

/* Whether the key that a call found was left by another call here that has not succeeded. */
static bool is_left_by_us(const struct wait_queue_key *key,
			  const struct wait_queue_key_entry *entry)
{
	if (key->is_in_pair && entry->former_mod_revision != key->written_revision)
		return false;
	if (key->removal == REMOVE_CREATED_AT)
		return entry->create_revision == key->removal_revision;
	return key->removal == REMOVE_CREATED_AFTER &&
	       entry->create_revision > key->removal_revision;
}

/* A key that has others before it cannot be held.  A key that is first and of unknown origin may
 * be the result of an earlier successful call, so it stays. */
void wait_queue_key_note_entry(struct wait_queue_key_user *user,
			       const struct wait_queue_key_entry *entry)
{
	struct wait_queue_key *key = user->key;

	if (entry->former_mod_revision && entry->is_first && !is_left_by_us(key, entry))
		wait_queue_key_note_success(user, entry->create_revision);
	key->removal = REMOVE_CREATED_AT;
	key->removal_revision = entry->create_revision;
	key->written_revision = entry->revision;
}

void wait_queue_key_note_unknown_entry(struct wait_queue_key_user *user, int64_t after_revision)
{
	struct wait_queue_key *key = user->key;

	/* The condition must still cover the key that an earlier call has left. */
	if (key->removal == REMOVE_CREATED_AT)
		key->removal_revision--;
	if (key->removal == REMOVE_NOTHING || after_revision < key->removal_revision)
		key->removal_revision = after_revision;
	key->removal = REMOVE_CREATED_AFTER;
}

void wait_queue_key_note_success(struct wait_queue_key_user *user, int64_t create_revision)
{
	if (create_revision > user->key->held_revision)
		user->key->held_revision = create_revision;
}

bool wait_queue_key_is_in_pair(const struct wait_queue_key_user *user)
{
	return user->key->is_in_pair;
}

bool wait_queue_key_needs_rewrite(const struct wait_queue_key_user *user, int64_t mod_revision)
{
	return user->key->is_in_pair && mod_revision != user->key->written_revision;
}

/* --- all keys --------------------------------------------------------------------------------- */

/* The calls leave later, in their on_end, so the table does not change meanwhile. */
static void on_stop(struct loop_task *task)
{
	struct wait_queue_keys *keys = container_of(task, struct wait_queue_keys, stop);

	keys->is_stopping = true;
	for (size_t i = 0; i < keys->table.bucket_count; i++)
		for (struct table_node *node = keys->table.buckets[i]; node; node = node->next)
			list_for_each (user,
				       &container_of(node, struct wait_queue_key, node)->users)
				call_fail(
					container_of(user, struct wait_queue_key_user, node)->call,
					ERR_STOPPED);
	atomic_store(&keys->has_ended_calls, true);
}

void wait_queue_keys_stop(struct wait_queue_keys *keys, struct loop *loop)
{
	const struct timespec pause = {0, NS_PER_MS};

	loop_post(loop, &keys->stop);
	for (int waited_ms = 0; waited_ms < WAIT_QUEUE_KEY_STOP_MS; waited_ms++) {
		if (atomic_load(&keys->has_ended_calls) && !atomic_load(&keys->count))
			return;
		nanosleep(&pause, NULL);
	}
}

enum err wait_queue_keys_new(struct wait_queue_keys **ret_keys)
{
	struct wait_queue_keys *keys = calloc(1, sizeof(*keys));

	if (!keys || !table_init(&keys->table)) {
		free(keys);
		return fault(ERR_NOMEM, "the table of lock keys");
	}
	keys->stop.fn = on_stop;
	*ret_keys = keys;
	return ERR_OK;
}

void wait_queue_keys_free(struct wait_queue_keys *keys)
{
	if (!keys)
		return;
	table_fini(&keys->table);
	free(keys);
}
