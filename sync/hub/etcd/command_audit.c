/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/command_audit.h"

#include "shim/base/arena.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/txn.h"
#include "sync/fleet/layout.h"

#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#define KEYS FLEET_KEYS "audit/"
#define KEYS_END FLEET_KEYS "audit0"
#define BATCH_MAX 100 /* etcd accepts 128 operations in a transaction */
#define VERB_PREFIX "fleet " /* so that a client cannot imitate the hub's own entries */

struct bytes command_audit_value_of(const struct op *op)
{
	const struct txn_op *txn = &op->in.txn;

	if (op->kind == OP_TXN && txn->success_count == 1 && txn->success->kind == REQUEST_PUT &&
	    range_contains(BYTES_LITERAL(KEYS), BYTES_LITERAL(KEYS_END), txn->success->as.put.key))
		return txn->success->as.put.value;
	return BYTES_LITERAL("");
}

bool command_audit_put(struct bytes value, const struct audit_entry *writer)
{
	struct audit_entry entry = *writer;

	if (!audit_decode(value, &entry) ||
	    strncmp(entry.verb, VERB_PREFIX, strlen(VERB_PREFIX)) != 0)
		return false;
	entry.reported_user = entry.user;
	entry.user = writer->user;
	audit_put(&entry);
	return true;
}

/* Returns false if another client has deleted one of the keys first. */
static bool delete_all(struct etcd_client *etcd, const struct kv *kvs, size_t count)
{
	struct etcd_condition conditions[BATCH_MAX];
	struct bytes keys[BATCH_MAX];
	const struct etcd_txn txn = {.conditions = conditions,
				     .condition_count = count,
				     .deletes = keys,
				     .delete_count = count};
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_txn_answer answer;

	for (size_t i = 0; i < count; i++) {
		keys[i] = kvs[i].key;
		conditions[i] = (struct etcd_condition){.key = kvs[i].key,
							.mod_revision = kvs[i].mod_revision};
	}
	return etcd_txn(etcd, &txn, NULL, &answer, problem) == STATUS_OK && answer.is_done;
}

static void delete_oldest(struct etcd_client *etcd, int64_t count, bool records)
{
	const struct range_op range = {.key = BYTES_LITERAL(KEYS),
				       .end = BYTES_LITERAL(KEYS_END),
				       .limit = MIN(count, BATCH_MAX)};
	char problem[STORE_PROBLEM_BYTES];
	struct range_result found;
	struct bytes answer;
	struct arena arena;

	arena_init(&arena, FLEET_READ_BYTES_MAX);
	if (etcd_txn_ranges(etcd, &range, 1, &answer, problem) == STATUS_OK &&
	    arena_copy(&arena, answer, &answer) && etcd_txn_results(answer, 1, &arena, &found) &&
	    found.kv_count && found.kv_count <= BATCH_MAX &&
	    delete_all(etcd, found.kvs, found.kv_count))
		for (size_t i = 0; records && i < found.kv_count; i++)
			command_audit_put(
				found.kvs[i].value,
				&(struct audit_entry){.revision = found.kvs[i].mod_revision});
	arena_fini(&arena);
}

void command_audit_take(struct etcd_client *etcd)
{
	delete_oldest(etcd, BATCH_MAX, true);
}

static bool store(struct etcd_client *etcd, struct bytes value, char *problem)
{
	int64_t revision, count, absent = 0;
	char key[sizeof(KEYS) + 32];
	unsigned unique = (unsigned)getpid();

	if (keys_count(etcd, KEYS, &revision, &count, problem))
		return false;
	if (count >= COMMAND_AUDIT_KEYS_MAX)
		delete_oldest(etcd, count - COMMAND_AUDIT_KEYS_MAX + 1, false);
	(void)!getrandom(&unique, sizeof(unique), 0);
	snprintf(key, sizeof(key), KEYS "%016llx-%08x", (long long)revision, unique);
	/* If the key exists, the request was sent twice. */
	return keys_swap(etcd, bytes_of_string(key), value, &absent, problem) != ERR_TIMEOUT;
}

bool command_audit_leave(struct etcd_client *etcd, const struct audit_entry *entry,
			 char problem[STORE_PROBLEM_BYTES])
{
	char account[AUDIT_USER_BYTES], host[HOST_NAME_MAX + 1] = "";
	char user[sizeof(account) + sizeof(" on ") + sizeof(host)];
	struct buffer value = BUFFER_INIT(LOG_LINE_BYTES_MAX);
	struct audit_entry named = *entry;
	bool ok;

	audit_user(getuid(), getpid(), account);
	gethostname(host, sizeof(host));
	snprintf(user, sizeof(user), "%s on %s", account, host);
	named.user = user;
	snprintf(problem, STORE_PROBLEM_BYTES, "out of memory");
	ok = audit_encode(&named, &value) && store(etcd, buffer_bytes(&value), problem);
	buffer_fini(&value);
	return ok;
}
