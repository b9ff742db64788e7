/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/status_copy.h"

#include "api/reader.h"
#include "sync/core/object/fields.h"
#include "sync/twin/query/object_health.h"

#define OBSERVED "observedGeneration"

enum { DEPLOYMENT_STATUS = 3, DEPLOYMENT_OBSERVED = 1, DEPLOYMENT_CONDITIONS = 6 };
enum { JOB_STATUS = 3, JOB_CONDITIONS = 1, JOB_SUCCEEDED = 5, POD_STATUS = 3, POD_PHASE = 1 };
enum { CONDITION_TYPE = 1, CONDITION_STATUS = 2, CONDITION_REASON = 4, CONDITION_MESSAGE = 5 };

static struct bytes with_status(struct workspace *work, const struct stored_object *object,
				struct bytes column)
{
	struct stored_edit edit = stored_edit_copy(work, object);
	struct bytes value;

	stored_edit_set(&edit, "status", NULL, column);
	value = stored_edit_finish(&edit);
	return bytes_equal(value, object->value) ? BYTES_LITERAL("") : value;
}

/* Replaces the number of a field, if the message has that field. */
static struct bytes replace_number(struct workspace *work, struct bytes message,
				   struct message_names names, const char *name, int64_t value)
{
	struct reader reader = reader_of(message);
	struct field_names wanted;
	struct field field;

	if (!fields_by_name(names, bytes_of_string(name), &wanted))
		return message;
	for (const uint8_t *start = reader.at; reader_next(&reader, &field); start = reader.at)
		if (field.number == wanted.number && field.type == FIELD_VARINT)
			return WORKSPACE_JOIN(
				work, bytes_of(message.data, (size_t)(start - message.data)),
				workspace_number(work, field.number, value),
				bytes_of(reader.at, (size_t)(reader.end - reader.at)));
	return message;
}

/* Clients compare these counts with the fleet's spec.replicas.  They would wait forever for a site
 * that is ready with another number of replicas, for example because of an autoscaler. */
static struct bytes scale_counts(struct workspace *work, struct bytes status,
				 struct message_names names, const json_t *fleet,
				 const json_t *twin)
{
	static const char *const counts[] = {"replicas",	"updatedReplicas",
					     "readyReplicas",	"availableReplicas",
					     "currentReplicas", "fullyLabeledReplicas"};
	int64_t replicas = object_json_integer(fleet, "spec.replicas");

	if (replicas == object_json_integer(twin, "spec.replicas") ||
	    object_health_of(twin).state != OBJECT_READY)
		return status;
	for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++)
		status = replace_number(work, status, names, counts[i], replicas);
	return status;
}

/* What describes an older generation at the site must do so at the fleet, too. */
static int64_t observed_at_fleet(int64_t observed, const struct stored_object *twin,
				 int64_t generation)
{
	return generation && observed < stored_generation(twin) ? generation - 1 : generation;
}

static struct bytes proto_status(struct workspace *work, const struct stored_object *fleet,
				 const struct stored_object *twin)
{
	struct message_names kind = fields_of_kind(twin->type.api_version, twin->type.kind);
	/* After the magic number, the envelope has the object in its second field. */
	struct bytes object =
		stored_proto_field(bytes_of(twin->value.data + 4, twin->value.size - 4), 2);
	struct field_names status;
	json_t *ours, *theirs;
	struct bytes content;
	int64_t observed;

	if (!fields_by_name(kind, BYTES_LITERAL("status"), &status))
		return BYTES_LITERAL("");
	ours = stored_json(fleet->value);
	theirs = stored_json(twin->value);
	content = stored_proto_field(object, status.number);
	observed = object_json_integer(theirs, "status." OBSERVED);
	if (observed)
		content =
			replace_number(work, content, status.message, OBSERVED,
				       observed_at_fleet(observed, twin, stored_generation(fleet)));
	content = scale_counts(work, content, status.message, ours, theirs);
	json_decref(ours);
	json_decref(theirs);
	return workspace_field(work, status.number, content);
}

static void set_observed(json_t *parent, const struct stored_object *twin, int64_t generation)
{
	json_t *observed = json_object_get(parent, OBSERVED);

	if (json_is_integer(observed))
		json_integer_set(observed,
				 observed_at_fleet(json_integer_value(observed), twin, generation));
}

static void set_observed_in_conditions(json_t *parent, const struct stored_object *twin,
				       int64_t generation)
{
	const json_t *conditions = json_object_get(parent, "conditions");

	for (size_t i = 0; i < json_array_size(conditions); i++)
		set_observed(json_array_get(conditions, i), twin, generation);
}

