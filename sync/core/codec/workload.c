/* SPDX-License-Identifier: Apache-2.0 */
/* The field numbers are from generated.proto in k8s.io/api. */
#include "sync/core/codec/workload.h"

#include "shim/base/slice.h"
#include "sync/core/codec/format.h"

#define ENTRIES_MAX 256 /* of containers or annotations, because matching them is quadratic */
#define RESULT_BYTES_MAX (4 * WORKLOAD_SPEC_BYTES_MAX)

enum spec_mode { SPEC_PART, SPEC_ENV, SPEC_STRUCT, SPEC_CONTAINERS, SPEC_ANNOTATIONS };

/* A field that is a part, or contains parts.  A list of them ends with a NULL name. */
struct spec_field {
	const char *name;
	uint32_t number;
	enum spec_mode mode;
	const struct spec_field *inner;
	const struct spec_field *partner; /* forms one part with this field */
};

static const struct spec_field container[] = {
	{"image", 2, SPEC_PART, NULL, NULL}, {"env", 7, SPEC_ENV, NULL, NULL}, {0}};
static const struct spec_field pod_spec[] = {
	{"containers", 2, SPEC_CONTAINERS, container, NULL},
	{"initContainers", 20, SPEC_CONTAINERS, container, NULL},
	{0}};
static const struct spec_field pod_metadata[] = {{"annotations", 12, SPEC_ANNOTATIONS, NULL, NULL},
						 {0}};
static const struct spec_field template[] = {{"metadata", 1, SPEC_STRUCT, pod_metadata, NULL},
					     {"spec", 2, SPEC_STRUCT, pod_spec, NULL},
					     {0}};
static const struct spec_field deployment[] = {
	{"template", 3, SPEC_STRUCT, template, NULL}, {"paused", 7, SPEC_PART, NULL, NULL}, {0}};
static const struct spec_field stateful_set[] = {{"template", 3, SPEC_STRUCT, template, NULL}, {0}};
static const struct spec_field daemon_set[] = {{"template", 2, SPEC_STRUCT, template, NULL}, {0}};
static const struct spec_field job_spec[] = {{"template", 6, SPEC_STRUCT, template, NULL}, {0}};
static const struct spec_field job_template[] = {{"spec", 2, SPEC_STRUCT, job_spec, NULL}, {0}};
static const struct spec_field cron_job[] = {{"schedule", 1, SPEC_PART, NULL, &cron_job[1]},
					     {"timeZone", 8, SPEC_PART, NULL, &cron_job[0]},
					     {"suspend", 4, SPEC_PART, NULL, NULL},
					     {"jobTemplate", 5, SPEC_STRUCT, job_template, NULL},
					     {0}};

enum { BASE, TARGET, SOURCE, SIDES }; /* The source's changes are copied into the target. */

struct spec_walk {
	struct work work;
	const struct format *format;
	bool is_refused;
	bool has_containers;
};

static const struct spec_field *fields_of_kind(const struct object *object)
{
	if (object->format != OBJECT_PROTO && object->format != OBJECT_JSON)
		return NULL;
	if (slice_is(object->api_version, "batch/v1"))
		return slice_is(object->kind, "CronJob") ? cron_job : NULL;
	if (!slice_is(object->api_version, "apps/v1"))
		return NULL;
	if (slice_is(object->kind, "Deployment"))
		return deployment;
	if (slice_is(object->kind, "StatefulSet"))
		return stateful_set;
	return slice_is(object->kind, "DaemonSet") ? daemon_set : NULL;
}

const struct column *workload_spec(const struct object *object)
{
	for (size_t i = fields_of_kind(object) ? object->count : 0; i > 0; i--) {
		const struct column_id *id = &object->columns[i - 1].id;

		if (slice_is(id->field, "spec") && !id->sub.size &&
		    (id->part == PART_WHOLE || id->part == PART_REST))
			return &object->columns[i - 1];
	}
	return NULL;
}

/* --- reading and writing ---------------------------------------------------------------------- */

/* An absent item is zeroed. */
static struct item find(const struct spec_walk *walk, const struct items *items, const char *name,
			uint32_t number)
{
	const struct item *item = items_find(items, walk->format->format, name, number);

	return item ? *item : (struct item){0};
}

