/* SPDX-License-Identifier: Apache-2.0 */
/* replace.c - the remaining member invites a new peer in place of one that is lost.  The old
 * member's key becomes invalid.  The old member also gets no vote, because the witness has recorded
 * this member's epoch. */
#include "shim/pair/membership/replace.h"

#include "shim/base/list.h"
#include "shim/pair/membership/membership.h"
#include "shim/pair/transport/dial.h"
#include "shim/store/replica.h"

#include <string.h>

#define CANNOT "cannot replace the other member: "
#define ANSWER_MS 500 /* for the token to reach the client before the restart */

static void on_token_sent(struct loop_timer *timer)
{
	struct reconfigure *change = container_of(timer, struct reconfigure, replacing);

	core_restart(change->core, "a new member was invited, and the old member's key is revoked");
}

static const char *find_obstacle(struct reconfigure *change, bool has_address)
{
	if (change->core->election.role == PAIR_WAITING && !change->core->election.connected)
		return CANNOT
			"this member is not the leader. If the other member is lost, run `kedge"
			" pair promote`, then repeat this command";
	if (change->core->election.role != PAIR_DEGRADED || change->core->election.connected)
		return CANNOT
			"it is still connected, or this member is not the leader. Stop the old"
			" member, then run this command at the remaining one";
	if (!store_is_in_place(change->core->store))
		return CANNOT "that restarts this server, whose database file is gone. First follow"
			      " the advice of `kedge status`";
	if (!has_address)
		return CANNOT
			"this member has no address that a new member could connect to. Repeat"
			" the command with --address IP:PORT, an address of this machine";
	if (change->has_invited)
		return CANNOT "a new member was invited a moment ago. Use that token";
	if (!change->witness->client ||
	    change->witness->epoch >= change->core->election.facts.epoch)
		return NULL;
	pair_witness_register(change->witness);
	return CANNOT "the witness has not recorded this member as the leader yet, and could still"
		      " vote for the old member. Try again in a few seconds. If the witness is lost"
		      " too, stop this server and run `kedge pair leave` and `kedge pair create "
		      "--address IP:PORT`; the"
		      " data is kept";
}

/* An address that cannot be opened would prevent the restart that follows. */
static bool can_listen(struct reconfigure *change, const struct addresses *addresses, char *problem)
{
	const char *list[TRANSPORT_ADDRESSES_MAX + 1];
	char ignored[TRANSPORT_PROBLEM_BYTES];
	bool ok;

	addresses_list(addresses->list, list);
	ok = !dial_set_listen(change->core->transport, list, problem);
	addresses_list(change->core->state.member.listen, list);
	if (!ok)
		dial_set_listen(change->core->transport, list, ignored);
	return ok;
}

const char *replace_check(struct reconfigure *change, const struct addresses *addresses)
{
	return find_obstacle(change, (addresses && addresses->list[0][0]) ||
					     change->core->state.member.listen[0][0]);
}

const char *replace_member(struct reconfigure *change, const struct addresses *addresses,
			   enum pair_policy policy, struct buffer *token)
{
	static char problem[PAIR_PROBLEM_BYTES];
	const struct pair_hooks *hooks = &change->core->hooks;
	struct member_record member = change->core->state.member;
	bool moves = addresses && addresses->list[0][0];
	const char *obstacle = replace_check(change, addresses);

	if (obstacle)
		return obstacle;
	if (moves && !can_listen(change, addresses, problem))
		return problem;
	if (moves)
		memcpy(member.listen, addresses->list, sizeof(member.listen));
	/* Only the old member knew the outcome. */
	member.is_change_pending = member.is_policy_pending = false;
	if (policy)
		member.is_available = policy == POLICY_AVAILABLE;
	if (pair_invite(&member, token, problem))
		return problem;
	if (hooks->before_replace && hooks->before_replace(hooks->context, problem))
		return problem;
	change->core->state.member = member;
	if (pair_state_write(&change->core->state, problem)) {
		hooks->on_fault(hooks->context, ERR_STORAGE);
		return problem;
	}
	change->has_invited = true;
	change->replacing.fn = on_token_sent;
	loop_timer_start(change->core->loop, &change->replacing, ANSWER_MS, 0);
	return NULL;
}
