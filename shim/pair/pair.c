/* SPDX-License-Identifier: Apache-2.0 */
/* pair.c - starts and stops a member, and serves calls from other threads. */
#include "shim/pair/pair.h"

#include "shim/base/condition.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/pair/pair_internal.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/store/files/data_files.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define TICK_MS 1000
#define TRANSFER_STALLED_MS 60000

const char pair_restart_for_disk[] = "the disk refused a write that the peer may have stored";

/* --- callbacks of the transport and of replication -------------------------------------------- */

/* The first state number of a session.  It is random, so that no earlier session or process has
 * used it. */
static uint64_t new_number(void)
{
	uint64_t number = 0;

	RAND_bytes((uint8_t *)&number, sizeof(number));
	return number >> 1 | 1;
}

static void on_connected(void *context, uint64_t session)
{
	struct ha_pair *pair = context;

	(void)session;
	election_connected(&pair->core.election, new_number());
	pair_witness_withdraw_vote(&pair->witness);
	reconfigure_on_session(&pair->reconfigure);
	pair_note_peer_health(pair, NULL);
	pair_decide(pair);
	replication_session_ended(pair->core.stream); /* the previous session, if any */
	pair->core.hooks.on_change(pair->core.hooks.context);
}

static void on_disconnected(void *context)
{
	struct ha_pair *pair = context;

	election_disconnected(&pair->core.election);
	reconfigure_on_session(&pair->reconfigure);
	pair_note_peer_health(pair, NULL);
	pair_decide(pair);
	replication_session_ended(pair->core.stream);
	pair->core.hooks.on_change(pair->core.hooks.context);
}

static void on_quiesced(void *context, int64_t head)
{
	struct ha_pair *pair = context;

	election_quiesced(&pair->core.election, head);
	pair_decide(pair);
}

static void on_caught_up(void *context)
{
	pair_decide(context); /* reads the current state of replication */
}

static void on_copied(void *context)
{
	struct ha_pair *pair = context;

	core_restart(&pair->core, "replacing the local database with the leader's copy");
}

static void on_doubt(void *context, enum err e)
{
	struct ha_pair *pair = context;

	(void)e;
	core_restart(&pair->core, pair_restart_for_disk);
}

/* No failover is possible during a transfer, and a new session would restart it. */
static int64_t stalled_ms(void *context)
{
	struct ha_pair *pair = context;
	int64_t ms = core_stalled_ms(&pair->core);
	struct replication_status stream;

	replication_status(pair->core.stream, &stream);
	return stream.is_transferring && ms < TRANSFER_STALLED_MS ? 0 : ms;
}

/* --- starting --------------------------------------------------------------------------------- */

bool pair_is_configured(const char *data_dir)
{
	return data_roles_of(data_dir).is_member;
}

static void decide(struct pair_core *core)
{
	pair_decide(container_of(core, struct ha_pair, core));
}

static void init_parts(struct ha_pair *pair)
{
	struct pair_core *core = &pair->core;

	core->decide = decide;
	pair->jumped.fn = pair_on_jumped;
	pair->ready.fn = pair_on_ready;
	pair->witness.core = core;
	pair->disk.core = core;
	pair->repair.core = core;
	pair->disk.pause.begin.fn = low_disk_on_pause;
	pair->receiver.core = core;
	pair->sender.core = core;
	pair->sender.receiver = &pair->receiver;
	pair->sender.must_clean = true;
	pair->demotion.core = core;
	pair->demotion.sender = &pair->sender;
	pair->reconfigure.core = core;
	pair->reconfigure.witness = &pair->witness;
}

/* Whether a full copy is about to replace data that the operator gave up with `kedge pair join`. */
static bool has_data_from_before_join(const struct pair_core *core)
{
	const struct member_record *member = &core->state.member;

	return !member->facts.epoch && member->history.release.at &&
	       snapshot_install_may_be_due(core->data_dir) &&
	       unused_store_may_have_data(core->data_dir);
}

enum err pair_open(const char *data_dir, const struct pair_hooks *hooks, struct ha_pair **ret_pair,
		   char problem[PAIR_PROBLEM_BYTES])
{
	struct ha_pair *pair = calloc(1, sizeof(*pair));
	struct replication_config stream = {
		.on_quiesced = on_quiesced,
		.on_caught_up = on_caught_up,
		.on_copied = on_copied,
		.on_doubt = on_doubt,
		.context = pair,
	};
	enum err e;

	*ret_pair = NULL;
	if (!pair)
		return fault(ERR_NOMEM, "the pair");
	e = pair_state_open(data_dir, &pair->core.state, problem);
	if (e) {
		free(pair);
		return e == ERR_KEY_NOT_FOUND ? ERR_OK : e;
	}
	pthread_mutex_init(&pair->core.lock, NULL);
	condition_init(&pair->core.left);
	pair->core.hooks = *hooks;
	init_parts(pair);
	pair->core.data_dir = strdup(data_dir);
	stream.member = pair->core.state.member.index;
	stream.data_dir = pair->core.data_dir;
	e = pair->core.data_dir ? ancestry_before_adoption(&pair->core, problem)
				: fault(ERR_NOMEM, "the pair");
	if (!e)
		e = snapshot_install(data_dir, has_data_from_before_join(&pair->core), problem);
	if (!e)
		e = repair_open(&pair->repair, problem);
	if (!e)
		e = replication_new(&stream, &pair->core.stream);
	if (!e)
		e = loop_new(&pair->core.loop);
	*ret_pair = pair;
	return e;
}

