/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/upkeep/restart_lock.h"

#include "shim/app/machine/k3s.h"
#include "shim/net/https_request.h"
#include "sync/object/object_json.h"

#include <string.h>

#define KEY_BASE64 "L2tlZGdlL2szcy1yZXN0YXJ0" /* /kedge/k3s-restart */
#define LEASE_S 3600
#define WAIT_MS 10000
#define RESPONSE_BYTES_MAX 4096
#define HTTP_OK 200
#define SCHEME "https://"

/* Releases the request.  Returns the response, or NULL. */
static json_t *post(const char *target, json_t *request)
{
	char url[HOST_VALUE_BYTES], ca[HOST_VALUE_BYTES], cert[HOST_VALUE_BYTES],
		key[HOST_VALUE_BYTES];
	const struct https_client client = {url + strlen(SCHEME), ca, cert, key, WAIT_MS, NULL};
	struct buffer response = BUFFER_INIT(RESPONSE_BYTES_MAX);
	char *text = json_dumps(request, JSON_COMPACT);
	json_t *result = NULL;
	const char *why;

	if (text && k3s_setting("k3s", "datastore-endpoint", url) &&
	    !strncmp(url, SCHEME, strlen(SCHEME)) && k3s_setting("k3s", "datastore-cafile", ca) &&
	    k3s_setting("k3s", "datastore-certfile", cert) &&
	    k3s_setting("k3s", "datastore-keyfile", key) &&
	    https_request(&client, target, bytes_of_string(text), &response, &why) == HTTP_OK) {
		const struct bytes body = https_response_body(&response);

		result = json_loadb((const char *)body.data, body.size, 0, NULL);
	}
	buffer_fini(&response);
	json_decref(request);
	free(text);
	return result;
}

enum restart_lock_result restart_lock_take(struct restart_lock *lock)
{
	json_t *response = post("/v3/lease/grant", json_pack("{si}", "TTL", LEASE_S));
	enum restart_lock_result result = RESTART_LOCK_FAILED;

	snprintf(lock->lease, sizeof(lock->lease), "%s", object_json_text(response, "ID"));
	json_decref(response);
	if (!lock->lease[0])
		return result;
	response = post("/v3/kv/txn",
			json_pack("{s[{ss ss si}] s[{s{ss ss}}]}", "compare", "key", KEY_BASE64,
				  "target", "CREATE", "create_revision", 0, "success",
				  "request_put", "key", KEY_BASE64, "lease", lock->lease));
	if (response)
		result = json_is_true(json_object_get(response, "succeeded")) ? RESTART_LOCK_TAKEN
									      : RESTART_LOCK_BUSY;
	json_decref(response);
	return result;
}

void restart_lock_release(struct restart_lock *lock)
{
	if (lock->lease[0])
		json_decref(post("/v3/lease/revoke", json_pack("{ss}", "ID", lock->lease)));
	lock->lease[0] = 0;
}
