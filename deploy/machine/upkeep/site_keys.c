/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upkeep/site_keys.h"

#include "deploy/machine/system/k3s.h"
#include "shim/base/base64.h"
#include "shim/net/https_request.h"
#include "sync/core/object/object_json.h"

#include <string.h>

#define WAIT_MS 10000
#define RESPONSE_BYTES_MAX 65536
#define HTTP_OK 200
#define SCHEME "https://"

json_t *site_keys_post(const char *target, json_t *request)
{
	char url[HOST_VALUE_BYTES], ca[HOST_VALUE_BYTES], cert[HOST_VALUE_BYTES],
		key[HOST_VALUE_BYTES];
	const struct https_client client = {.address = url + strlen(SCHEME),
					    .ca_file = ca,
					    .cert_file = cert,
					    .key_file = key,
					    .wait_ms = WAIT_MS};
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

json_t *site_keys_encode(const char *text)
{
	char *encoded = malloc(BASE64_BYTES(strlen(text)));
	json_t *result;

	if (encoded)
		base64_encode(encoded, bytes_of_string(text), BASE64_STANDARD);
	result = json_string(encoded);
	free(encoded);
	return result;
}

json_t *site_keys_get(const char *key)
{
	json_t *response =
		site_keys_post("/v3/kv/range", json_pack("{so}", "key", site_keys_encode(key)));
	const json_t *found = json_array_get(json_object_get(response, "kvs"), 0);
	const char *encoded = object_json_text(found, "value");
	json_t *result = response && !found ? json_null() : NULL;
	uint8_t value[RESPONSE_BYTES_MAX];
	size_t size;

	if (found &&
	    base64_decode(value, bytes_of(encoded, strcspn(encoded, "=")), BASE64_STANDARD, &size))
		result = json_stringn_nocheck((const char *)value, size);
	json_decref(response);
	return result;
}

bool site_keys_put(const char *key, const char *value)
{
	json_t *response =
		site_keys_post("/v3/kv/put", json_pack("{so so}", "key", site_keys_encode(key),
						       "value", site_keys_encode(value)));
	const bool ok = response;

	json_decref(response);
	return ok;
}
