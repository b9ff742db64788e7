/* SPDX-License-Identifier: Apache-2.0 */
/* reconfigure_peer.c - follows the other member's settings, and answers its proposals. */
#include "shim/base/log.h"
#include "shim/pair/reach.h"
#include "shim/pair/reconfigure_internal.h"

#include <string.h>

bool reconfigure_is_in_sync(const struct pair *pair, uint64_t epoch)
{
	const struct rules *rules = &pair->rules;

	if (pair->is_fatal || !rules->linked || rules->facts.turn != epoch)
		return false;
	return rules->role == PAIR_FOLLOWS ||
	       (rules->role == PAIR_LEADS && rules->other.role == PAIR_FOLLOWS);
}

bool reconfigure_store(struct pair *pair, const struct witness_setting *witness)
{
	struct pair_box *box = &pair->state.box;
	struct witness_setting former = witness_setting_of(box);
	char problem[PAIR_PROBLEM_BYTES] = "out of memory";
	enum err e;

	pthread_mutex_lock(&pair->lock); /* pair_peek() reads the address */
	memcpy(box->witness, witness->address, sizeof(box->witness));
	pthread_mutex_unlock(&pair->lock);
	memcpy(box->witness_key, witness->key, sizeof(box->witness_key));
	memcpy(box->witness_credential, witness->credential, sizeof(box->witness_credential));
	e = pair_state_write(&pair->state, problem);
	if (!e && memcmp(&former, witness, sizeof(former)) != 0) {
		log_info("the witness of the pair has changed",
			 LOG_STRING("witness", box->witness[0] ? box->witness : "none"));
		e = pair_witness_restart(pair);
	}
	if (!e)
		return true;
	log_error("cannot store the settings of the pair; this member stops",
		  LOG_STRING("error", problem));
	pair->is_fatal = true;
	pair->hooks.on_fault(pair->hooks.context, e);
	return false;
}

static void connect_to_others(struct pair *pair)
{
	const char *list[LINE_ADDRESSES_MAX + 1];

	addresses_list(pair->state.box.others, list);
	reach_set_others(pair->line, list);
}

/* --- phase one -------------------------------------------------------------------------------- */

/* NULL: the proposal can be accepted, as far as this member's own state goes. */
static const char *find_obstacle(const struct pair *pair)
{
	if (pair->reconfigure.stage != RECONFIGURE_IDLE)
		return "another `kedge pair set` is running there. Try again";
	if (!reconfigure_is_in_sync(pair, pair->reconfigure.other.epoch))
		return "it is not in sync. Check `kedge pair status` and try again";
	return NULL;
}

static void on_checked(struct pair *pair, const struct probe *probe)
{
	struct pair_box *box = &pair->state.box;
	struct witness_setting current = witness_setting_of(box);
	struct addresses both = pair->reconfigure.other.addresses;
	const char *obstacle = probe->error[0] ? probe->error : find_obstacle(pair);

	if (probe->id != pair->reconfigure.other.id || pair->is_fatal)
		return;
	if (!obstacle && !addresses_add_all(&both, box->others))
		obstacle = "there are too many addresses. Change them in two steps";
	if (obstacle) {
		settings_send(pair, probe->id, obstacle);
		return;
	}
	box->is_change_pending = true;
	memcpy(box->others, both.list, sizeof(box->others));
	if (!reconfigure_store(pair, &current))
		return;
	connect_to_others(pair);
	settings_send(pair, probe->id, "");
}

static void check_proposal(struct pair *pair)
{
	const struct proposal *proposal = &pair->reconfigure.other;
	const char *obstacle = find_obstacle(pair);
	struct probe probe = {.id = proposal->id,
			      .question.kind = QUESTION_LOOK,
			      .addresses = proposal->addresses,
			      .done = on_checked};

	if (obstacle) {
		settings_send(pair, proposal->id, obstacle);
		return;
	}
	if (proposal->changes_witness)
		pair_witness_locate(pair, &proposal->witness, &probe.witness);
	probe_start(pair, &probe);
}

/* --- phase two, and every reconnection -------------------------------------------------------- */

/* Equal generations differ only after restores from images. Then the first member's wins. */
static bool is_newer(const struct pair_box *box, const struct settings_message *message)
{
	return message->generation > box->generation ||
	       (message->generation == box->generation && box->box == 1);
}

/* The other member has no undecided change that this member accepted, so its settings are final. */
static bool follow(struct pair *pair, const struct settings_message *message)
{
	struct pair_box *box = &pair->state.box;
	struct witness_setting current = witness_setting_of(box);
	const struct witness_setting *witness =
		is_newer(box, message) ? &message->witness : &current;
	bool has_moved = memcmp(box->others, message->addresses.list, sizeof(box->others)) != 0;

	if (!has_moved && !box->is_change_pending && message->generation <= box->generation &&
	    !memcmp(witness, &current, sizeof(current)))
		return true;
	if (message->generation > box->generation)
		box->generation = message->generation;
	box->is_change_pending = false;
	memcpy(box->others, message->addresses.list, sizeof(box->others));
	if (!reconfigure_store(pair, witness))
		return false;
	if (has_moved)
		connect_to_others(pair);
	return true;
}

static void heed(struct pair *pair, const struct settings_message *message)
{
	struct reconfigure *state = &pair->reconfigure;
	bool must_reply = message->generation != pair->state.box.generation ||
			  (message->is_pending && !message->answers);

	if (!message->proposal.id || message->proposal.id != state->other.id) {
		if (!follow(pair, message))
			return;
		state->other = message->proposal;
		if (must_reply)
			settings_send(pair, 0, "");
		if (state->other.id)
			check_proposal(pair);
	}
	reconfigure_on_reply(pair, message);
}

/* A clone or a replaced member has the other member's key, but must not change any setting. */
static bool is_from_other(const struct pair *pair, const struct settings_message *message)
{
	return !pair->replacing.loop &&
	       !memcmp(message->member, pair->state.box.other_id, PAIR_ID_BYTES);
}

bool reconfigure_receive(struct pair *pair, struct bytes bytes)
{
	struct settings_message message;

	if (!settings_decode(bytes, &message))
		return false;
	if (!pair->is_fatal && is_from_other(pair, &message))
		heed(pair, &message);
	return true;
}
