/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upkeep/restart_lock.h"

#include "deploy/machine/upkeep/site_keys.h"
#include "sync/core/object/object_json.h"

#define KEY "/kedge/k3s-restart"
#define LEASE_S 3600

/* Releases both arguments. */
static enum restart_lock_result change_if(json_t *condition, json_t *change)
{
	json_t *response = site_keys_post(
		"/v3/kv/txn", json_pack("{s[o] s[o]}", "compare", condition, "success", change));
	enum restart_lock_result result = RESTART_LOCK_FAILED;

	if (response)
		result = json_is_true(json_object_get(response, "succeeded")) ? RESTART_LOCK_TAKEN
									      : RESTART_LOCK_BUSY;
	json_decref(response);
	return result;
}

static enum restart_lock_result create(const char *holder, const char *lease)
{
	return change_if(json_pack("{so ss si}", "key", site_keys_encode(KEY), "target", "CREATE",
				   "create_revision", 0),
			 json_pack("{s{so so ss}}", "request_put", "key", site_keys_encode(KEY),
				   "value", site_keys_encode(holder), "lease", lease));
}

enum restart_lock_result restart_lock_take(struct restart_lock *lock)
{
	json_t *response = site_keys_post("/v3/lease/grant", json_pack("{si}", "TTL", LEASE_S));
	enum restart_lock_result result;
	json_t *holder;

	snprintf(lock->lease, sizeof(lock->lease), "%s", object_json_text(response, "ID"));
	json_decref(response);
	result = lock->lease[0] ? create("", lock->lease) : RESTART_LOCK_FAILED;
	holder = result == RESTART_LOCK_BUSY ? restart_lock_holder() : NULL;
	if (json_string_length(holder))
		result = RESTART_LOCK_CLAIMED;
	json_decref(holder);
	return result;
}

void restart_lock_release(struct restart_lock *lock)
{
	if (lock->lease[0])
		json_decref(
			site_keys_post("/v3/lease/revoke", json_pack("{ss}", "ID", lock->lease)));
	lock->lease[0] = 0;
}

json_t *restart_lock_holder(void)
{
	return site_keys_get(KEY);
}

bool restart_lock_claim(const char *holder)
{
	return create(holder, "0") == RESTART_LOCK_TAKEN;
}

bool restart_lock_end_claim(const char *holder)
{
	return change_if(json_pack("{so ss so}", "key", site_keys_encode(KEY), "target", "VALUE",
				   "value", site_keys_encode(holder)),
			 json_pack("{s{so}}", "request_delete_range", "key",
				   site_keys_encode(KEY))) != RESTART_LOCK_FAILED;
}
