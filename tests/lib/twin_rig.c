/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/twin_rig.h"

#include "shim/pair/replication/snapshot_install.h"
#include "shim/store/writer_pulse.h"
#include "tests/lib/shadow.h"

#include <stdio.h>
#include <stdlib.h>

static void must(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "twins: %s\n", what);
	abort();
}

/* --- callbacks of replication ----------------------------------------------------------------- */

static void on_quiesced(void *context, int64_t head)
{
	struct twin *twin = context;

	atomic_store(&twin->rest_head, head);
	atomic_fetch_add(&twin->rests, 1);
	if (!atomic_load(&twin->leads) && transport_session(twin->member.transport))
		replication_set_role(twin->stream, PAIR_CATCHING_UP, atomic_load(&twin->epoch));
}

static void on_caught_up(void *context)
{
	atomic_fetch_add(&((struct twin *)context)->in_steps, 1);
}

static void on_copied(void *context)
{
	atomic_fetch_add(&((struct twin *)context)->copies, 1);
}

static void on_doubt(void *context, enum err e)
{
	(void)e;
	atomic_fetch_add(&((struct twin *)context)->doubts, 1);
}

/* --- callbacks of the transport --------------------------------------------------------------- */

static void on_connected(void *context, uint64_t session)
{
	struct twin *twin = context;

	(void)session;
	if (!atomic_load(&twin->is_up))
		return;
	if (atomic_load(&twin->leads)) {
		replication_session_ended(twin->stream);
		return;
	}
	replication_set_role(twin->stream, PAIR_WAITING, atomic_load(&twin->epoch));
}

static void on_disconnected(void *context)
{
	struct twin *twin = context;

	if (!atomic_load(&twin->is_up))
		return;
	if (atomic_load(&twin->leads))
		replication_session_ended(twin->stream);
	else
		replication_set_role(twin->stream, PAIR_WAITING, atomic_load(&twin->epoch));
}

/* The transport still sends heartbeats after a stopping member has freed its stream. */
static int64_t stalled_ms(void *context)
{
	const struct twin *twin = context;

	if (!atomic_load(&twin->is_up))
		return 0;
	pulse_sample_cpu(store_writer_pulse(twin->rig.store));
	return pulse_stalled_ms(store_writer_pulse(twin->rig.store));
}

