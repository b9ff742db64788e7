/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/contents.h"

#include "shim/base/slice.h"
#include "sync/core/engine/gate/gate.h"

#include <sys/param.h>

#define EXAMPLE_BYTES_MAX 256

struct contents_scan {
	struct container_contents *contents;
	struct bytes registry;
	struct bytes automatic; /* the key of an object that every namespace gets, or empty */
	bool skips_terminating;
	int64_t visited;
	struct arena scratch;
	enum err e;
};

static bool visit_object(void *context, const struct keys_row *row)
{
	struct contents_scan *scan = context;
	struct container_contents *contents = scan->contents;
	struct lifecycle lifecycle = {0};
	struct bytes parts[] = {
		contents->examples, bytes_of_string(contents->count ? ", " : ""),
		bytes_of(row->key.data + scan->registry.size,
			 MIN(row->key.size - scan->registry.size, EXAMPLE_BYTES_MAX))};

	if (!row->live || bytes_equal(row->key, scan->automatic))
		return true;
	scan->visited++;
	arena_reset(&scan->scratch);
	if (scan->skips_terminating)
		scan->e = lifecycle_read(row->value, &scan->scratch, &lifecycle);
	if (scan->e || lifecycle.is_terminating)
		return !scan->e;
	if (!slice_join(contents->arena, parts, 3, &contents->examples))
		scan->e = fault(ERR_NOMEM, "the names of objects");
	return ++contents->count < CONTENTS_EXAMPLES && !scan->e;
}

static enum err count_folder(struct engine *engine, struct bytes folder, struct contents_scan *scan)
{
	struct container_contents *contents = scan->contents;
	struct apply_row automatic = {0};
	int64_t live = 0;
	enum err e = gate_count_folder(engine, folder, contents->arena, &live);

	if (!e && live && contents->count < CONTENTS_EXAMPLES) {
		arena_init(&scan->scratch, KEY_ARENA_BYTES);
		e = survey_scan(engine, folder, scan->skips_terminating, visit_object, scan);
		arena_fini(&scan->scratch);
	}
	if (e || scan->e || contents->count < CONTENTS_EXAMPLES)
		return e ? e : scan->e;
	if (scan->automatic.size)
		e = gate_read_row(engine, scan->automatic, contents->arena, &automatic);
	contents->count += MAX(live - automatic.live - scan->visited, 0);
	return e;
}

/* The definition widgets.example.com has the folder example.com/widgets/. */
static enum err count_instances(struct engine *engine, struct bytes name,
				struct container_contents *contents)
{
	struct contents_scan scan = {.contents = contents,
				     .registry = rules_registry(engine->config.ledger.rules)};
	struct bytes plural = slice_cut(&name, '.'), folder;
	const struct bytes parts[] = {scan.registry, name, BYTES_LITERAL("/"), plural,
				      BYTES_LITERAL("/")};

	if (!plural.size || !name.size)
		return ERR_OK;
	return slice_join(contents->arena, parts, 5, &folder) ? count_folder(engine, folder, &scan)
							      : fault(ERR_NOMEM, "a key prefix");
}

static enum err count_resource(struct engine *engine, struct bytes resource, struct bytes namespace,
			       struct container_contents *contents)
{
	struct contents_scan scan = {.contents = contents,
				     .registry = rules_registry(engine->config.ledger.rules),
				     .skips_terminating = true};
	const char *automatic = slice_is(resource, "serviceaccounts") ? "default"
				: slice_is(resource, "configmaps")    ? "kube-root-ca.crt"
								      : "";
	const struct bytes parts[] = {scan.registry,	  resource,
				      BYTES_LITERAL("/"), namespace,
				      BYTES_LITERAL("/"), bytes_of_string(automatic)};
	struct bytes folder;

	if (!slice_join(contents->arena, parts, 5, &folder) ||
	    (automatic[0] && !slice_join(contents->arena, parts, 6, &scan.automatic)))
		return fault(ERR_NOMEM, "a key prefix");
	return count_folder(engine, folder, &scan);
}

enum err contents_count(struct engine *engine, struct bytes key,
			struct container_contents *contents)
{
	struct rules_key parts = scope_key(engine->stamper->scope, key);
	struct bytes from = rules_registry(engine->config.ledger.rules);
	bool found = true;
	enum err e = ERR_OK;

	if (!slice_is(parts.resource, "namespaces"))
		return count_instances(engine, parts.name, contents);
	while (!e && found && !(contents->stops_at_first && contents->count)) {
		struct rules_subject subject;

		e = gate_next_resource(engine, &from, contents->arena, &subject, &found);
		if (!e && found && subject.rule->group != GROUP_EVENTS &&
		    !slice_is(subject.key.resource, "events") &&
		    !slice_is(subject.key.resource, "leases"))
			e = count_resource(engine, subject.key.resource, parts.name, contents);
	}
	return e;
}
