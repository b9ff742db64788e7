/* SPDX-License-Identifier: Apache-2.0 */
/* The messages between the members of a pair: groups, peer states with their lineages, and the
 * election that acts on those states.  The first byte selects one of the three.
 *
 * What must hold: a message that is accepted can be read completely, and is unchanged after it has
 * been encoded and decoded again.  Both members get the same result when they compare lineages.  No
 * stored facts and no sequence of peer states make the election fail an assertion or run
 * forever. */
#include "tests/fuzz/fuzz.h"

#include "shim/pair/election/peer_state.h"
#include "shim/pair/replication/group_codec.h"

#include <string.h>

#define MESSAGE_BYTES 65536
#define STEPS_MAX 100 /* after one event */

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	return 0;
}

/* --- groups ----------------------------------------------------------------------------------- */

static bool add(struct group_in *in, struct bytes bytes)
{
	struct buffer message = BUFFER_INIT(MESSAGE_BYTES);

	fuzz_must(buffer_append(&message, bytes));
	return group_in_add(in, &message);
}

static void compare_groups(const struct store_group *a, const struct store_group *b)
{
	fuzz_must(a->before == b->before && a->head == b->head && a->compacted == b->compacted);
	fuzz_must(a->alarms_raised == b->alarms_raised && a->alarms_cleared == b->alarms_cleared);
	fuzz_must(a->row_count == b->row_count && a->lease_count == b->lease_count &&
		  a->state_count == b->state_count);
	for (size_t i = 0; i < a->row_count; i++) {
		struct log_row x, y;

		a->row(a, i, &x);
		b->row(b, i, &y);
		fuzz_must(x.revision == y.revision && x.lease == y.lease &&
			  x.tombstone == y.tombstone);
		fuzz_must(bytes_equal(x.key, y.key) && bytes_equal(x.value, y.value) &&
			  bytes_equal(x.meta, y.meta));
	}
	for (size_t i = 0; i < a->lease_count; i++)
		fuzz_must(a->leases[i].id == b->leases[i].id &&
			  a->leases[i].ttl_seconds == b->leases[i].ttl_seconds);
	for (size_t i = 0; i < a->state_count; i++)
		fuzz_must(bytes_equal(a->states[i].name, b->states[i].name) &&
			  bytes_equal(a->states[i].value, b->states[i].value));
}

/* A group that arrives in two messages, as it does while the leader still runs its ops. */
static void fuzz_group(struct fuzz_input *input)
{
	struct buffer encoded = BUFFER_INIT(MESSAGE_BYTES);
	struct group_in first, rest, again;

	group_in_init(&first);
	group_in_init(&rest);
	group_in_init(&again);
	if (add(&first, fuzz_bytes(input, 255)) && add(&rest, fuzz_rest(input)) &&
	    group_in_join(&first, &rest)) {
		fuzz_must(group_encode(&encoded, &first.group, 0));
		fuzz_must(group_in_add(&again, &encoded));
		compare_groups(&first.group, &again.group);
	}
	group_in_free(&first);
	group_in_free(&rest);
	group_in_free(&again);
}

/* --- peer states ------------------------------------------------------------------------------ */

static void compare_lineages(const struct lineage *a, const struct lineage *b)
{
	struct lineage_comparison at_a = lineage_compare(a, b), at_b = lineage_compare(b, a);

	fuzz_must(at_a.own == at_b.other && at_a.other == at_b.own);
	fuzz_must(at_a.own_needs_file == at_b.other_needs_file &&
		  at_a.own_claims == at_b.other_claims);
}

static void fuzz_states(struct fuzz_input *input)
{
	struct buffer encoded = BUFFER_INIT(MESSAGE_BYTES);
	struct peer_state_message first, second, again;

	if (peer_state_decode(fuzz_bytes(input, 255), &first))
		return;
	fuzz_must(!peer_state_encode(&first, &encoded));
	fuzz_must(!peer_state_decode(buffer_bytes(&encoded), &again));
	buffer_fini(&encoded);
	fuzz_must(first.peer_state.role <= PAIR_CATCHING_UP &&
		  first.peer_state.role == again.peer_state.role);
	fuzz_must(first.peer_state.epoch == again.peer_state.epoch &&
		  first.peer_state.in_sync == again.peer_state.in_sync);
	fuzz_must(first.lineage.head == again.lineage.head &&
		  first.lineage.terms.count == again.lineage.terms.count);
	compare_lineages(&first.lineage, &again.lineage);
	if (!peer_state_decode(fuzz_rest(input), &second))
		compare_lineages(&first.lineage, &second.lineage);
}

