/* SPDX-License-Identifier: Apache-2.0 */
/* pair_witness.c - requests to the witness, and what their replies mean for the election. */
#include "shim/pair/pair_witness.h"

#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/log.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define POLL_MS 10000 /* a vote that a clone has used blocks failover for at most this long */
#define POLL_HUB_MS 30000 /* a hub is the witness of many sites */
/* Each poll is a TLS handshake.  Polls only reveal problems early; no vote relies on them. */
#define METERED_SKIPS 59 /* one poll in 30 minutes */
#define METERED_FAILING_SKIPS_MAX 19
#define QUICK_POLLS 3
#define EARLY_POLLS 4
#define POLL_FIRST_MS 3000
#define CHANGE_PENDING \
	"this member cannot fail over: it lost contact with the other member during `kedge pair" \
	" set`, and does not know which settings are in effect. Start the other member. If that" \
	" member is off for good, run `kedge pair promote`"

/* Returns the stored nonce for a vote request in this epoch, or 0 if none can be stored. */
static uint64_t nonce_for(struct pair_witness *witness, uint64_t epoch)
{
	struct member_record *member = &witness->core->state.member;
	char problem[PAIR_PROBLEM_BYTES] = "";
	uint64_t nonce = 0;

	if (member->requested_epoch == epoch && member->nonce)
		return member->nonce;
	if (RAND_bytes((uint8_t *)&nonce, sizeof(nonce)) != 1)
		return 0;
	member->requested_epoch = epoch;
	member->nonce = nonce | 1;
	if (!pair_state_write(&witness->core->state, problem))
		return member->nonce;
	log_error("cannot request a vote: the state of the pair cannot be written",
		  LOG_STRING("error", problem));
	member->nonce = 0;
	return 0;
}

static void hurry(struct pair_witness *witness)
{
	witness->is_hurried = true;
	witness_client_hurry(witness->client);
}

static void send_request(struct pair_witness *witness, enum witness_request_kind kind, uint64_t run)
{
	struct witness_request request = {
		.kind = kind,
		.member = witness->core->state.member.index,
		.epoch = witness->core->election.facts.epoch,
		.run = run,
	};

	memcpy(request.pair, witness->core->state.member.pair, PAIR_ID_BYTES);
	memcpy(request.credential, witness->core->state.member.witness_credential,
	       PAIR_CREDENTIAL_BYTES);
	if (kind == WITNESS_VOTE) {
		request.nonce = nonce_for(witness, request.epoch);
		if (!request.nonce) {
			election_vote_result(&witness->core->election, VOTE_UNANSWERED,
					     request.epoch + 1);
			return;
		}
	}
	if (witness_client_ask(witness->client, &request)) {
		witness->is_voting = kind == WITNESS_VOTE;
		witness->is_busy = true;
		witness->is_hurried = false;
		return;
	}
	if (kind == WITNESS_VOTE && witness->is_voting)
		election_vote_is_overdue(&witness->core->election);
	else if (kind == WITNESS_VOTE)
		hurry(witness);
	/* Another request is in progress.  This one is sent when that has finished or timed out. */
	witness->wants_vote |= kind == WITNESS_VOTE;
	witness->wants_registration |= kind == WITNESS_REGISTER && run;
	witness->wants_poll |= kind != WITNESS_VOTE && !run;
}

static void publish_contact(struct pair_witness *witness, const struct witness_reply *reply,
			    const char *problem)
{
	bool awaits_registration = reply && reply->kind == REPLY_UNKNOWN && !reply->text[0];
	int64_t now_ms = clock_now_ns(&clock_system) / NS_PER_MS;

	if (awaits_registration)
		problem = "the pair is not registered at the witness yet";
	else if (reply && reply->text[0])
		problem = reply->text;
	pthread_mutex_lock(&witness->core->lock);
	if (reply)
		witness->core->status.witness_ms = now_ms;
	if (reply || !witness->core->status.unanswered_ms)
		witness->core->status.unanswered_ms = reply ? 0 : now_ms;
	witness->core->status.awaits_registration = awaits_registration;
	snprintf(witness->core->status.witness_problem,
		 sizeof(witness->core->status.witness_problem), "%s", problem);
	pthread_mutex_unlock(&witness->core->lock);
}

static enum vote_result vote_result_of(const struct witness_reply *reply)
{
	return reply && reply->kind == REPLY_YES  ? VOTE_GRANTED
	       : reply && reply->kind == REPLY_NO ? VOTE_DENIED
						  : VOTE_UNANSWERED;
}

/* Keeps the witness's run for the registration.  A witness that has restarted since this reply
 * refuses that run, because it may have voted in the meantime. */
static void handle_unknown_pair(struct pair_witness *witness, const struct witness_reply *reply)
{
	witness->run = reply->run;
	election_witness_is_new(&witness->core->election);
}