struct store_consent pair_consent(struct ha_pair *pair)
{
	return pair ? replication_consent(pair->core.stream) : (struct store_consent){0};
}

struct store_stamp pair_stamp(struct ha_pair *pair, const struct store_stamp *inner)
{
	return pair ? divergence_log_hook(&pair->core.divergence_log, inner) : *inner;
}

enum err pair_link(struct ha_pair *pair, struct store *store, char problem[PAIR_PROBLEM_BYTES])
{
	const char *listen[TRANSPORT_ADDRESSES_MAX + 1], *others[TRANSPORT_ADDRESSES_MAX + 1];
	struct transport_config transport = {
		.on_connected = on_connected,
		.on_disconnected = on_disconnected,
		.on_clone = pair_on_clone,
		.on_unknown = pair_on_unknown,
		.stalled_ms = stalled_ms,
		.context = pair,
	};
	struct replication_status stream;
	enum err e;

	if (!pair)
		return ERR_OK;
	pair->core.store = store;
	addresses_list(pair->core.state.member.listen, listen);
	addresses_list(pair->core.state.member.others, others);
	if (pair->core.state.member.is_refused) {
		listen[0] = others[0] = NULL;
		core_set_problem(&pair->core, PAIR_REFUSED);
	}
	transport.loop = pair->core.loop;
	transport.key = bytes_of_string(pair->core.state.member.key);
	memcpy(transport.other, pair->core.state.member.other_key, sizeof(transport.other));
	transport.listen = listen;
	transport.others = others;
	transport.virtual_ip = pair->core.hooks.virtual_ip;
	transport.receivers[TRANSPORT_CONTROL] = (struct transport_receiver){pair_on_control, pair};
	transport.receivers[TRANSPORT_FORWARD] = pair->core.hooks.forward;
	transport.receivers[TRANSPORT_IDENTITY] = pair->core.hooks.identity;
	transport.receivers[TRANSPORT_STREAM] = replication_receiver(pair->core.stream);
	transport.receivers[TRANSPORT_DIVERGENCE] =
		(struct transport_receiver){divergence_send_receive, &pair->sender};
	transport.receivers[TRANSPORT_DONOR] =
		(struct transport_receiver){donor_receive, &pair->repair.donor};
	e = transport_new(&transport, &pair->core.transport, problem);
	if (!e)
		e = replication_open(pair->core.stream, store, pair->core.transport,
				     pair->core.loop);
	if (!e && !pair->core.is_suspended)
		e = pair_state_fix_blocks(&pair->core.state, pair->core.data_dir, problem);
	if (!e && !pair->core.is_suspended)
		e = ancestry_check_database(&pair->core, problem);
	if (e)
		return e;
	replication_status(pair->core.stream, &stream);
	election_init(&pair->core.election, pair->core.state.member.index,
		      &pair->core.state.member.facts, stream.head);
	core_apply_policy(&pair->core);
	if (pair->core.must_listen)
		election_listen_first(&pair->core.election);
	if (pair->core.is_suspended)
		election_suspend(&pair->core.election);
	core_update_divergence_log(&pair->core);
	core_publish_status(&pair->core);
	return ERR_OK;
}

static void on_tick(struct loop_timer *timer)
{
	struct ha_pair *pair = container_of(timer, struct ha_pair, tick);
	struct transport_state transport;

	transport_state(pair->core.transport, &transport);
	pair_note_transport(pair, &transport);
	pthread_mutex_lock(&pair->core.lock);
	pair->core.status.transport = transport;
	pthread_mutex_unlock(&pair->core.lock);
	pair_witness_tick(&pair->witness);
	pair->core.hooks.on_tick(pair->core.hooks.context);
}

enum err pair_start(struct ha_pair *pair, struct verifier *verifier)
{
	enum err e;

	if (!pair)
		return ERR_OK;
	e = pair_witness_start(&pair->witness);
	if (e)
		return e;
	pair->is_started = true;
	pair->tick.fn = on_tick;
	if (pair->core.hooks.on_tick)
		loop_timer_start(pair->core.loop, &pair->tick, TICK_MS, TICK_MS);
	repair_start(&pair->repair, verifier);
	low_disk_start(&pair->disk);
	pair_decide(pair);
	e = loop_start(pair->core.loop);
	if (e) /* Otherwise the thread of the loop may already read the flag. */
		pair->is_started = false;
	return e;
}

