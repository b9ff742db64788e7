/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/columns.h"

#include "shim/base/slice.h"
#include "shim/base/time_text.h"
#include "sync/core/object/object_json.h"
#include "sync/twin/query/json_path.h"
#include "sync/twin/query/json_print.h"
#include "sync/twin/query/pod_summary.h"

#include <ctype.h>
#include <inttypes.h>

#define MINUTE INT64_C(60)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define YEAR (365 * DAY)

/* --- lists of columns ------------------------------------------------------------------------- */

bool columns_add(struct table_columns *columns, const struct column_spec *spec)
{
	struct table_column column = {.style = spec->style};

	snprintf(column.title, sizeof(column.title), "%s", spec->title);
	column.paths[0] = spec->path ? json_path_parse(spec->path) : NULL;
	column.paths[1] = spec->second_path ? json_path_parse(spec->second_path) : NULL;
	if (columns->count < COLUMNS_MAX && !spec->path == !column.paths[0] &&
	    !spec->second_path == !column.paths[1]) {
		columns->list[columns->count++] = column;
		return true;
	}
	json_path_free(column.paths[0]);
	json_path_free(column.paths[1]);
	return false;
}

bool columns_add_health(struct table_columns *columns, const struct object_health *health)
{
	if (!columns_add(columns, &(struct column_spec){.title = "HEALTH", .style = CELL_HEALTH}))
		return false;
	columns->list[columns->count - 1].health = health;
	return true;
}

bool columns_add_defined(struct table_columns *columns, const json_t *definition, bool is_wide)
{
	const json_t *versions = object_json_at(definition, "spec.versions"), *list = NULL;

	for (size_t i = 0; i < json_array_size(versions); i++)
		if (json_is_true(json_object_get(json_array_get(versions, i), "storage")))
			list = json_object_get(json_array_get(versions, i),
					       "additionalPrinterColumns");
	if (!json_array_size(list))
		return columns_add_built_in(columns, BYTES_LITERAL(""), is_wide);
	/* Half of the room stays free for the columns that the caller adds. */
	for (size_t i = 0; i < json_array_size(list) && columns->count < COLUMNS_MAX / 2; i++) {
		const json_t *defined = json_array_get(list, i);
		char title[COLUMN_TITLE_BYTES];
		struct column_spec spec = {
			.title = title,
			.style = object_json_is(defined, "type", "date") ? CELL_AGE : CELL_TEXT,
			.path = object_json_text(defined, "jsonPath"),
		};

		snprintf(title, sizeof(title), "%s", object_json_text(defined, "name"));
		for (char *letter = title; *letter; letter++)
			*letter = (char)toupper((unsigned char)*letter);
		if (is_wide || !object_json_integer(defined, "priority"))
			columns_add(columns, &spec);
	}
	return true;
}

bool columns_add_custom(struct table_columns *columns, const char *text, const char **ret_rest)
{
	do {
		size_t size = strcspn(text, ":,");
		struct table_column *column = &columns->list[columns->count];
		bool has_braces;

		*ret_rest = text;
		if (columns->count == COLUMNS_MAX || !size || text[size] != ':')
			return false;
		columns->count++;
		*column = (struct table_column){.style = CELL_TEXT};
		snprintf(column->title, sizeof(column->title), "%.*s", (int)size, text);
		has_braces = text[size + 1] == '{';
		text += size + 1 + has_braces;
		column->paths[0] = json_path_take(&text);
		if (!column->paths[0] || (has_braces && *text++ != '}') || !strchr(",", *text))
			return false;
	} while (*text++);
	return true;
}

void columns_fini(struct table_columns *columns)
{
	for (size_t i = 0; i < columns->count; i++) {
		json_path_free(columns->list[i].paths[0]);
		json_path_free(columns->list[i].paths[1]);
	}
	columns->count = 0;
}

/* --- times ------------------------------------------------------------------------------------ */

const char *columns_format_age(int64_t seconds, char ret_text[COLUMN_AGE_BYTES])
{
	static const struct age_form {
		int64_t below, unit, small_unit;
		const char *letters;
	} forms[] = {
		{2 * MINUTE, 1, 0, "s"},    {10 * MINUTE, MINUTE, 1, "ms"},
		{3 * HOUR, MINUTE, 0, "m"}, {8 * HOUR, HOUR, MINUTE, "hm"},
		{2 * DAY, HOUR, 0, "h"},    {8 * DAY, DAY, HOUR, "dh"},
		{2 * YEAR, DAY, 0, "d"},    {8 * YEAR, YEAR, DAY, "yd"},
		{0, YEAR, 0, "y"},
	};
	const struct age_form *form = forms;
	int64_t rest;
	int size;

	if (seconds < 0) /* The clocks of a site and of this machine may differ. */
		seconds = 0;
	while (form->below && seconds >= form->below)
		form++;
	size = snprintf(ret_text, COLUMN_AGE_BYTES, "%" PRId64 "%c", seconds / form->unit,
			form->letters[0]);
	rest = form->small_unit ? seconds % form->unit / form->small_unit : 0;
	if (rest)
		snprintf(ret_text + size, COLUMN_AGE_BYTES - (size_t)size, "%d%c", (int)rest,
			 form->letters[1]);
	return ret_text;
}

/* --- cells ------------------------------------------------------------------------------------ */

static bool write_text(struct buffer *buffer, const char *text)
{
	return buffer_append(buffer, bytes_of_string(text));
}

static bool write_values(struct buffer *buffer, const json_t *values)
{
	for (size_t i = 0; i < json_array_size(values); i++)
		if ((i && !write_text(buffer, ",")) ||
		    !json_print_bare(buffer, json_array_get(values, i)))
			return false;
	return true;
}

