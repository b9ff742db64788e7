/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/client/stored_object.h"

#include "shim/base/clock.h"
#include "shim/base/problem.h"
#include "sync/core/limits.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/txn.h"

#include <sys/random.h>

#define TRIES_MAX 10

/* ERR_AGAIN: the key has changed. */
static enum err swap(struct etcd_client *etcd, const struct etcd_condition *condition,
		     struct bytes value, char *problem)
{
	const struct kv put = {.key = condition->key, .value = value};
	const struct etcd_txn txn = {
		.conditions = condition, .condition_count = 1, .puts = &put, .put_count = 1};
	struct etcd_txn_answer answer;

	if (etcd_txn(etcd, &txn, NULL, &answer, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	return answer.is_done ? ERR_OK
			      : problem_say(problem, ERR_AGAIN, "%.*s changes too often",
					    (int)put.key.size, (const char *)put.key.data);
}

enum err stored_object_update(struct etcd_client *etcd, const char *key, stored_object_fn *make,
			      void *context, char problem[STORE_PROBLEM_BYTES])
{
	struct kube_birth birth = {.now_ms = clock_system.wall_ms(clock_system.context)};
	struct etcd_condition condition = {.key = bytes_of_string(key)};
	struct buffer value = BUFFER_INIT(KUBE_OBJECT_BYTES_MAX);
	enum err e = ERR_AGAIN;
	uint8_t random[16];
	struct kv old;

	if (getrandom(random, sizeof(random), 0) != sizeof(random))
		return problem_say(problem, ERR_AGAIN, "the system provides no random numbers");
	kube_uid(random, birth.uid);
	for (int tries = 0; e == ERR_AGAIN && tries < TRIES_MAX; tries++) {
		value.size = 0;
		if (keys_get(etcd, condition.key, 0, &old, problem) != STATUS_OK) {
			e = ERR_TIMEOUT;
			break;
		}
		condition.mod_revision = old.mod_revision;
		e = make(context, &birth, old.value, &value);
		if (e)
			problem_say(problem, e, "%s: %s", key, err_text(e));
		else if (value.size)
			e = swap(etcd, &condition, buffer_bytes(&value), problem);
	}
	buffer_fini(&value);
	return e;
}