static void on_made(void *context)
{
	struct twin *twin = context;

	must(!replication_open(twin->stream, twin->rig.store, twin->member.transport,
			       twin->member.loop),
	     "no stream");
	replication_set_foreign_from(twin->stream, twin->foreign_from);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

struct intent {
	struct twin *twin;
	enum pair_role role;
	uint64_t epoch;
};

static void set_role(void *context)
{
	const struct intent *intent = context;

	atomic_store(&intent->twin->leads, intent->role == PAIR_DEGRADED ||
						   intent->role == PAIR_LEADER ||
						   intent->role == PAIR_HANDING_OVER);
	atomic_store(&intent->twin->epoch, intent->epoch);
	replication_set_role(intent->twin->stream, intent->role, intent->epoch);
}

void twin_set_role(struct twin *twin, enum pair_role role, uint64_t epoch)
{
	struct intent intent = {twin, role, epoch};

	member_call(&twin->member, set_role, &intent);
}

void twin_start(struct twin *twin)
{
	const struct replication_config config = {
		twin->which, twin->rig.dir, on_quiesced, on_caught_up, on_copied, on_doubt, twin};
	struct twins *twins = twin->twins;
	char problem[STORE_PROBLEM_BYTES] = "";

	must(!snapshot_install(twin->rig.dir, false, problem), problem);
	must(!replication_new(&config, &twin->stream), "no stream");
	twin->rig.config.consent = replication_consent(twin->stream);
	must(!store_open(&twin->rig.config, &twin->rig.store, problem), problem);
	must(!store_reader_new(twin->rig.store, &twin->rig.reader), "no reader");
	twin->member.receivers[TRANSPORT_STREAM] = replication_receiver(twin->stream);
	twin->member.on_made = on_made;
	twin->member.on_connected = on_connected;
	twin->member.on_disconnected = on_disconnected;
	twin->member.stalled_ms = stalled_ms;
	twin->member.context = twin;
	atomic_store(&twin->is_up, true);
	member_start(&twin->member, &twins->keys, twin->which, twin->which ? twins->port : 0,
		     &twins->calls, !twin->which);
	must(twin->member.transport, twin->member.problem);
	must(!store_start(twin->rig.store), "no writer");
	if (atomic_load(&twin->leads))
		twin_set_role(twin, PAIR_DEGRADED, atomic_load(&twin->epoch));
}

static void free_stream(void *context)
{
	struct twin *twin = context;

	atomic_store(&twin->is_up, false);
	replication_free(twin->stream);
}

void twin_stop(struct twin *twin)
{
	if (!twin->rig.store)
		return;
	store_stop(twin->rig.store);
	member_call(&twin->member, free_stream, twin);
	member_stop(&twin->member);
	store_reader_free(twin->rig.reader);
	store_close(twin->rig.store);
	twin->rig.store = NULL;
	twin->rig.reader = NULL;
}

struct counted {
	atomic_uint *counter;
	unsigned before;
};

static bool has_counted(void *context)
{
	const struct counted *counted = context;

	return atomic_load(counted->counter) > counted->before;
}

void twin_until_in_step(struct twin *leader, unsigned before)
{
	struct counted counted = {&leader->in_steps, before};

	rig_until(has_counted, &counted, "the boxes did not get in step");
}

/* A member that has received a full copy restarts, as its process would. */
static void begin(struct twins *twins)
{
	struct counted copied = {&twins->twin[1].copies, 0};

	rig_until(has_counted, &copied, "no copy came");
	twin_stop(&twins->twin[1]);
	twin_start(&twins->twin[1]);
	twin_until_in_step(&twins->twin[0], 0);
}

static void open_both(struct twins *twins, bool no_fsync)
{
	pair_keys_make(&twins->keys);
	for (int which = 0; which < 2; which++) {
		struct twin *twin = &twins->twin[which];

		twin->twins = twins;
		twin->which = which;
		rig_open(&twin->rig);
		rig_down(&twin->rig);
		twin->rig.config.no_fsync = no_fsync;
		atomic_store(&twin->leads, !which);
		atomic_store(&twin->epoch, 1);
		twin_start(twin);
	}
	begin(twins);
}

void twins_open(struct twins *twins, bool no_fsync)
{
	*twins = (struct twins){.port = cable_free_port()};
	cable_open(&twins->cable, twins->port);
	twins->calls = twins->cable.port;
	open_both(twins, no_fsync);
}

void twins_open_directly(struct twins *twins)
{
	*twins = (struct twins){.port = cable_free_port()};
	twins->calls = twins->port;
	open_both(twins, false);
}

void twins_close(struct twins *twins)
{
	for (int which = 0; which < 2; which++) {
		twin_stop(&twins->twin[which]);
		rig_close(&twins->twin[which].rig);
	}
	if (twins->calls != twins->port)
		cable_close(&twins->cable);
	pair_keys_free(&twins->keys);
}

/* The follower publishes each group shortly after the leader. */
static bool show_the_same(void *context)
{
	struct twins *twins = context;
	const struct store *a = twins->twin[0].rig.store, *b = twins->twin[1].rig.store;
	struct store_stats a_stats, b_stats;

	store_stats(a, &a_stats);
	store_stats(b, &b_stats);
	return store_head(a) == store_head(b) && store_compacted(a) == store_compacted(b) &&
	       store_alarms(a) == store_alarms(b) && a_stats.lease_count == b_stats.lease_count;
}

void twins_compare(struct twins *twins)
{
	rig_until(show_the_same, twins, "the boxes show different heads");
	stores_compare(twins->twin[0].rig.store, twins->twin[0].rig.reader,
		       twins->twin[1].rig.store, twins->twin[1].rig.reader);
}
