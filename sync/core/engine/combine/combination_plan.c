/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/combine/combination_plan.h"

#include "shim/base/slice.h"
#include "shim/base/time_text.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/object/document.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/api_address.h"

#include <assert.h>

#define JSON_TYPE "application/json"

struct combination_planning {
	struct engine *engine;
	struct arena *arena;
	struct key_report report;
	struct combination combination;
	struct combine_input input;
	struct bytes namespace;
	struct bytes path; /* of the object */
	struct combination_plan *plan;
};

static bool join(struct combination_planning *planning, const char *first, struct bytes second,
		 const char *third, struct bytes *ret_text)
{
	const struct bytes parts[] = {bytes_of_string(first), second, bytes_of_string(third)};

	return slice_join(planning->arena, parts, sizeof(parts) / sizeof(*parts), ret_text);
}

static bool refuse(struct combination_planning *planning, const char *why, const char *detail)
{
	planning->plan->step = COMBINATION_REFUSED;
	return join(planning, why, bytes_of_string(detail), "", &planning->plan->why);
}

/* --- requests --------------------------------------------------------------------------------- */

static bool plan_describe(struct combination_planning *planning)
{
	const struct object_json_options options = {.skip_managed_fields = true};
	struct api_request *request = &planning->plan->request;
	struct object_json live;
	bool ok;

	if (object_json_decode(planning->report.value, &options, &live))
		return refuse(planning, "kedge cannot decode the object", "");
	json_object_del(live.json, "status");
	json_object_del(json_object_get(live.json, "metadata"), "managedFields");
	planning->plan->step = COMBINATION_DESCRIBE;
	*request = (struct api_request){"PATCH", .content_type = "application/apply-patch+yaml"};
	ok = join(planning, "", planning->path, "?dryRun=All&force=true&fieldManager=kedge",
		  &request->path) &&
	     document_print(live.json, 0, planning->arena, &request->body);
	json_decref(live.json);
	return ok;
}

static bool plan_event(struct combination_planning *planning, const json_t *object)
{
	struct bytes namespace =
		planning->namespace.size ? planning->namespace : BYTES_LITERAL("default");
	struct api_request *request = &planning->plan->event;
	char now[TIME_TEXT_BYTES] = "";
	json_t *event;
	bool ok;

	time_format(ledger_wall_ms(&planning->engine->config.ledger) / MS_PER_SECOND,
		    TIME_NO_FRACTION, now);
	event = json_pack(
		"{s{ss} s{ss ss ss ss ss} ss ss ss s{ss} ss ss ss si}", "metadata", "name",
		planning->plan->ticket, "involvedObject", "apiVersion",
		object_json_text(object, "apiVersion"), "kind", object_json_text(object, "kind"),
		"namespace", object_json_text(object, "metadata.namespace"), "name",
		object_json_text(object, "metadata.name"), "uid",
		object_json_text(object, "metadata.uid"), "type", "Normal", "reason", "Combined",
		"message", "Combined the concurrent changes of the site and its twin", "source",
		"component", "kedge", "reportingComponent", "kedge", "firstTimestamp", now,
		"lastTimestamp", now, "count", 1);
	*request = (struct api_request){"POST", .content_type = JSON_TYPE};
	ok = event && join(planning, "/api/v1/namespaces/", namespace, "/events", &request->path) &&
	     document_print(event, 0, planning->arena, &request->body);
	json_decref(event);
	return ok;
}

/* An API server drops an entry that owns nothing, so the ticket owns a field that never exists. */
static bool add_ticket(struct combination_planning *planning, json_t *object)
{
	json_t *metadata = json_object_get(object, "metadata");

	if (!json_is_array(json_object_get(metadata, "managedFields")))
		json_object_set_new(metadata, "managedFields", json_array());
	return !json_array_append_new(
		json_object_get(metadata, "managedFields"),
		json_pack("{ss ss ss ss s{s{s{s{}}}}}", "manager", planning->plan->ticket,
			  "operation", "Update", "apiVersion",
			  object_json_text(object, "apiVersion"), "fieldsType", "FieldsV1",
			  "fieldsV1", "f:metadata", "f:annotations", "f:kedge.dev/combination"));
}