/* The witness's epoch never goes down, unless the witness was restored from a backup. */
static void note_epoch(struct pair_witness *witness, const struct witness_reply *reply)
{
	struct pair_history *history = &witness->core->state.member.history;
	bool went_back = reply->kind != REPLY_UNKNOWN && reply->epoch < history->witness_epoch;

	if (reply->kind == REPLY_REFUSED)
		return;
	history->witness_epoch = reply->kind == REPLY_UNKNOWN ? 0 : reply->epoch;
	election_witness_knows(&witness->core->election, history->witness_epoch);
	if (!went_back)
		return;
	log_error("pair: the witness reports an earlier epoch than before: it was restored from a"
		  " backup",
		  LOG_INT("turn", (int64_t)reply->epoch));
	core_raise_incident(witness->core, INCIDENT_WITNESS_RESTORED);
	witness->wants_poll = true;
}

static void plan_polls(struct pair_witness *witness, const struct witness_reply *reply)
{
	if (reply && reply->kind != REPLY_UNKNOWN && reply->kind != REPLY_REFUSED &&
	    !reply->text[0]) {
		witness->failures = witness->quick_polls = witness->early_polls = 0;
		witness->polls_to_skip = METERED_SKIPS;
		return;
	}
	/* The leader will register the pair soon.  A follower learns of that only by asking. */
	if (reply && reply->kind == REPLY_UNKNOWN && witness->early_polls < EARLY_POLLS) {
		witness->early_polls++;
		witness->polls_to_skip = 0;
		loop_timer_start(witness->core->loop, &witness->poll_timer, POLL_FIRST_MS,
				 witness->poll_timer.repeat_ms);
		return;
	}
	witness->polls_to_skip = witness->failures / 2;
	if (witness->polls_to_skip < METERED_FAILING_SKIPS_MAX)
		witness->failures++;
}

static void on_answer(void *context, const struct witness_request *request,
		      const struct witness_reply *reply, const char *problem)
{
	struct pair_witness *witness = context;
	bool is_unknown = reply && reply->kind == REPLY_UNKNOWN;

	/* A slow reply also answers the repeated request that has waited for it. */
	if (witness->is_voting && reply && request->epoch == witness->core->election.facts.epoch)
		witness->wants_vote = false;
	witness->is_busy = witness->is_voting = false;
	if (reply && !is_unknown && reply->epoch > witness->epoch)
		witness->epoch = reply->epoch;

	plan_polls(witness, reply);
	if (reply)
		note_epoch(witness, reply);
	if (reply || !witness->is_hurried)
		publish_contact(witness, reply, problem);
	if (request->kind == WITNESS_VOTE && witness->core->state.member.is_change_pending)
		election_vote_result(&witness->core->election, VOTE_UNANSWERED, request->epoch + 1);
	else if (request->kind == WITNESS_VOTE)
		election_vote_result(&witness->core->election, vote_result_of(reply),
				     request->epoch + 1);
	else if (request->kind == WITNESS_POLL)
		election_polled(&witness->core->election, reply && !is_unknown);
	if (is_unknown)
		handle_unknown_pair(witness, reply);
	/* A vote requested after the members have reconnected would block the next failover. */
	witness->wants_vote &=
		witness->core->election.role == PAIR_WAITING && !witness->core->election.connected;
	if (witness->wants_vote) {
		witness->wants_vote = false;
		pair_witness_request_vote(witness);
	} else if (witness->wants_registration) {
		witness->wants_registration = false;
		send_request(witness, WITNESS_REGISTER, witness->run);
	} else if (witness->wants_poll) {
		witness->wants_poll = false;
		pair_witness_poll(witness);
	}
	core_decide(witness->core);
}

void pair_witness_request_vote(struct pair_witness *witness)
{
	bool is_pending = witness->core->state.member.is_change_pending;

	if (is_pending)
		core_set_problem(witness->core, CHANGE_PENDING);
	if (is_pending ||
	    transport_is_duplicate(witness->core->transport)) /* the peer is alive, with a clone */
		election_vote_result(&witness->core->election, VOTE_UNANSWERED,
				     witness->core->election.facts.epoch + 1);
	else if (witness->client)
		send_request(witness, WITNESS_VOTE, 0);
	else /* without a witness, the first member gets every vote and the second gets none */
		election_vote_result(&witness->core->election,
				     witness->core->state.member.index ||
						     election_must_listen(&witness->core->election)
					     ? VOTE_UNANSWERED
					     : VOTE_GRANTED,
				     witness->core->election.facts.epoch + 1);
}

/* A vote that neither member uses would be reported as the vote of a clone. */
void pair_witness_withdraw_vote(struct pair_witness *witness)
{
	if (witness->is_voting)
		hurry(witness);
}