/* --- stopping --------------------------------------------------------------------------------- */

static void done_with_leaving(struct pair_request *request, const char *refusal)
{
	(void)refusal;
	free(request);
}

void pair_leave(struct ha_pair *pair)
{
	struct pair_request *request =
		pair && pair->is_started ? calloc(1, sizeof(*request)) : NULL;
	int64_t until_ns;

	if (!request)
		return;
	pthread_mutex_lock(&pair->core.lock);
	pair->core.is_free = false;
	pthread_mutex_unlock(&pair->core.lock);
	request->intent = INTENT_STOP;
	request->done = done_with_leaving;
	pair_submit(pair, request);
	until_ns = clock_now_ns(&clock_system) + PAIR_LEAVE_MS * NS_PER_MS;
	pthread_mutex_lock(&pair->core.lock);
	while (!pair->core.is_free &&
	       condition_wait_until(&pair->core.left, &pair->core.lock, until_ns))
		;
	pthread_mutex_unlock(&pair->core.lock);
}

static void close_all(struct ha_pair *pair)
{
	pair->core.is_stopping = true;
	loop_timer_stop(&pair->tick);
	loop_timer_stop(&pair->wake);
	loop_timer_stop(&pair->jump_again);
	loop_timer_stop(&pair->demotion.retry);
	loop_timer_stop(&pair->receiver.again);
	loop_timer_stop(&pair->reconfigure.replacing);
	repair_stop(&pair->repair);
	low_disk_stop(&pair->disk);
	reconfigure_stop(&pair->reconfigure);
	divergence_send_stop(&pair->sender);
	pair_witness_stop(&pair->witness);
	if (pair->core.transport)
		replication_detach(pair->core.stream); /* the writer is still running */
	transport_free(pair->core.transport);
	pair->core.transport = NULL;
}

struct stopping {
	struct loop_task task;
	struct ha_pair *pair;
};

static void stop(struct loop_task *task)
{
	close_all(container_of(task, struct stopping, task)->pair);
}

void pair_stop(struct ha_pair *pair)
{
	struct stopping stopping = {.task.fn = stop, .pair = pair};

	if (!pair || !pair->core.loop || pair->core.is_stopping)
		return;
	if (pair->is_started) {
		loop_post(pair->core.loop, &stopping.task);
		loop_join(pair->core.loop);
	} else {
		close_all(pair);
	}
}

static void record_shutdown(struct ha_pair *pair)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct replication_status stream;

	if (!pair->core.store || !pair->is_started || pair->core.is_suspended)
		return;
	replication_status(pair->core.stream, &stream);
	ancestry_record_tip(&pair->core);
	pair->core.state.member.left_at = stream.head;
	pair_state_write(&pair->core.state, problem); /* on failure, the stop counts as a crash */
}

void pair_close(struct ha_pair *pair)
{
	if (!pair)
		return;
	pair_stop(pair);
	record_shutdown(pair);
	replication_free(pair->core.stream);
	loop_free(pair->core.loop);
	divergence_send_free(&pair->sender);
	divergence_apply_free(&pair->receiver);
	repair_close(&pair->repair);
	pair_state_close(&pair->core.state);
	free(pair->core.data_dir);
	free(pair);
}

/* --- from other threads ----------------------------------------------------------------------- */

enum pair_role pair_role(const struct ha_pair *pair)
{
	return (enum pair_role)atomic_load(&pair->published_role);
}

bool pair_is_readable(const struct ha_pair *pair)
{
	return atomic_load(&pair->is_readable);
}

void pair_ready(struct ha_pair *pair, uint64_t epoch)
{
	atomic_store(&pair->ready_epoch, epoch);
	if (!atomic_exchange(&pair->is_ready_posted, true))
		loop_post(pair->core.loop, &pair->ready);
}

uint64_t pair_number(const struct ha_pair *pair)
{
	uint64_t number;

	memcpy(&number, pair->core.state.member.pair, sizeof(number));
	return number | 1;
}

uint8_t pair_member_index(const struct ha_pair *pair)
{
	return pair->core.state.member.index;
}

struct transport *pair_transport(struct ha_pair *pair)
{
	return pair->core.transport;
}

void pair_get_status(struct ha_pair *pair, struct pair_status *ret_status)
{
	pthread_mutex_lock(&pair->core.lock);
	*ret_status = pair->core.status;
	memcpy(ret_status->witness, pair->core.state.member.witness, sizeof(ret_status->witness));
	pthread_mutex_unlock(&pair->core.lock);
	ret_status->member = pair->core.state.member.index;
	replication_status(pair->core.stream, &ret_status->stream);
}

void pair_reconfigure(struct ha_pair *pair, struct reconfigure_request *request)
{
	reconfigure_submit(&pair->reconfigure, request);
}

bool pair_may_pause(struct ha_pair *pair)
{
	return low_disk_may_pause(&pair->disk);
}
