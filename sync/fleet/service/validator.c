/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/validator.h"

#include "shim/base/base64.h"
#include "sync/core/reconcile/digest.h"
#include "sync/fleet/workspace.h"

#define DIGEST_BYTES 24
#define VALID_ENTRY_BYTES 160
#define OTHER_ENTRY_BYTES (512 + FLEET_MESSAGE_BYTES)

/* An entry is `true` for a valid object, and otherwise an array of these elements. */
enum { ENTRY_VALIDITY, ENTRY_RETRY_MS, ENTRY_MESSAGE };

static int64_t now_ms(const struct validator *validator)
{
	return clock_now_ns(validator->clock) / NS_PER_MS;
}

static void remember(struct validator *validator, const char *name, json_t *entry)
{
	if (!validator->recent || validator->recent_bytes >= VALIDATOR_GENERATION_BYTES) {
		json_decref(validator->older);
		validator->older = validator->recent;
		validator->recent = json_object();
		validator->recent_bytes = 0;
	}
	if (!json_object_get(validator->recent, name))
		validator->recent_bytes +=
			json_is_true(entry) ? VALID_ENTRY_BYTES : OTHER_ENTRY_BYTES;
	json_object_set_new(validator->recent, name, entry);
}

/* Retries get only part of a step, so that rejected objects cannot keep new ones waiting. */
static bool is_due(const struct validator *validator, const json_t *entry)
{
	return !json_is_true(entry) && validator->server &&
	       validator->spent_ms < (entry ? VALIDATOR_STEP_MS / 10 : VALIDATOR_STEP_MS) &&
	       now_ms(validator) >= validator->resume_ms &&
	       now_ms(validator) >= json_integer_value(json_array_get(entry, ENTRY_RETRY_MS));
}

static json_t *ask(struct validator *validator, struct bytes key, struct bytes value)
{
	int64_t start_ms = now_ms(validator);
	struct dry_run_result result = validator->dry_run(validator->server, key, value);
	json_int_t end_ms = now_ms(validator);

	validator->spent_ms += end_ms - start_ms;
	if (result.is_server_down)
		validator->resume_ms = end_ms + VALIDATOR_BACK_OFF_MS;
	if (result.validity == FLEET_VALID)
		return json_true();
	return json_pack("[iIs]", result.validity, end_ms + VALIDATOR_RETRY_MS, result.message);
}

enum fleet_validity validator_check(struct validator *validator, struct bytes key,
				    struct bytes value, char ret_message[FLEET_MESSAGE_BYTES])
{
	enum fleet_validity validity = FLEET_VALID;
	char name[BASE64_BYTES(DIGEST_BYTES)];
	uint8_t digest[DIGEST_BYTES];
	json_t *entry;

	digest_of((const struct bytes[]){key, value}, 2, sizeof(digest), digest);
	base64_encode(name, bytes_of(digest, sizeof(digest)), BASE64_URL);
	entry = json_object_get(validator->recent, name);
	if (!entry)
		entry = json_object_get(validator->older, name);
	entry = is_due(validator, entry) ? ask(validator, key, value) : json_incref(entry);
	if (!entry) {
		message_set(ret_message, "has not been validated by the fleet API server yet");
		return FLEET_VALIDITY_UNKNOWN;
	}
	if (json_is_array(entry)) {
		validity = (enum fleet_validity)json_integer_value(
			json_array_get(entry, ENTRY_VALIDITY));
		text_set(ret_message, FLEET_MESSAGE_BYTES,
			 json_string_value(json_array_get(entry, ENTRY_MESSAGE)));
	}
	remember(validator, name, entry);
	return validity;
}

void validator_fini(struct validator *validator)
{
	if (!validator)
		return;
	json_decref(validator->recent);
	json_decref(validator->older);
}