static struct items read_fields(struct spec_walk *walk, struct bytes fields)
{
	struct items items = {0};

	if (!fields.size || walk->format->read_fields(&walk->work, fields, &items))
		return items;
	walk->is_refused = true;
	return (struct items){0};
}

/* Reads a list or a map, and puts the name of each entry into its `sort`. */
static struct items read_entries(struct spec_walk *walk, const struct item *field, bool is_list)
{
	struct items entries = {0};

	if (field->whole.size &&
	    !walk->format->read_inside(&walk->work, field, is_list, &entries)) {
		walk->is_refused = true;
		return (struct items){0};
	}
	for (size_t i = 0; i < entries.count; i++) {
		struct item *entry = &entries.list[i];
		struct items fields = is_list ? read_fields(walk, entry->value) : (struct items){0};

		entry->sort = is_list ? find(walk, &fields, "name", 1).value : entry->name;
	}
	return entries;
}

static struct item find_entry(const struct items *entries, struct bytes name)
{
	for (size_t i = 0; i < entries->count; i++)
		if (bytes_equal(entries->list[i].sort, name))
			return entries->list[i];
	return (struct item){0};
}

static bool is_same(struct item a, struct item b)
{
	return bytes_equal(a.whole, b.whole);
}

/* Fields are sorted by number in protobuf, and the entries of a map by name. */
static bool is_before(const struct spec_walk *walk, const struct item *a, const struct item *b)
{
	int order = walk->format->compare_fields(a, b);

	return order ? order < 0 : bytes_compare(a->name, b->name) < 0;
}

/* Replaces, inserts or removes an item. */
static void replace(struct spec_walk *walk, struct items *items, struct item old, struct item next)
{
	size_t at = 0;

	while (at < items->count && (old.whole.size ? items->list[at].whole.data != old.whole.data
						    : is_before(walk, &items->list[at], &next)))
		at++;
	if (!old.whole.size && next.whole.size && items_add(&walk->work, items, next)) {
		memmove(&items->list[at + 1], &items->list[at],
			(items->count - 1 - at) * sizeof(next));
		items->list[at] = next;
	} else if (at < items->count && next.whole.size) {
		items->list[at] = next;
	} else if (at < items->count && old.whole.size) {
		memmove(&items->list[at], &items->list[at + 1],
			(--items->count - at) * sizeof(next));
	}
}

static struct bytes put_fields(struct spec_walk *walk, const struct items *items)
{
	struct buffer buffer = BUFFER_INIT(RESULT_BYTES_MAX);
	struct bytes fields = {0};

	work_keep(&walk->work, &buffer,
		  walk->format->put_container(&buffer, items->list, items->count), &fields);
	return fields;
}

/* Returns a field or an element of a list with other contents. */
static struct item with_fields(struct spec_walk *walk, struct item item, const struct items *items)
{
	struct buffer buffer = BUFFER_INIT(RESULT_BYTES_MAX);
	const struct frame frame = {item.name, item.number};

	item.whole = item.value = put_fields(walk, items);
	if (item.name.size || item.number)
		work_keep(&walk->work, &buffer,
			  walk->format->put_struct(&buffer, frame, item.value), &item.whole);
	return item;
}

static struct item with_entries(struct spec_walk *walk, const struct spec_field *field,
				const struct items *entries)
{
	struct buffer buffer = BUFFER_INIT(RESULT_BYTES_MAX);
	const struct frame frame = {bytes_of_string(field->name), field->number};
	struct item item = {.name = frame.name, .number = frame.number};

	if (entries->count)
		work_keep(&walk->work, &buffer,
			  walk->format->put_inside(&buffer, frame, field->mode == SPEC_CONTAINERS,
						   entries),
			  &item.whole);
	return item;
}

/* --- the rest of a spec ----------------------------------------------------------------------- */

static bool is_annotation_of_rest(struct bytes name)
{
	struct bytes domain = slice_until(name, '/');

	return domain.size < name.size && !slice_is(name, "kubectl.kubernetes.io/restartedAt") &&
	       (memmem(domain.data, domain.size, "kubernetes.io", strlen("kubernetes.io")) ||
		memmem(domain.data, domain.size, "k8s.io", strlen("k8s.io")));
}

