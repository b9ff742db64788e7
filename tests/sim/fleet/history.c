/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/history.h"

#include "sync/fleet/records/revision.h"
#include "tests/sim/fleet/operator.h"

#include <stdlib.h>

#define REVISIONS_MAX 256

struct known_revision empty_revision;
struct site_history histories[SITES_MAX];
bool was_released_by[OBJECTS][PLACEMENTS];
bool was_ever_approved[OBJECTS];

static struct known_revision revisions[REVISIONS_MAX];
static size_t revision_count;

struct known_revision *revision_named(const char *name)
{
	if (!name[strspn(name, "0")])
		return &empty_revision;
	for (size_t i = 0; i < revision_count; i++)
		if (!strcmp(revisions[i].name, name))
			return &revisions[i];
	world_fail("F4", "revision %s was never stored", name);
}

void learn_revision(struct bytes encoded)
{
	struct fleet_revision *stored = revision_decode(encoded);
	struct known_revision *known = &revisions[revision_count++];

	if (!stored || revision_count == REVISIONS_MAX)
		world_fail("host", "a revision is not readable, or there are too many");
	TEXT_SET(known->name, stored->name);
	for (size_t i = 0; i < stored->count; i++) {
		int index = object_index(stored->objects[i].key);
		enum sim_job_kind job = job_kind_of(stored->objects[i].key);

		if (job < JOBS) {
			known->jobs[job] = job_decode(stored_json_parse(stored->objects[i].value));
			continue;
		}
		if (index < 0)
			world_fail("F1", "a revision contains %.*s",
				   BYTES_ARGS(stored->objects[i].key));
		known->objects[index] = object_decode(index, stored->objects[i].value);
	}
	free(stored);
}

int owner_of(int index, const struct sim_object *object)
{
	if (!object->exists || object->is_terminating)
		return -1;
	return object->is_moved ? !catalog[index].placement : catalog[index].placement;
}

bool is_live(int placement, const struct known_revision *revision)
{
	for (int i = 0; i < OBJECTS; i++) {
		const struct sim_object live = fleet_object(i), *object = &revision->objects[i];

		if (object->exists != (owner_of(i, &live) == placement) ||
		    (object->exists && (!object_has_same_fields(object, &live) ||
					strcmp(object->uid, live.uid) != 0)))
			return false;
	}
	for (enum sim_job_kind job = 0; job < JOBS && world.has_helm && !placement; job++)
		if (revision->jobs[job].version != fleet_job(job).version)
			return false;
	return true;
}

bool is_in_current(int placement, int index)
{
	return world.model.placements[placement].exists &&
	       revision_named(hub_rollout(placement).current)->objects[index].exists;
}

bool is_contested(int index)
{
	return was_released_by[index][0] && was_released_by[index][1];
}

bool was_released(int index, const struct sim_object *twin)
{
	for (size_t i = 0; i < revision_count; i++)
		if (revisions[i].objects[index].exists &&
		    object_has_same_fields(twin, &revisions[i].objects[index]))
			return true;
	return false;
}

bool has_same_content(const struct known_revision *a, const struct known_revision *b)
{
	for (int i = 0; i < OBJECTS; i++)
		if (!object_has_same_fields(&a->objects[i], &b->objects[i]) ||
		    a->objects[i].selector != b->objects[i].selector)
			return false;
	return true;
}

bool starts_job(const struct known_revision *from, const struct known_revision *to)
{
	for (int i = 0; i < JOBS; i++)
		if (to->jobs[i].version && to->jobs[i].version != from->jobs[i].version)
			return true;
	return false;
}

int chart_version(const struct known_revision *revision)
{
	return revision->objects[SETTINGS].fields[0];
}

int release_number(int placement, int64_t sequence)
{
	int number = world.model.release[placement];

	while (number && world.model.releases[placement][number].sequence != sequence)
		number--;
	return number;
}

bool is_lost(int placement, const struct receipt *receipt)
{
	const int64_t sequences[] = {receipt->sequence, receipt->hook_sequence,
				     receipt->notes.finishing, receipt->recovering};

	/* The sequence 1 stands for the time before the first release. */
	for (size_t i = 0; i < sizeof(sequences) / sizeof(*sequences); i++)
		if (sequences[i] > 1 && !release_number(placement, sequences[i]))
			return true;
	return false;
}

bool awaits_deletion(const struct receipt *receipt, int placement, int index)
{
	for (int i = 1; receipt->recovering && i <= world.model.release[placement]; i++) {
		const struct release *release = &world.model.releases[placement][i];

		if (release->sequence == receipt->recovering)
			return !revision_named(release->name)->objects[index].exists;
	}
	return false;
}
