/* SPDX-License-Identifier: Apache-2.0 */
/* volume_pressure.c - chooses the kept volumes that are freed early, because they would otherwise
 * cause an outage.  It frees one at a time, the oldest first, and waits for the effect. */
#include "shim/base/aside.h"
#include "shim/base/disk_space.h"
#include "shim/base/small_file.h"
#include "sync/core/message/delta.h"
#include "sync/fleet/edit/stored.h"
#include "sync/undo/keeper_internal.h"
#include "sync/undo/pod_claims.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define FREE_SHARE 5 /* A fifth of a disk stays free. */
#define PROBE_MS 1000
/* How long a claim may stay unbound, and the pause between two freed volumes.  By default, a
 * kubelet still reports DiskPressure for this long after the disk has space again. */
#define PATIENCE_MS (300 * MS_PER_SECOND)

static json_t *read_json(struct keeper_round *round, struct bytes key)
{
	struct apply_row row;
	struct arena scratch;
	json_t *json = NULL;

	arena_init(&scratch, KEY_ARENA_BYTES);
	if (!store_key_at_or_lost(round->reader, key, round->revision, &scratch, &row) && row.live)
		json = stored_json(row.kv.value);
	arena_fini(&scratch);
	return json;
}

/* --- where a volume is ------------------------------------------------------------------------ */

static const char *path_of(const json_t *volume)
{
	const char *path = object_json_text(volume, "spec.local.path");

	return path[0] ? path : object_json_text(volume, "spec.hostPath.path");
}

