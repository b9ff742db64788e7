/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/review/carrier_copy.h"

#include "shim/base/slice.h"
#include "shim/base/time_text.h"
#include "sync/core/object/document.h"
#include "sync/core/reconcile/digest.h"
#include "sync/core/rules/api_carrier.h"

#include <stdio.h>
#include <stdlib.h>

#define COPY_ANNOTATION "kedge.dev/copy-of" /* UID/HASH */
#define TWIN_ANNOTATION "kedge.dev/from-twin" /* likewise */
#define PLACEMENT_LABEL "kedge.dev/placement"
#define REFUSED "RefusedBySite"
#define HASH_BYTES 8

static json_t *parse(struct bytes value)
{
	return value.size ? json_loadb((const char *)value.data, value.size, 0, NULL) : NULL;
}

static bool print(const json_t *object, struct arena *arena, struct bytes *ret_value)
{
	return document_print(object, 0, arena, ret_value);
}

static json_t *metadata(const json_t *object, const char *field)
{
	return json_object_get(json_object_get(object, "metadata"), field);
}

static const char *text_of(const json_t *string)
{
	return json_is_string(string) ? json_string_value(string) : "";
}

static const char *annotation(const json_t *object, const char *name)
{
	return text_of(json_object_get(metadata(object, "annotations"), name));
}

static bool has_same_uid(const json_t *carrier, const json_t *service)
{
	return json_equal(metadata(carrier, "uid"), metadata(service, "uid"));
}

/* The UID in the annotation excludes an object that was exported from another site. */
static bool is_copy(const json_t *carrier, const json_t *service)
{
	struct bytes uid = slice_until(bytes_of_string(annotation(service, COPY_ANNOTATION)), '/');

	return has_same_uid(carrier, service) ||
	       (uid.size && slice_is(uid, text_of(metadata(service, "uid"))));
}

static json_t *mark_of(const json_t *carrier)
{
	json_t *content = json_pack("[O?O?]", json_object_get(carrier, "metadata"),
				    json_object_get(carrier, "spec"));
	char *text = json_dumps(content, JSON_COMPACT | JSON_SORT_KEYS), hex[2 * HASH_BYTES + 1];
	uint8_t hash[HASH_BYTES];
	struct bytes whole;

	json_decref(content);
	if (!text)
		return NULL;
	whole = bytes_of_string(text);
	digest_of(&whole, 1, sizeof(hash), hash);
	free(text);
	return json_sprintf("%s/%s", text_of(metadata(carrier, "uid")),
			    slice_hex(hash, sizeof(hash), hex));
}

/* Makes `source` the content of both keys, and keeps the bytes of a key that has it already. */
static bool store_both(struct carrier_pair *pair, json_t *source, const json_t *carrier,
		       const json_t *service, struct arena *arena)
{
	json_t *annotations = metadata(source, "annotations");

	json_object_del(annotations, COPY_ANNOTATION);
	return (json_equal(source, carrier) || print(source, arena, &pair->carrier)) &&
	       !json_object_set_new(annotations, COPY_ANNOTATION, mark_of(source)) &&
	       (json_equal(source, service) || print(source, arena, &pair->service));
}

static bool copy(struct carrier_pair *pair, const json_t *carrier, const json_t *service,
		 struct arena *arena)
{
	json_t *status = has_same_uid(carrier, service) ? json_object_get(service, "status") : NULL;
	json_t *mark = mark_of(carrier);
	bool is_applied = !strcmp(text_of(mark), annotation(service, COPY_ANNOTATION));
	json_t *source = json_deep_copy(is_applied ? service : carrier);
	bool ok = mark &&
		  !json_object_set_new(source, "status",
				       status ? json_incref(status) : json_object()) &&
		  store_both(pair, source, carrier, service, arena);

	json_decref(source);
	json_decref(mark);
	return ok;
}

static const char *find_refusal(const struct carrier_pair *pair, const json_t *carrier,
				const json_t *service)
{
	if (!api_carrier_accepts(pair->name, carrier) || !text_of(metadata(carrier, "uid"))[0] ||
	    strcmp(annotation(carrier, API_CARRIER_ANNOTATION), "true") != 0)
		return "The APIService is for a built-in group, or lacks spec.service or the "
		       "annotation " API_CARRIER_ANNOTATION;
	if (pair->is_encrypted)
		return "The site encrypts APIServices at rest. Create this APIService at the site";
	if (pair->service.size && !is_copy(carrier, service))
		return "The site has its own APIService of this name. Delete it there, or remove "
		       "the APIService from the Placement or the twin";
	return NULL;
}