static bool write_labels(struct buffer *buffer, json_t *labels)
{
	const char *separator = "", *key;
	json_t *value;

	json_object_foreach(labels, key, value)
	{
		if (!buffer_append_format(buffer, "%s%s=", separator, key) ||
		    !json_print_bare(buffer, value))
			return false;
		separator = ",";
	}
	return true;
}

static bool write_age(struct buffer *buffer, const json_t *time, int64_t now_s)
{
	char age[COLUMN_AGE_BYTES];
	int64_t then_s;

	if (!time_parse(json_string_value(time), &then_s))
		return true;
	return write_text(buffer, columns_format_age(now_s - then_s, age));
}

/* `found` has the values of the first path, followed by those of the second. */
static bool write_found(struct buffer *buffer, enum cell_style style, const json_t *found,
			size_t first_count, int64_t now_s)
{
	json_t *first = json_array_get(found, 0);
	json_int_t number = first_count ? json_integer_value(first) : 0;
	const json_t *second = json_array_get(found, first_count);

	if (style == CELL_NUMBER)
		return buffer_append_format(buffer, "%lld", number);
	if (style == CELL_FRACTION)
		return buffer_append_format(buffer, "%lld/%lld", number,
					    second ? json_integer_value(second) : 1);
	if (style == CELL_COUNT)
		return buffer_append_format(buffer, "%zu", json_array_size(found));
	if (style == CELL_AGE)
		return write_age(buffer, first, now_s);
	return style == CELL_LABELS ? write_labels(buffer, first) : write_values(buffer, found);
}

static bool write_paths(struct buffer *buffer, const struct table_column *column,
			const json_t *object, int64_t now_s)
{
	json_t *found = json_path_find(column->paths[0], object);
	json_t *more = column->paths[1] ? json_path_find(column->paths[1], object) : NULL;
	size_t first_count = json_array_size(found);
	bool ok = found && (!column->paths[1] || !json_array_extend(found, more)) &&
		  write_found(buffer, column->style, found, first_count, now_s);

	json_decref(found);
	json_decref(more);
	return ok;
}

static bool write_pod(struct buffer *buffer, enum cell_style style, const json_t *pod)
{
	struct pod_summary summary = pod_summary_of(pod);

	if (style == CELL_POD_READY)
		return buffer_append_format(buffer, "%zu/%zu", summary.ready, summary.containers);
	if (style == CELL_POD_RESTARTS)
		return buffer_append_format(buffer, "%" PRIu64, summary.restarts);
	return write_text(buffer, summary.status);
}

static const char *job_status(const json_t *job)
{
	static const char *const types[] = {"Complete", "Failed", "Suspended", "FailureTarget",
					    "SuccessCriteriaMet"};

	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
		if (object_json_is(object_json_condition(job, types[i]), "status", "True"))
			return types[i];
	return object_json_at(job, "metadata.deletionTimestamp") ? "Terminating" : "Running";
}

static bool write_node_status(struct buffer *buffer, const json_t *node)
{
	const json_t *ready = object_json_condition(node, "Ready");
	const char *status = object_json_is(ready, "status", "True") ? "Ready" : "NotReady";

	return write_text(buffer, ready ? status : "Unknown") &&
	       (!json_is_true(object_json_at(node, "spec.unschedulable")) ||
		write_text(buffer, ",SchedulingDisabled"));
}

static bool write_node_roles(struct buffer *buffer, const json_t *node)
{
	json_t *labels = object_json_at(node, "metadata.labels");
	const char *separator = "";

	for (void *at = json_object_iter(labels); at; at = json_object_iter_next(labels, at)) {
		struct bytes role = bytes_of_string(json_object_iter_key(at));

		if (!slice_skip(&role, "node-role.kubernetes.io/"))
			continue;
		if (!write_text(buffer, separator) || !buffer_append(buffer, role))
			return false;
		separator = ",";
	}
	return true;
}

static bool write_ports(struct buffer *buffer, const json_t *service)
{
	const json_t *ports = object_json_at(service, "spec.ports");
	bool ok = true;

	for (size_t i = 0; ok && i < json_array_size(ports); i++) {
		const json_t *port = json_array_get(ports, i);
		int64_t node_port = object_json_integer(port, "nodePort");

		ok = buffer_append_format(buffer, "%s%" PRId64, i ? "," : "",
					  object_json_integer(port, "port")) &&
		     (!node_port || buffer_append_format(buffer, ":%" PRId64, node_port)) &&
		     buffer_append_format(buffer, "/%s", object_json_text(port, "protocol"));
	}
	return ok;
}

static bool write_health(struct buffer *buffer, const struct object_health *health)
{
	return buffer_append_format(buffer, "%s%s%s", object_health_name(health->state),
				    *health->reason ? ": " : "", health->reason);
}

bool columns_write_cell(const struct table_column *column, const json_t *object, int64_t now_s,
			struct buffer *buffer)
{
	size_t start = buffer->size;
	bool ok;

	if (column->paths[0])
		ok = write_paths(buffer, column, object, now_s);
	else if (column->style == CELL_JOB_STATUS)
		ok = write_text(buffer, job_status(object));
	else if (column->style == CELL_NODE_STATUS)
		ok = write_node_status(buffer, object);
	else if (column->style == CELL_NODE_ROLES)
		ok = write_node_roles(buffer, object);
	else if (column->style == CELL_SERVICE_PORTS)
		ok = write_ports(buffer, object);
	else if (column->style == CELL_HEALTH)
		ok = write_health(buffer, column->health);
	else
		ok = write_pod(buffer, column->style, object);
	return ok && (buffer->size > start || write_text(buffer, "<none>"));
}
