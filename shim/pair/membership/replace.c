/* SPDX-License-Identifier: Apache-2.0 */
/* replace.c - the other box is gone for good: the one that is left invites a new one.  The old
 * one's key is worth nothing from then on, and the witness has heard of this box's turn, so the old
 * one gets no yes either. */
#include "shim/pair/replace.h"

#include "shim/base/list.h"
#include "shim/pair/membership.h"
#include "shim/pair/pair_internal.h"
#include "shim/pair/reach.h"

#include <string.h>

#define CANNOT "cannot replace the other member: "
#define ANSWER_MS 500 /* until the token has come to whoever asked */

static void on_told(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, replacing);

	pair_begin_anew(pair, "a new member was invited, and the old member's key is revoked");
}

static const char *find_obstacle(struct pair *pair, bool has_address)
{
	if (pair->rules.role == PAIR_WAITS && !pair->rules.linked)
		return CANNOT
			"this member is not the leader. If the other member is lost, run `kedge"
			" pair promote`, then repeat this command";
	if (pair->rules.role != PAIR_ALONE || pair->rules.linked)
		return CANNOT
			"it is still connected, or this member is not the leader. Stop the old"
			" member, then run this command at the remaining one";
	if (!has_address)
		return CANNOT
			"this member has no address that a new member could connect to. Repeat"
			" the command with --address IP:PORT, an address of this machine";
	if (pair->replacing.loop)
		return CANNOT "a new member was invited a moment ago. Use that token";
	if (!pair->caller || pair->witness_turn >= pair->rules.facts.turn)
		return NULL;
	pair_witness_teach(pair);
	return CANNOT
		"the witness has not recorded this member as the leader yet, and could still"
		" vote for the old member. Try again in a few seconds. If the witness is lost"
		" too, stop this server and run `kedge pair leave` and `kedge pair create`; the"
		" data is kept";
}

/* An address that cannot be opened would prevent the restart that follows. */
static bool can_listen(struct pair *pair, const struct addresses *addresses, char *problem)
{
	const char *list[LINE_ADDRESSES_MAX + 1];
	char ignored[LINE_PROBLEM_BYTES];
	bool ok;

	addresses_list(addresses->list, list);
	ok = !reach_set_listen(pair->line, list, problem);
	addresses_list(pair->state.box.listen, list);
	if (!ok)
		reach_set_listen(pair->line, list, ignored);
	return ok;
}

const char *replace_check(struct pair *pair, const struct addresses *addresses)
{
	return find_obstacle(pair,
			     (addresses && addresses->list[0][0]) || pair->state.box.listen[0][0]);
}

const char *replace_member(struct pair *pair, const struct addresses *addresses,
			   struct buffer *token)
{
	static char problem[PAIR_PROBLEM_BYTES];
	struct pair_box box = pair->state.box;
	bool moves = addresses && addresses->list[0][0];
	const char *obstacle = replace_check(pair, addresses);

	if (obstacle)
		return obstacle;
	if (moves && !can_listen(pair, addresses, problem))
		return problem;
	if (moves)
		memcpy(box.listen, addresses->list, sizeof(box.listen));
	box.is_change_pending = false; /* only the old member knew the outcome */
	if (pair_invite(&box, token, problem))
		return problem;
	pair->state.box = box;
	if (pair_state_write(&pair->state, problem)) {
		pair->hooks.on_fault(pair->hooks.context, ERR_STORAGE);
		return problem;
	}
	pair->replacing.fn = on_told;
	loop_timer_start(pair->loop, &pair->replacing, ANSWER_MS, 0);
	return NULL;
}

const char *pair_replace(struct pair *pair, struct buffer *token)
{
	return replace_member(pair, NULL, token);
}