static void check_env(struct spec_walk *walk, const struct item *env)
{
	struct items variables = read_entries(walk, env, true);

	for (size_t i = 0; i < variables.count; i++) {
		struct items variable = read_fields(walk, variables.list[i].value);
		struct items source =
			read_fields(walk, find(walk, &variable, "valueFrom", 3).value);

		walk->is_refused |= find(walk, &source, "fileKeyRef", 5).whole.size > 0;
	}
}

static struct items without_parts(struct spec_walk *walk, const struct spec_field *fields,
				  struct bytes contents);

static struct item rest_of_field(struct spec_walk *walk, const struct spec_field *field,
				 struct item item)
{
	struct items entries, rest;
	size_t kept = 0;

	if (field->mode == SPEC_ENV)
		check_env(walk, &item);
	if (field->mode == SPEC_PART || field->mode == SPEC_ENV || !item.whole.size)
		return (struct item){0};
	if (field->mode == SPEC_STRUCT) {
		rest = without_parts(walk, field->inner, item.value);
		return with_fields(walk, item, &rest);
	}
	entries = read_entries(walk, &item, field->mode == SPEC_CONTAINERS);
	walk->is_refused |= entries.count > ENTRIES_MAX;
	for (size_t i = 0; i < entries.count; i++) {
		if (field->mode == SPEC_CONTAINERS) {
			walk->has_containers = true;
			rest = without_parts(walk, field->inner, entries.list[i].value);
			entries.list[kept++] = with_fields(walk, entries.list[i], &rest);
		} else if (is_annotation_of_rest(entries.list[i].name)) {
			entries.list[kept++] = entries.list[i];
		}
	}
	entries.count = kept;
	return with_entries(walk, field, &entries);
}

/* The tables bound the recursion. */
static struct items without_parts(struct spec_walk *walk, const struct spec_field *fields,
				  struct bytes contents)
{
	struct items items = read_fields(walk, contents);

	for (const struct spec_field *field = fields; field->name; field++) {
		struct item item = find(walk, &items, field->name, field->number);

		replace(walk, &items, item, rest_of_field(walk, field, item));
	}
	return items;
}

/* --- the small parts -------------------------------------------------------------------------- */

static bool needs_copy(const struct item items[SIDES])
{
	return !is_same(items[SOURCE], items[BASE]) && !is_same(items[SOURCE], items[TARGET]);
}

static struct item merge_part(struct spec_walk *walk, const struct item items[SIDES])
{
	walk->is_refused |= !is_same(items[TARGET], items[BASE]);
	return items[SOURCE];
}

static struct items merge_fields(struct spec_walk *walk, const struct spec_field *fields,
				 const struct item parents[SIDES]);

static struct item merge_struct(struct spec_walk *walk, const struct spec_field *field,
				const struct item items[SIDES])
{
	struct items merged = merge_fields(walk, field->inner, items);

	/* The target has removed or renamed what the source has edited. */
	walk->is_refused |= !items[TARGET].whole.size;
	return with_fields(walk, items[TARGET], &merged);
}

/* The source adds and removes containers only if the target has done the same. */
static struct item merge_entries(struct spec_walk *walk, const struct spec_field *field,
				 const struct item items[SIDES])
{
	bool is_list = field->mode == SPEC_CONTAINERS;
	struct items lists[SIDES];

	for (int side = 0; side < SIDES; side++)
		lists[side] = read_entries(walk, &items[side], is_list);
	for (size_t i = 0; i < lists[SOURCE].count + lists[BASE].count; i++) {
		bool is_of_base = i >= lists[SOURCE].count;
		struct bytes name = is_of_base ? lists[BASE].list[i - lists[SOURCE].count].sort
					       : lists[SOURCE].list[i].sort;
		struct item entries[SIDES];

		for (int side = 0; side < SIDES; side++)
			entries[side] = find_entry(&lists[side], name);
		if (needs_copy(entries) && is_of_base == !entries[SOURCE].whole.size)
			replace(walk, &lists[TARGET], entries[TARGET],
				is_list ? merge_struct(walk, field, entries)
					: merge_part(walk, entries));
	}
	return with_entries(walk, field, &lists[TARGET]);
}