/* A leader reports each new epoch, so that the witness can expose a member that is restored to an
 * earlier one.  Without a run, the report cannot register a pair that the witness has forgotten. */
void pair_witness_poll(struct pair_witness *witness)
{
	const struct election *election = &witness->core->election;
	bool must_report = (election->role == PAIR_DEGRADED || election->role == PAIR_LEADER) &&
			   !election->facts.unfenced &&
			   election->witness_epoch < election->facts.epoch;

	if (witness->client)
		send_request(witness, must_report ? WITNESS_REGISTER : WITNESS_POLL, 0);
	else
		election_polled(&witness->core->election, false);
}

void pair_witness_register(struct pair_witness *witness)
{
	if (witness->client)
		send_request(witness, WITNESS_REGISTER, witness->run);
}

static bool is_hub(const struct pair_witness *witness)
{
	return !strcmp(witness->core->state.member.witness, PAIR_HUB);
}

/* A hub that has lost its votes has also lost the sync connection, and failover is impossible until
 * the pair registers again.  The hub allows that only a moment after the site has reconnected. */
void pair_witness_tick(struct pair_witness *witness)
{
	const struct pair_hooks *hooks = &witness->core->hooks;
	uint64_t before = witness->connections;

	if (!hooks->hub_connections || !is_hub(witness) || witness->is_busy)
		return;
	witness->connections = hooks->hub_connections(hooks->context);
	if (witness->connections != before) {
		witness->quick_polls = QUICK_POLLS;
		witness->failures = 0;
	}
	if (!witness->quick_polls)
		return;
	witness->quick_polls--;
	pair_witness_poll(witness);
}

static bool skips_poll(struct pair_witness *witness)
{
	const struct pair_core *core = witness->core;

	if (!core->hooks.is_metered || !is_hub(witness))
		return false;
	if (!witness->polls_to_skip || core->election.role == PAIR_WAITING)
		return false;
	witness->polls_to_skip--;
	return true;
}

static void on_poll_timer(struct loop_timer *timer)
{
	struct pair_witness *witness = container_of(timer, struct pair_witness, poll_timer);

	if (!skips_poll(witness))
		pair_witness_poll(witness);
}

void pair_witness_locate(const struct pair_core *core, const struct witness_setting *setting,
			 struct witness_endpoint *ret_at)
{
	*ret_at = (struct witness_endpoint){0};
	memcpy(ret_at->address, setting->address, sizeof(ret_at->address));
	memcpy(ret_at->key, setting->key, sizeof(ret_at->key));
	if (!strcmp(ret_at->address, PAIR_HUB)) {
		ret_at->route = core->hooks.ask_hub;
		ret_at->route_context = core->hooks.context;
	}
}

static enum err start(struct pair_witness *witness, uint64_t first_poll_ms)
{
	struct witness_setting setting = witness_setting_of(&witness->core->state.member);
	struct witness_endpoint at;
	enum err e;

	if (!setting.address[0])
		return ERR_OK;
	pair_witness_locate(witness->core, &setting, &at);
	e = witness_client_new(witness->core->loop, &at, on_answer, witness, &witness->client);
	if (e)
		return e;
	witness->poll_timer.fn = on_poll_timer;
	loop_timer_start(witness->core->loop, &witness->poll_timer, first_poll_ms,
			 at.route ? POLL_HUB_MS : POLL_MS);
	return ERR_OK;
}

enum err pair_witness_start(struct pair_witness *witness)
{
	return start(witness, POLL_FIRST_MS);
}

/* No answer of the former witness arrives after this. */
enum err pair_witness_restart(struct pair_witness *witness)
{
	pair_witness_stop(witness);
	witness->run = witness->epoch = witness->core->state.member.history.witness_epoch = 0;
	election_witness_knows(&witness->core->election, 0);
	witness->wants_vote = witness->wants_registration = false;
	witness->polls_to_skip = witness->failures = witness->early_polls = 0;
	pthread_mutex_lock(&witness->core->lock);
	witness->core->status.witness_ms = witness->core->status.unanswered_ms = 0;
	witness->core->status.witness_problem[0] = 0;
	pthread_mutex_unlock(&witness->core->lock);
	return start(witness, 0);
}

void pair_witness_stop(struct pair_witness *witness)
{
	loop_timer_stop(&witness->poll_timer);
	witness_client_free(witness->client);
	witness->client = NULL;
	witness->is_busy = witness->is_voting = false;
}

struct witness_setting witness_setting_of(const struct member_record *member)
{
	struct witness_setting setting = {0};

	snprintf(setting.address, sizeof(setting.address), "%s", member->witness);
	memcpy(setting.key, member->witness_key, sizeof(setting.key));
	memcpy(setting.credential, member->witness_credential, sizeof(setting.credential));
	return setting;
}
