/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/promotion/verdict.h"

#include <string.h>

#define AT_THE_SITE ". Run `kedge pair status` on that machine"
#define TURN_IT_OFF ". Repair the other machine or its network, or turn it off"

static const struct promotion_words {
	const char *name;
	const char *explanation;
} verdicts[PROMOTION_VERDICT_COUNT] = {
	[PROMOTION_GRANTED] = {"granted", "the member has accepted the request"},
	[PROMOTION_NOT_ALLOWED] = {"not-allowed",
				   "the member's configuration does not allow it. Set "
				   "`sync-hub-promotion` and `pair-virtual-ip` at the site"},
	[PROMOTION_NOT_WAITING] = {"not-waiting", "the member is not waiting for its peer"},
	[PROMOTION_DAMAGED] = {"damaged", "the member's database is corrupt" AT_THE_SITE},
	[PROMOTION_REPLACED] =
		{"replaced",
		 "the member was replaced, or its peer does not recognize it" AT_THE_SITE},
	[PROMOTION_EMPTY] = {"empty", "the member does not have the data of the pair" AT_THE_SITE},
	[PROMOTION_RESTORED] =
		{"restored",
		 "the member's database was restored, copied or rolled back" AT_THE_SITE},
	[PROMOTION_OUT_OF_SERVICE] =
		{"out-of-service",
		 "the member is stopping, or cannot write to its disk" AT_THE_SITE},
	[PROMOTION_PEER_ANSWERS] = {"peer-answers",
				    "the other machine answers, so it is not off" TURN_IT_OFF},
	[PROMOTION_VIRTUAL_IP_HELD] = {"virtual-ip-held",
				       "another machine holds the virtual IP" TURN_IT_OFF},
	[PROMOTION_CANNOT_CHECK] =
		{"cannot-check", "the member cannot probe its peer's address or the virtual IP. "
				 "Check the site's network, and that both members have an address"},
	[PROMOTION_STATE_CHANGED] = {"state-changed",
				     "the member has restarted or changed its state since the "
				     "request. If it still waits, repeat the command"},
	[PROMOTION_EXPIRED] = {"expired", "the request did not reach the member in time. If it "
					  "still waits, repeat the command"},
	[PROMOTION_PEER_REACHES_HUB] =
		{"peer-reaches-hub",
		 "the site is connected, or its other machine has recently reported to the hub. If "
		 "you have just turned that machine off, repeat the command in a few minutes"},
	[PROMOTION_OUTDATED_COPY] = {"outdated-copy",
				     "the hub has seen this member in a later epoch or another "
				     "pair, so the machine was restored or replaced" AT_THE_SITE},
};

bool promotion_is_id(const char *text)
{
	size_t size = strspn(text, "0123456789abcdef");

	return size == PROMOTION_ID_BYTES - 1 && !text[size];
}

const char *promotion_verdict_name(enum promotion_verdict verdict)
{
	return verdicts[verdict].name;
}

const char *promotion_verdict_explain(const char *name)
{
	for (size_t i = 0; i < PROMOTION_VERDICT_COUNT; i++)
		if (!strcmp(name, verdicts[i].name))
			return verdicts[i].explanation;
	return "the member gives a reason that this release does not know. Upgrade the hub";
}

bool promotion_is_awaited(const struct pair_status *status)
{
	return status->role == PAIR_WAITING && (!status->facts.degraded || status->is_suspended);
}

static enum promotion_verdict judge_member(const struct promotion_facts *facts)
{
	const struct pair_status *status = &facts->status;

	if (!facts->is_allowed)
		return PROMOTION_NOT_ALLOWED;
	if (!promotion_is_awaited(status))
		return PROMOTION_NOT_WAITING;
	if (facts->is_damaged || status->repair || status->is_suspended || status->is_replacing)
		return PROMOTION_DAMAGED;
	if (status->is_rejected || status->transport.is_unrecognized)
		return PROMOTION_REPLACED;
	if (facts->is_empty || !status->facts.epoch)
		return PROMOTION_EMPTY;
	if (status->facts.stale || status->facts.chosen || status->is_copied)
		return PROMOTION_RESTORED;
	if (facts->cannot_write || status->cannot_save || status->is_leaving)
		return PROMOTION_OUT_OF_SERVICE;
	return PROMOTION_GRANTED;
}

static bool has_failed(enum presence presence)
{
	return presence == PRESENCE_NO_ROUTE || presence == PRESENCE_UNKNOWN;
}

enum promotion_verdict promotion_judge(const struct promotion_facts *facts)
{
	const struct pair_presence *presence = &facts->presence;
	enum promotion_verdict verdict = judge_member(facts);

	if (verdict != PROMOTION_GRANTED)
		return verdict;
	if (presence->virtual_ip == PRESENCE_ANSWERS)
		return PROMOTION_VIRTUAL_IP_HELD;
	if (facts->status.is_connected || facts->status.transport.connections ||
	    presence->peer == PRESENCE_ANSWERS)
		return PROMOTION_PEER_ANSWERS;
	if (has_failed(presence->peer) || has_failed(presence->virtual_ip))
		return PROMOTION_CANNOT_CHECK;
	/* Both machines may hold the virtual IP, and only the peer's own address can show that. */
	if (presence->virtual_ip == PRESENCE_LOCAL && presence->peer == PRESENCE_NO_ADDRESS)
		return PROMOTION_CANNOT_CHECK;
	if (facts->has_state_changed)
		return PROMOTION_STATE_CHANGED;
	return facts->is_expired ? PROMOTION_EXPIRED : PROMOTION_GRANTED;
}