static struct bytes json_status(struct workspace *work, const struct stored_object *twin,
				int64_t generation)
{
	json_t *object = stored_json_parse(twin->value);
	json_t *status = json_object_get(object, "status");
	struct bytes column = BYTES_LITERAL("");

	set_observed(status, twin, generation);
	set_observed_in_conditions(status, twin, generation);
	/* Routes and Gateways have conditions for each parent and each listener. */
	for (void *at = json_object_iter(status); at; at = json_object_iter_next(status, at)) {
		const json_t *list = json_object_iter_value(at);

		for (size_t i = 0; i < json_array_size(list); i++)
			set_observed_in_conditions(json_array_get(list, i), twin, generation);
	}
	if (json_is_object(status))
		column = WORKSPACE_JOIN(work, BYTES_LITERAL("\"status\":"),
					stored_json_print(work, status));
	json_decref(object);
	return column;
}

struct bytes status_copy(struct workspace *work, struct bytes fleet, struct bytes twin)
{
	struct stored_object ours, theirs;
	struct bytes column;

	if (!stored_open(work, fleet, &ours) || !stored_open(work, twin, &theirs) ||
	    ours.type.field_layout != theirs.type.field_layout ||
	    !stored_column(&theirs, "status", NULL))
		return BYTES_LITERAL("");
	column = ours.type.format == OBJECT_PROTO
			 ? proto_status(work, &ours, &theirs)
			 : json_status(work, &theirs, stored_generation(&ours));
	return column.size ? with_status(work, &ours, column) : column;
}

struct bytes status_copy_halt(struct workspace *work, struct bytes deployment, const char *message)
{
	struct stored_object ours;
	struct bytes condition, status;

	if (!stored_open(work, deployment, &ours) || ours.type.format != OBJECT_PROTO)
		return BYTES_LITERAL("");
	condition = WORKSPACE_JOIN(
		work, workspace_field(work, CONDITION_TYPE, BYTES_LITERAL("Progressing")),
		workspace_field(work, CONDITION_STATUS, BYTES_LITERAL("False")),
		workspace_field(work, CONDITION_REASON, BYTES_LITERAL("ProgressDeadlineExceeded")),
		workspace_field(work, CONDITION_MESSAGE, bytes_of_string(message)));
	status = WORKSPACE_JOIN(
		work, workspace_number(work, DEPLOYMENT_OBSERVED, stored_generation(&ours)),
		workspace_field(work, DEPLOYMENT_CONDITIONS, condition));
	return with_status(work, &ours, workspace_field(work, DEPLOYMENT_STATUS, status));
}

struct bytes status_copy_withdraw(struct workspace *work, struct bytes deployment)
{
	struct stored_object ours;

	if (!stored_open(work, deployment, &ours) || ours.type.format != OBJECT_PROTO)
		return BYTES_LITERAL("");
	return with_status(work, &ours,
			   workspace_field(work, DEPLOYMENT_STATUS,
					   workspace_number(work, DEPLOYMENT_OBSERVED, 0)));
}

static struct bytes job_condition(struct workspace *work, const char *type)
{
	struct bytes name = workspace_field(work, CONDITION_TYPE, bytes_of_string(type));
	struct bytes status = workspace_field(work, CONDITION_STATUS, BYTES_LITERAL("True"));

	return workspace_field(work, JOB_CONDITIONS, WORKSPACE_JOIN(work, name, status));
}

/* Helm reads the condition of a hook, and the count of a Job that it waits for. */
static struct bytes complete_status(struct workspace *work, const json_t *job, bool is_proto)
{
	long long count = object_json_integer(job, "spec.completions");

	count = count > 0 ? count : 1;
	if (!is_proto)
		return workspace_format(work,
					"\"status\":{\"conditions\":["
					"{\"type\":\"SuccessCriteriaMet\",\"status\":\"True\"},"
					"{\"type\":\"Complete\",\"status\":\"True\"}],"
					"\"succeeded\":%lld}",
					count);
	return workspace_field(work, JOB_STATUS,
			       WORKSPACE_JOIN(work, job_condition(work, "SuccessCriteriaMet"),
					      job_condition(work, "Complete"),
					      workspace_number(work, JOB_SUCCEEDED, count)));
}

static struct bytes succeeded_status(struct workspace *work, bool is_proto)
{
	if (!is_proto)
		return BYTES_LITERAL("\"status\":{\"phase\":\"Succeeded\"}");
	return workspace_field(work, POD_STATUS,
			       workspace_field(work, POD_PHASE, BYTES_LITERAL("Succeeded")));
}

struct bytes status_copy_succeeded(struct workspace *work, struct bytes fleet)
{
	struct bytes column = BYTES_LITERAL("");
	struct stored_object ours;
	json_t *json;

	if (!stored_open(work, fleet, &ours))
		return column;
	json = stored_json(fleet);
	if (object_json_is(json, "kind", "Job") &&
	    !object_json_is(object_json_condition(json, "Complete"), "status", "True"))
		column = complete_status(work, json, ours.type.format == OBJECT_PROTO);
	else if (object_json_is(json, "kind", "Pod") &&
		 !object_json_is(json, "status.phase", "Succeeded"))
		column = succeeded_status(work, ours.type.format == OBJECT_PROTO);
	json_decref(json);
	return column.size ? with_status(work, &ours, column) : column;
}
