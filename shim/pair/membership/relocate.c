/* SPDX-License-Identifier: Apache-2.0 */
/* relocate.c - `kedge pair set` while the members are not in sync: stores new addresses of this
 * member, its peer and the witness, and changes nothing else.
 *
 * The peer may still ask the witness at its former address.  The witness at the new address must
 * therefore be the same one: it has the key and the votes, and no original runs beside it. */
#include "shim/pair/membership/membership.h"
#include "shim/pair/membership/reconfigure_internal.h"

#include <string.h>

#define NEEDS_BOTH ". To use another witness, reconnect the members first, and repeat this command"

static bool is_standalone(const char *witness)
{
	return witness[0] && strcmp(witness, PAIR_HUB) != 0;
}

bool relocate_is_possible(const struct reconfigure *change)
{
	const struct proposal *own = &change->own;

	return !own->policy &&
	       (!own->changes_witness || (is_standalone(own->witness.address) &&
					  is_standalone(change->core->state.member.witness)));
}

static void store_addresses(struct reconfigure *change)
{
	struct member_record *member = &change->core->state.member;
	const struct addresses *peer = &change->request->peer_addresses;
	struct witness_setting witness = witness_setting_of(member);

	if (change->own.changes_witness) {
		memcpy(witness.address, change->own.witness.address, sizeof(witness.address));
		member->witness_moves++;
	}
	if (peer->list[0][0] && !change->core->election.connected)
		memcpy(member->others, peer->list, sizeof(member->others));
	if (!reconfigure_commit(change, &witness))
		return;
	reconfigure_connect(change);
	settings_send(change, 0, "");
	reconfigure_finish(change, NULL);
}

/* The probe records the key that the witness shows. */
static void poll_witness(struct reconfigure *change, const char *address, probe_done_fn *done)
{
	struct probe probe = {.id = change->own.id, .question.kind = WITNESS_POLL, .done = done};

	memcpy(probe.witness.address, address, sizeof(probe.witness.address));
	probe_start(change, &probe);
}

static bool has_the_key(const struct reconfigure *change, const struct probe *probe)
{
	return !memcmp(probe->witness.key, change->core->state.member.witness_key,
		       sizeof(probe->witness.key));
}

static const char *find_obstacle(const struct reconfigure *change, const struct probe *probe)
{
	if (change->core->is_fatal)
		return "this member is stopping";
	if (probe->error[0])
		return probe->error;
	if (!has_the_key(change, probe))
		return "the witness at that address has another key than the pair's "
		       "witness" NEEDS_BOTH;
	if (probe->reply.kind != REPLY_YES ||
	    probe->reply.epoch < change->core->state.member.history.witness_epoch)
		return "the witness at that address lacks the pair's latest vote" NEEDS_BOTH;
	if (change->witness_run && change->witness_run != probe->reply.run)
		return "the witness at that address is a copy, and the original still "
		       "answers" NEEDS_BOTH;
	return NULL;
}

static void on_new_polled(struct reconfigure *change, const struct probe *probe)
{
	const char *obstacle = find_obstacle(change, probe);

	if (probe->id != change->own.id)
		return;
	if (obstacle)
		reconfigure_give_up(change, "", obstacle);
	else
		store_addresses(change);
}

static void on_former_polled(struct reconfigure *change, const struct probe *probe)
{
	if (probe->id != change->own.id)
		return;
	change->witness_run = has_the_key(change, probe) ? probe->reply.run : 0;
	poll_witness(change, change->own.witness.address, on_new_polled);
}

void relocate_begin(struct reconfigure *change)
{
	if (change->own.changes_witness)
		poll_witness(change, change->core->state.member.witness, on_former_polled);
	else
		store_addresses(change);
}