/* --- the election ----------------------------------------------------------------------------- */

/* Small numbers, so that they often match, and the largest ones. */
static uint64_t some_epoch(struct fuzz_input *input)
{
	return (uint64_t)fuzz_below(input, 8) - 2;
}

static struct election_facts some_facts(struct fuzz_input *input)
{
	unsigned bits = (unsigned)fuzz_number(input, 2);

	return (struct election_facts){
		.epoch = some_epoch(input),
		.in_sync = bits & 1,
		.degraded = bits & 2,
		.unfenced = bits & 4,
		.diverged = bits & 8,
		.refused = bits & 16,
		.behind = bits & 32,
		.stale = bits & 64,
		.chosen = bits & 128,
		.peer_restored = bits & 256,
		.fork = bits & 512,
		.foreign_from = bits & 1024,
	};
}

static void receive_state(struct election *election, struct fuzz_input *input)
{
	unsigned bits = (unsigned)fuzz_number(input, 3);
	struct peer_state_message sent = {.serial = bits & 1}, received;
	struct buffer encoded = BUFFER_INIT(MESSAGE_BYTES);
	struct peer_state *state = &sent.peer_state;

	*state = (struct peer_state){
		.number = election->other.number + 1,
		.heard = bits & 2 ? 0 : election->number,
		.in_sync = bits & 4,
		.degraded = bits & 8,
		.unfenced = bits & 16,
		.wants_lead = bits & 32,
		.merges = bits & 64,
		.behind = bits & 128,
		.stale = bits & 256,
		.peer_restored = bits & 512,
	};
	state->epoch = some_epoch(input);
	state->role = (enum pair_role)fuzz_below(input, PAIR_CATCHING_UP + 1);
	state->head = (int64_t)fuzz_number(input, bits & 1024 ? 8 : 1);
	fuzz_must(!peer_state_encode(&sent, &encoded));
	if (!peer_state_decode(buffer_bytes(&encoded), &received))
		election_received(election, &received.peer_state);
	buffer_fini(&encoded);
	if (!election->connected)
		return;
	election_compared(election, &(struct lineage_comparison){
					    .is_known = bits & 1,
					    .own = bits >> 11 & 3,
					    .other = bits >> 13 & 3,
					    .own_claims = bits >> 15 & 1,
					    .other_claims = bits >> 16 & 1,
					    .other_needs_file = bits >> 17 & 1,
					    .other_is_chosen = bits >> 18 & 1,
				    });
}

static void report_event(struct election *election, struct fuzz_input *input)
{
	unsigned event = fuzz_below(input, 12);

	if (event == 0)
		election_connected(election, election->number + 1000);
	else if (event == 1)
		election_disconnected(election);
	else if (event == 2)
		election_quiesced(election, fuzz_byte(input));
	else if (event == 3)
		election_peer_caught_up(election, true);
	else if (event == 4)
		election_vote_result(election, (enum vote_result)fuzz_below(input, 3),
				     election->facts.epoch + 1);
	else if (event == 5)
		election_witness_knows(election, some_epoch(input));
	else if (event == 6)
		election_timer_fired(election);
	else if (event == 7)
		election_set_intent(election, (enum pair_intent)fuzz_below(input, 4));
	else if (event == 8)
		election_surplus_secured(election);
	else
		receive_state(election, input);
}

static void fuzz_election(struct fuzz_input *input)
{
	const struct election_facts facts = some_facts(input);
	unsigned bits = fuzz_byte(input);
	struct election_action action;
	struct election election;

	election_init(&election, bits & 1, &facts, 1);
	if (bits & 2)
		election_set_available(&election, true);
	if (bits & 4)
		election_listen_first(&election);
	while (fuzz_more(input)) {
		report_event(&election, input);
		for (int steps = 0; election_step(&election, &action); steps++)
			fuzz_must(steps < STEPS_MAX);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const parts[])(struct fuzz_input *) = {fuzz_group, fuzz_states,
							     fuzz_election};
	struct fuzz_input input = fuzz_input_of(data, size);
	unsigned part = fuzz_below(&input, 3);

	parts[part](&input);
	return 0;
}