static bool refuse(struct carrier_pair *pair, json_t *carrier, const char *message,
		   struct arena *arena)
{
	json_t *status = json_pack("{s[{ss ss ss ss}]}", "conditions", "type", "Available",
				   "status", "False", "reason", REFUSED, "message", message);
	bool ok = json_equal(status, json_object_get(carrier, "status")) ||
		  (!json_object_set(carrier, "status", status) &&
		   print(carrier, arena, &pair->carrier));

	json_decref(status);
	return ok;
}

bool carrier_copy(struct carrier_pair *pair, struct arena *arena)
{
	json_t *carrier = parse(pair->carrier), *service = parse(pair->service);
	const char *refusal = find_refusal(pair, carrier, service);
	bool ok = true;

	if (!pair->carrier.size && is_copy(NULL, service))
		pair->service = BYTES_LITERAL("");
	else if (json_is_string(metadata(carrier, "deletionTimestamp")) &&
		 !is_copy(carrier, service))
		pair->carrier = BYTES_LITERAL(""); /* The finalizers have finished. */
	else if (!refusal)
		ok = copy(pair, carrier, service, arena);
	else if (json_is_object(carrier))
		ok = refuse(pair, carrier, refusal, arena);
	json_decref(carrier);
	json_decref(service);
	return ok;
}

/* --- at a hub --------------------------------------------------------------------------------- */

static bool is_from_twin(const json_t *carrier)
{
	return annotation(carrier, TWIN_ANNOTATION)[0] &&
	       !json_object_get(metadata(carrier, "labels"), PLACEMENT_LABEL);
}

static enum delivery_state state_of(struct bytes name, const json_t *content, const json_t *carrier)
{
	json_t *status = json_object_get(carrier, "status"), *mark;
	json_t *condition = json_array_get(json_object_get(status, "conditions"), 0);
	bool is_sent;

	if (!content)
		return DELIVERY_NONE;
	if (!api_carrier_accepts(name, content))
		return DELIVERY_INVALID;
	if (carrier && !is_from_twin(carrier))
		return DELIVERY_TAKEN;
	mark = mark_of(content);
	is_sent = mark && !strcmp(text_of(mark), annotation(carrier, TWIN_ANNOTATION));
	json_decref(mark);
	if (!is_sent)
		return DELIVERY_UNSENT;
	if (!strcmp(text_of(json_object_get(condition, "reason")), REFUSED))
		return DELIVERY_REFUSED;
	return status ? DELIVERY_DONE : DELIVERY_UNCONFIRMED; /* Only a site adds the status. */
}

enum delivery_state carrier_delivery_state(const struct carrier_pair *pair)
{
	json_t *content = api_carrier_content(pair->service), *carrier = parse(pair->carrier);
	enum delivery_state state = state_of(pair->name, content, carrier);

	json_decref(content);
	json_decref(carrier);
	return state;
}

static bool is_older(const json_t *content, int64_t since_ms)
{
	const char *created = text_of(metadata(content, "creationTimestamp"));
	int64_t created_s;

	return time_parse(created, &created_s) && created_s < since_ms / 1000;
}

static bool add_marks(json_t *content)
{
	json_t *marks = json_pack("{ss so}", API_CARRIER_ANNOTATION, "true", TWIN_ANNOTATION,
				  mark_of(content));

	json_object_update_missing(marks, metadata(content, "annotations"));
	json_object_del(metadata(content, "labels"), PLACEMENT_LABEL);
	return !json_object_set_new(json_object_get(content, "metadata"), "annotations", marks);
}

/* Keeps the site's status, and a CA that a controller such as cert-manager injected there. */
static bool keep_site_fields(json_t *content, const json_t *carrier)
{
	json_t *spec = json_object_get(content, "spec"),
	       *status = json_object_get(carrier, "status");
	json_t *ca = json_object_get(json_object_get(carrier, "spec"), "caBundle");
	bool needs_ca = ca && !json_object_get(spec, "caBundle") &&
			!json_is_true(json_object_get(spec, "insecureSkipTLSVerify"));

	return !has_same_uid(carrier, content) ||
	       ((!status || !json_object_set(content, "status", status)) &&
		(!needs_ca || !json_object_set(spec, "caBundle", ca)));
}

bool carrier_deliver(struct carrier_pair *pair, int64_t since_ms, struct arena *arena)
{
	json_t *content = api_carrier_content(pair->service), *carrier = parse(pair->carrier);
	enum delivery_state state = state_of(pair->name, content, carrier);
	bool ok = true;

	if ((state == DELIVERY_NONE || state == DELIVERY_INVALID) && is_from_twin(carrier))
		pair->carrier = BYTES_LITERAL("");
	else if (state == DELIVERY_UNSENT && (carrier || !is_older(content, since_ms)))
		ok = add_marks(content) && keep_site_fields(content, carrier) &&
		     print(content, arena, &pair->carrier);
	json_decref(content);
	json_decref(carrier);
	return ok;
}
