/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/own_ranges.h"

#include "sync/core/engine/key_report.h"
#include "sync/fleet/edit/stored.h"

#define CIDR_KEYS "/registry/servicecidrs/"

static bool append_cidrs(struct workspace *work, struct bytes value, struct bytes *list)
{
	json_t *object = stored_json(value), *cidrs = object_json_at(object, "spec.cidrs");
	size_t count = json_array_size(cidrs);

	for (size_t i = 0; i < count && list->size < SERVICE_RANGES_BYTES; i++) {
		const char *cidr = json_string_value(json_array_get(cidrs, i));

		*list = workspace_format(work, "%.*s%s%s", BYTES_ARGS(*list), list->size ? "," : "",
					 cidr && *cidr ? cidr : "invalid");
	}
	json_decref(object);
	return count > 0;
}

static struct bytes read_list(struct engine *engine, struct workspace *work)
{
	struct space_reader *reader = engine_own_reader(engine);
	struct bytes from = BYTES_LITERAL(CIDR_KEYS), list = BYTES_LITERAL(""), key;
	struct apply_row row;

	while (list.size < SERVICE_RANGES_BYTES && !work->failed &&
	       !space_find(reader, from, BYTES_LITERAL(CIDR_KEYS "\xff"), &work->arena, &key)) {
		if (!key.size)
			return list;
		if (space_key_at(reader, key, engine_revision(engine), &work->arena, &row) ||
		    (row.live && !append_cidrs(work, row.kv.value, &list)))
			break;
		from = WORKSPACE_JOIN(work, key, bytes_of("", 1));
	}
	return BYTES_LITERAL("");
}

struct service_ranges own_ranges_read(struct engine *engine)
{
	struct service_ranges ranges;
	struct workspace work;

	workspace_init(&work);
	ranges = service_ranges_parse(read_list(engine, &work));
	workspace_fini(&work);
	return ranges;
}