/* The Node to which the volume is tied, or NULL.  Drivers use labels of their own for its name. */
static const char *node_of(const json_t *volume)
{
	json_t *terms = object_json_at(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
	json_t *term = json_array_get(terms, 0);
	json_t *rule = json_array_get(json_object_get(term, "matchExpressions"), 0);
	json_t *values;

	rule = rule ? rule : json_array_get(json_object_get(term, "matchFields"), 0);
	values = json_object_get(rule, "values");
	return json_array_size(terms) == 1 && json_array_size(values) == 1 &&
			       object_json_is(rule, "operator", "In")
		       ? json_string_value(json_array_get(values, 0))
		       : NULL;
}

static json_t *read_node(struct keeper_round *round, struct bytes registry, const char *name)
{
	return read_json(round, workspace_format(&round->work, "%.*s/minions/%s",
						 BYTES_ARGS(registry), name));
}

static bool file_has(const char *path, const char *id)
{
	char text[64];
	ssize_t size = small_file_read(path, text, sizeof(text));

	return id[0] && size > 0 && slice_is(slice_trim(bytes_of(text, (size_t)size)), id);
}

static bool is_this_machine(const char *name, const json_t *node)
{
	char host[HOST_NAME_MAX + 1] = "";

	if (!gethostname(host, sizeof(host) - 1) && !strcasecmp(host, name))
		return true;
	/* Clones share the first ID, and containers the second. */
	return file_has("/etc/machine-id", object_json_text(node, "status.nodeInfo.machineID")) &&
	       file_has("/proc/sys/kernel/random/boot_id",
			object_json_text(node, "status.nodeInfo.bootID"));
}

struct disk_probe {
	struct aside *aside;
	bool hangs; /* The fields below then belong to its thread. */
	char path[PATH_MAX];
	bool is_surely_here, is_short;
};

/* The server may not enter a provisioner's directory, but can ask for that directory's disk. */
static void probe_disk(void *context)
{
	struct disk_probe *probe = context;
	struct disk_space disk;

	probe->is_short = false;
	while (access(probe->path, F_OK)) {
		char *slash = strrchr(probe->path, '/');

		if (errno != EACCES || !probe->is_surely_here || !slash || slash == probe->path)
			return;
		*slash = 0;
	}
	disk = disk_space_of(probe->path);
	probe->is_short = disk.free_bytes < disk.size_bytes / FREE_SHARE;
}

/* A volume may be on a mount that hangs, which must not stop the keeper. */
static bool is_disk_short(struct volume_pressure *pressure, const char *path, bool is_surely_here)
{
	struct disk_probe *probe = pressure->probe ? pressure->probe : calloc(1, sizeof(*probe));

	pressure->probe = probe;
	if (!probe || (!probe->aside && aside_new(probe_disk, probe, &probe->aside)) ||
	    (probe->hangs && !aside_is_done(probe->aside)))
		return false;
	TEXT_SET(probe->path, path);
	probe->is_surely_here = is_surely_here;
	probe->hangs = !aside_run(probe->aside, PROBE_MS);
	return !probe->hangs && probe->is_short;
}

void volume_pressure_fini(struct volume_pressure *pressure)
{
	json_decref(pressure->waiting);
	if (pressure->probe && (!pressure->probe->aside || aside_free(pressure->probe->aside)))
		free(pressure->probe);
}

static bool is_on_short_disk(struct keeper_round *round, const struct volume_view *view,
			     const json_t *volume)
{
	const char *name = node_of(volume);
	json_t *node;
	bool is_here, is_short;

	if (path_of(volume)[0] != '/')
		return false;
	node = name ? read_node(round, view->registry, name) : NULL;
	is_here = !name || is_this_machine(name, node);
	is_short = (is_here || !node) &&
		   is_disk_short(&round->keeper->pressure, path_of(volume), is_here);
	json_decref(node);
	return is_short;
}

/* --- what Kubernetes reports ------------------------------------------------------------------ */

static bool has_disk_pressure(const json_t *node)
{
	return object_json_is(object_json_condition(node, "DiskPressure"), "status", "True");
}

static void find_disk_pressure(struct keeper_round *round, struct bytes key, void *is_found)
{
	json_t *node = read_json(round, key);

	*(bool *)is_found |= has_disk_pressure(node);
	json_decref(node);
}

/* A directory that is tied to no Node may be on any. */
static bool is_under_pressure(struct keeper_round *round, const struct volume_view *view,
			      const json_t *volume)
{
	const char *name = node_of(volume);
	struct bytes nodes =
		WORKSPACE_JOIN(&round->work, view->registry, BYTES_LITERAL("/minions/"));
	bool is_found = false;

	if (name)
		find_disk_pressure(round,
				   WORKSPACE_JOIN(&round->work, nodes, bytes_of_string(name)),
				   &is_found);
	else if (path_of(volume)[0])
		keeper_scan(round, nodes, find_disk_pressure, &is_found);
	return is_found;
}

struct claim_search {
	struct bytes registry;
	const char *name; /* of the claim whose Pods are searched */
	bool is_needed;
	json_t *waiting; /* replaces that of struct volume_pressure */
	json_t *starved; /* the classes of the claims that have waited too long, as member names */
};

/* Freeing a volume does not help a Pod that the scheduler rejects for another reason. */
static void find_need(struct keeper_round *round, struct bytes key, void *context)
{
	struct claim_search *search = context;
	json_t *pod = read_json(round, key);
	const char *why = object_json_text(object_json_condition(pod, "PodScheduled"), "message");

	search->is_needed |= pod_uses_claim(pod, search->name) &&
			     (!why[0] || strcasestr(why, "volume") || strstr(why, "storage"));
	json_decref(pod);
}

static void check_claim(struct keeper_round *round, struct bytes key, void *context)
{
	struct claim_search *search = context;
	json_t *claim = read_json(round, key), *since;
	const char *uid = object_json_text(claim, "metadata.uid");

	search->name = object_json_text(claim, "metadata.name");
	search->is_needed = false;
	if (claim && !object_json_text(claim, "spec.volumeName")[0] &&
	    !object_json_at(claim, "metadata.deletionTimestamp"))
		keeper_scan(round,
			    workspace_format(&round->work, "%.*s/pods/%s/",
					     BYTES_ARGS(search->registry),
					     object_json_text(claim, "metadata.namespace")),
			    find_need, search);
	since = json_object_get(round->keeper->pressure.waiting, uid);
	if (search->is_needed)
		json_object_set_new(search->waiting, uid,
				    since ? json_incref(since) : json_integer(round->now_ms));
	if (search->is_needed && since && round->now_ms - json_integer_value(since) >= PATIENCE_MS)
		json_object_set_new(search->starved,
				    object_json_text(claim, "spec.storageClassName"), json_true());
	json_decref(claim);
}

/* --- the choice ------------------------------------------------------------------------------- */

static int by_registry_and_age(const void *a, const void *b)
{
	const struct volume_view *x = a, *y = b;
	int order = bytes_compare(x->registry, y->registry);

	return order ? order
		     : (x->record.began > y->record.began) - (x->record.began < y->record.began);
}

static bool can_be_freed(const struct volume_view *view)
{
	return volume_is_kept(&view->volume) && view->record.began && !view->record.marks;
}

static uint64_t choose_for_own_disk(struct keeper_round *round)
{
	struct volume_pressure *pressure = &round->keeper->pressure;
	uint64_t chosen = 0;
	size_t freed = 0;

	for (size_t i = 0; i < round->count; i++) {
		const struct volume_view *view = &round->views[i];
		bool is_freed = volume_is_freed(&view->volume);
		json_t *volume = is_freed || (!chosen && can_be_freed(view))
					 ? stored_json(view->value)
					 : NULL;

		if (volume && is_on_short_disk(round, view, volume)) {
			freed += is_freed;
			chosen = is_freed ? chosen : value_digest(view->key);
		}
		json_decref(volume);
	}
	if (freed != pressure->freed_here)
		pressure->freed_here_ms = round->now_ms;
	pressure->freed_here = freed;
	return !freed || round->now_ms - pressure->freed_here_ms >= PATIENCE_MS ? chosen : 0;
}

static const char *find_report(struct keeper_round *round, const struct volume_view *view,
			       struct claim_search *search)
{
	json_t *volume = stored_json(view->value);
	const char *why = NULL;

	if (!search->registry.data || !bytes_equal(search->registry, view->registry)) {
		search->registry = view->registry;
		json_object_clear(search->starved);
		keeper_scan(round,
			    WORKSPACE_JOIN(&round->work, view->registry,
					   BYTES_LITERAL("/persistentvolumeclaims/")),
			    check_claim, search);
	}
	if (json_object_get(search->starved, object_json_text(volume, "spec.storageClassName")))
		why = "a claim of its class that a Pod needs has been unbound for five minutes";
	else if (is_under_pressure(round, view, volume))
		why = "its Node reports disk pressure";
	json_decref(volume);
	return why;
}

void volume_pressure_judge(struct keeper_round *round, bool leads)
{
	struct volume_pressure *pressure = &round->keeper->pressure;
	struct claim_search search = {.waiting = json_object(), .starved = json_object()};
	uint64_t own, peer;

	if (round->count)
		qsort(round->views, round->count, sizeof(*round->views), by_registry_and_age);
	own = choose_for_own_disk(round);
	peer = atomic_load(&round->keeper->peer_wish);
	atomic_store(&round->keeper->wish, own);
	for (size_t i = 0; leads && i < round->count; i++) {
		struct volume_view *view = &round->views[i];
		uint64_t digest = value_digest(view->key);
		const char *why = can_be_freed(view) ? find_report(round, view, &search) : NULL;

		if (can_be_freed(view) && (digest == own || digest == peer))
			view->why_freed = "less than 20% of its disk is free";
		else if (round->now_ms >= pressure->quiet_until_ms)
			view->why_freed = why;
		if (view->why_freed)
			pressure->quiet_until_ms = round->now_ms + PATIENCE_MS;
	}
	json_decref(pressure->waiting);
	pressure->waiting = search.waiting;
	json_decref(search.starved);
}