static void find_sides(const struct spec_walk *walk, const struct items lists[SIDES],
		       const struct spec_field *field, struct item ret_items[SIDES])
{
	for (int side = 0; side < SIDES; side++)
		ret_items[side] = find(walk, &lists[side], field->name, field->number);
}

static struct items merge_fields(struct spec_walk *walk, const struct spec_field *fields,
				 const struct item parents[SIDES])
{
	struct items lists[SIDES];

	for (int side = 0; side < SIDES; side++)
		lists[side] = read_fields(walk, parents[side].value);
	for (const struct spec_field *field = fields; field->name; field++) {
		struct item items[SIDES], partners[SIDES], merged;

		find_sides(walk, lists, field, items);
		if (!needs_copy(items))
			continue;
		if (field->partner) {
			find_sides(walk, lists, field->partner, partners);
			walk->is_refused |= !is_same(partners[TARGET], partners[BASE]) &&
					    !is_same(partners[TARGET], partners[SOURCE]);
		}
		if (field->mode == SPEC_STRUCT)
			merged = merge_struct(walk, field, items);
		else if (field->mode == SPEC_CONTAINERS || field->mode == SPEC_ANNOTATIONS)
			merged = merge_entries(walk, field, items);
		else
			merged = merge_part(walk, items);
		replace(walk, &lists[TARGET], items[TARGET], merged);
	}
	return lists[TARGET];
}

/* --- the merge -------------------------------------------------------------------------------- */

/* A whole column includes its name or tag, and the rest of a field has neither. */
static struct item item_of_column(struct spec_walk *walk, enum column_part part, struct bytes value)
{
	struct item item = {.whole = value, .value = value};
	struct items items;

	if (part == PART_REST)
		return item;
	items = read_fields(walk, put_fields(walk, &(struct items){&item, 1, 1}));
	return items.count == 1 ? items.list[0] : (struct item){0};
}

enum err workload_merge(const struct object *object, const struct workload_specs *specs,
			struct arena *arena, struct bytes *ret_spec)
{
	const struct spec_field spec = {.inner = fields_of_kind(object)};
	const struct bytes values[SIDES] = {specs->base, specs->ours, specs->theirs};
	struct spec_walk walk = {.work.arena = arena, .format = format_of(object->format)};
	struct item items[SIDES], merged = {0};
	struct bytes rests[SIDES];

	*ret_spec = bytes_of(NULL, 0);
	if (!spec.inner)
		return ERR_OK;
	for (int side = 0; side < SIDES; side++) {
		struct items rest;

		if (values[side].size > WORKLOAD_SPEC_BYTES_MAX)
			return ERR_OK;
		items[side] = item_of_column(&walk, workload_spec(object)->id.part, values[side]);
		walk.has_containers = false;
		rest = without_parts(&walk, spec.inner, items[side].value);
		rests[side] = put_fields(&walk, &rest);
		walk.is_refused |= !walk.has_containers;
	}
	if (!bytes_equal(rests[SOURCE], rests[BASE]) &&
	    !bytes_equal(rests[SOURCE], rests[TARGET])) {
		walk.is_refused |= !bytes_equal(rests[TARGET], rests[BASE]);
		merged = items[TARGET];
		items[TARGET] = items[SOURCE];
		items[SOURCE] = merged;
	}
	if (!walk.is_refused)
		merged = merge_struct(&walk, &spec, items);
	if (walk.work.no_memory)
		return fault(ERR_NOMEM, "the merge of a spec of %zu bytes", specs->ours.size);
	if (!walk.is_refused)
		*ret_spec = merged.whole;
	return ERR_OK;
}

enum err workload_daemon_template(const struct object *object, struct arena *arena,
				  struct bytes *ret_template)
{
	const struct column *spec = workload_spec(object);
	struct spec_walk walk = {.work.arena = arena, .format = format_of(object->format)};
	struct items fields = {0};

	if (spec)
		fields =
			read_fields(&walk, item_of_column(&walk, spec->id.part, spec->bytes).value);
	if (walk.work.no_memory)
		return fault(ERR_NOMEM, "the template of a DaemonSet");
	*ret_template = fields.count
				? find(&walk, &fields, daemon_set->name, daemon_set->number).value
				: bytes_of(NULL, 0);
	return ERR_OK;
}
