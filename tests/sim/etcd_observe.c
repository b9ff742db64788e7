/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_observe.c - rows that the etcd has and no hub told of, because it ended before it heard.
 * They are the site's before the next hub reads them, whose store has no log of them. */
#include "tests/sim/clients.h"
#include "tests/sim/edits.h"
#include "tests/sim/etcd.h"
#include "tests/sim/kept.h"
#include "tests/sim/removal.h"

#include <assert.h>
#include <stdlib.h>

static struct bytes copy_of(struct bytes bytes)
{
	uint8_t *copy = malloc(bytes.size + 1);

	assert(copy);
	if (bytes.size)
		memcpy(copy, bytes.data, bytes.size);
	return bytes_of(copy, bytes.size);
}

static void note_write(struct sim_site *site, unsigned key, const struct log_row *row,
		       const struct reading *reading)
{
	const struct held_key *held = &site->now.held[key];
	struct oracle *oracle = &site->world->oracle;
	const struct written written = {held->value, held->live, row->value, row->tombstone,
					oracle->count};
	const struct sim_write write = {
		.key = key,
		.site = site->number,
		.actor = reading->writer,
		.revision = row->revision,
		.deleted = row->tombstone,
		.provisional = site->may_reuse,
		.context = known_in(site->world, &site->now.known, site->world->keys[key].is_event),
	};
	const char *wrong = check_write(&written, &held->facts, &reading->facts);

	if (wrong)
		world_fail(site->world, "I3", "%s: write %lld of %s: %s", site_name(site),
			   (long long)row->revision, site->world->keys[key].text, wrong);
	kept_note_write(site, key, row);
	edits_note_write(site, key, row, &reading->facts);
	oracle_add(oracle, &write, &held->facts, &reading->facts);
	world_count(site->world, SEEN_WRITES);
}

static void hold(struct held_key *held, const struct log_row *row, const struct reading *reading)
{
	held->seen = held->due = true;
	held->meta_bytes = row->meta.size;
	held->state_bytes = reading->state_bytes;
	held->view.is_known = false;
	if (!row->invisible) {
		free((void *)held->value.data);
		held->value = copy_of(row->value);
		held->live = !row->tombstone;
		held->mod_revision = row->revision;
	}
	facts_fini(&held->facts);
	held->facts = reading->facts;
}

static void observe(struct sim_site *site, const struct log_row *row)
{
	unsigned key = site_key_of(site, row->key);
	struct held_key *held = &site->now.held[key];
	const struct bytes *shown = row->invisible   ? held->live ? &held->value : NULL
				    : row->tombstone ? NULL
						     : &row->value;
	struct reading reading = {0};

	if (!row->invisible)
		site_add_event(site, row->revision, row->key, row->tombstone, row->value);
	site->now.head = row->revision;
	if (!site->world->keys[key].travels) { /* A twin records such writes too. */
		hold(held, row, &reading);
		return;
	}
	read_state(site, key, row, shown, !row->merged, &reading);
	removal_note_row(site, key, row, &reading);
	if (row->merged)
		oracle_adopt(&site->world->oracle, site->number, &held->facts, &reading.facts);
	else
		note_write(site, key, row, &reading);
	hold(held, row, &reading);
}

void etcd_observe(struct sim_site *site)
{
	const struct sim_etcd *etcd = site->etcd;
	int64_t head = site->now.head;

	for (size_t i = 0; i < etcd->applied_count; i++)
		if (etcd->applied[i].row.revision > head) {
			observe(site, &etcd->applied[i].row);
			site->crashed = true; /* it may know more than was seen */
		}
	site->seen_events = site->now.event_count;
}

/* An apiserver never asked the hub for what it names, but somebody did. */
void etcd_note_asked(struct sim_site *site, const struct log_row *row)
{
	struct client_op *asked = calloc(1, sizeof(*asked));

	assert(asked);
	arena_init(&asked->arena, 4 * MIB);
	asked->site = site->number;
	asked->keys[asked->key_count++] = site_key_of(site, row->key);
	if (!row->tombstone && !arena_copy(&asked->arena, row->value, &asked->values[0]))
		abort();
	asked->next = site->maybes;
	site->maybes = asked;
}