static bool plan_put(struct combination_planning *planning, json_t *object)
{
	struct api_request *request = &planning->plan->request;

	planning->plan->step = COMBINATION_PUT;
	*request = (struct api_request){"PUT", .content_type = JSON_TYPE};
	return add_ticket(planning, object) &&
	       join(planning, "", planning->path, "?fieldManager=", &request->path) &&
	       join(planning, "", request->path, planning->plan->ticket, &request->path) &&
	       document_print(object, 0, planning->arena, &request->body) &&
	       plan_event(planning, object);
}

/* --- the merge -------------------------------------------------------------------------------- */

/* Returns false if memory runs out. */
static bool plan_merge(struct combination_planning *planning)
{
	const char *api_version =
		object_json_text(planning->input.versions[COMBINE_OURS], "apiVersion");
	const struct rules_key *key = &planning->report.policy.subject.key;
	const struct api_resource resource = api_resource_of(key);
	struct combine_collision collision;
	struct api_address address;
	json_t *object;
	bool ok;

	if (!api_address_of(key, bytes_of_string(api_version), planning->arena, &address))
		return false;
	planning->path = address.object;
	planning->namespace = resource.namespace;
	planning->input.omits_empty = resource.kind;
	if (!planning->path.size)
		return refuse(planning, "the key is not that of a Kubernetes object of this type",
			      "");
	object = object_combine(&planning->input, &collision);
	if (!object && collision.lacks_shape && !planning->input.described)
		return plan_describe(planning);
	if (!object)
		return collision.path[0] &&
		       refuse(planning,
			      collision.lacks_shape
				      ? "both sides have changed a value that Kubernetes treats as "
					"atomic: "
				      : "both sides have changed ",
			      collision.path);
	ok = plan_put(planning, object);
	json_decref(object);
	return ok;
}

/* A field of a newer Kubernetes release would be missing in the request, and so be removed. */
static enum err decode_version(struct combination_planning *planning, enum combine_side side)
{
	const struct object_json_options options = {.revision = planning->report.visible_revision};
	struct object_json object = {0};
	struct visible visible;
	enum err e = combination_value(&planning->combination, side,
				       &planning->report.policy.policy, planning->arena, &visible);

	if (e || !visible.present || object_json_decode(visible.value, &options, &object))
		return e;
	if (object.has_unknown_fields || !json_is_object(json_object_get(object.json, "metadata")))
		json_decref(object.json);
	else
		planning->input.versions[side] = object.json;
	return ERR_OK;
}

static enum err plan_versions(struct combination_planning *planning)
{
	json_t **versions = planning->input.versions;
	bool is_decoded = true;
	enum err e = ERR_OK;

	for (int side = 0; !e && side < COMBINE_SIDES; side++) {
		e = decode_version(planning, side);
		is_decoded &= versions[side] != NULL;
	}
	if (!e &&
	    !(is_decoded ? plan_merge(planning)
			 : refuse(planning,
				  "the object has a kind or a field that this release of kedge "
				  "does not know",
				  "")))
		e = fault(ERR_NOMEM, "a combination of %zu bytes", planning->report.value.size);
	for (int side = 0; side < COMBINE_SIDES; side++)
		json_decref(versions[side]);
	return e;
}

enum err combination_plan(struct engine *engine, struct bytes key, json_t *described,
			  struct arena *arena, struct combination_plan *ret_plan)
{
	struct combination_planning planning = {engine, arena, .input.described = described,
						.plan = ret_plan};
	const struct key_report *report = &planning.report;
	struct spec_bases bases;
	enum err e = engine_report_key(engine, &engine->reader, engine->stamper->scope, key, arena,
				       &planning.report);

	assert(!engine->config.ledger.is_hub);
	*ret_plan = (struct combination_plan){.step = COMBINATION_NONE};
	if (!e)
		e = spec_base_read(&engine->reader, key, arena, &bases);
	if (e || !report->live || !spec_base_is_of_kind(&report->policy.subject) ||
	    !combination_find(&report->state, &bases, &planning.combination))
		return e;
	e = combination_ticket(key, &report->state, ret_plan->ticket);
	return e ? e : plan_versions(&planning);
}
