/* SPDX-License-Identifier: Apache-2.0 */
/* alarm.c - Maintenance.Alarm, and how Status tells of alarms.
 *
 * In etcd an alarm belongs to a member, and a client may raise one in the name of a member that
 * does not exist, 0 included; it then works like any other until it is lowered in the same name.
 * The store knows one flag per alarm: the flag is set while anybody's alarm is up.  Whose it is is
 * kept here, in memory: after a restart every alarm is the server's own.  An alarm of a sort that
 * does not exist is only told of; it has no flag, and a restart ends it. */
#include "shim/rpc/rpc_internal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

enum alarm_action { ALARM_GET, ALARM_ACTIVATE, ALARM_DEACTIVATE };

struct alarm_call {
	struct rpc_write write; /* first: the state of a write's call begins with it */
	enum alarm_action action;
	int32_t alarm;
	uint64_t member_id;
};

static_assert(sizeof(struct alarm_call) <= ALARM_STATE_BYTES, "room of the call");

/* --- who raised what --- */

static bool is_known(int32_t alarm)
{
	return alarm == ALARM_NOSPACE || alarm == ALARM_CORRUPT;
}

static bool is_kept_as_own(const struct rpc_server *server, int32_t alarm, uint64_t member_id)
{
	return is_known(alarm) && member_id == server->identity.member_id;
}

static size_t find_foreign(const struct rpc_alarms *alarms, int32_t alarm, uint64_t member_id)
{
	size_t i = 0;

	while (i < alarms->foreign_count &&
	       (alarms->foreign[i].alarm != alarm || alarms->foreign[i].member_id != member_id))
		i++;
	return i;
}

static bool has_foreign(const struct rpc_alarms *alarms, int32_t alarm)
{
	for (size_t i = 0; i < alarms->foreign_count; i++) {
		if (alarms->foreign[i].alarm == alarm)
			return true;
	}
	return false;
}

static void remove_foreign(struct rpc_alarms *alarms, size_t index)
{
	alarms->foreign[index] = alarms->foreign[--alarms->foreign_count];
}

/* Brings what is kept here in line with the flags: what the store raised by itself is its own. */
static void settle(struct rpc_server *server)
{
	struct rpc_alarms *alarms = &server->alarms;
	unsigned raised = store_alarms(server->config.store);

	for (size_t i = alarms->foreign_count; i-- > 0;) {
		int32_t alarm = alarms->foreign[i].alarm;

		if (is_known(alarm) && !(raised & 1u << alarm))
			remove_foreign(alarms, i);
	}
	for (enum alarm alarm = ALARM_NOSPACE; alarm <= ALARM_CORRUPT; alarm++) {
		if (!(raised & 1u << alarm))
			alarms->is_own[alarm] = false;
		else if (!has_foreign(alarms, alarm))
			alarms->is_own[alarm] = true;
	}
}

static bool is_up(const struct rpc_server *server, int32_t alarm, uint64_t member_id)
{
	const struct rpc_alarms *alarms = &server->alarms;

	if (is_kept_as_own(server, alarm, member_id))
		return alarms->is_own[alarm];
	return find_foreign(alarms, alarm, member_id) < alarms->foreign_count;
}

static void set_up(struct rpc_server *server, int32_t alarm, uint64_t member_id)
{
	struct rpc_alarms *alarms = &server->alarms;

	if (is_up(server, alarm, member_id))
		return;
	if (is_kept_as_own(server, alarm, member_id))
		alarms->is_own[alarm] = true;
	else if (alarms->foreign_count < RPC_FOREIGN_ALARMS_MAX)
		alarms->foreign[alarms->foreign_count++] = (struct rpc_alarm){alarm, member_id};
}

static void set_down(struct rpc_server *server, int32_t alarm, uint64_t member_id)
{
	struct rpc_alarms *alarms = &server->alarms;

	if (is_kept_as_own(server, alarm, member_id))
		alarms->is_own[alarm] = false;
	else if (is_up(server, alarm, member_id))
		remove_foreign(alarms, find_foreign(alarms, alarm, member_id));
}

size_t rpc_alarm_list(struct rpc_server *server, struct rpc_alarm *list)
{
	size_t count = 0;

	settle(server);
	for (enum alarm alarm = ALARM_NOSPACE; alarm <= ALARM_CORRUPT; alarm++)
		if (server->alarms.is_own[alarm])
			list[count++] =
				(struct rpc_alarm){(int32_t)alarm, server->identity.member_id};
	for (size_t i = 0; i < server->alarms.foreign_count; i++)
		list[count++] = server->alarms.foreign[i];
	return count;
}

void rpc_alarm_text(const struct rpc_alarm *alarm, char text[RPC_ALARM_TEXT_BYTES])
{
	char number[16];
	const char *name = alarm->alarm == ALARM_NOSPACE   ? "NOSPACE"
			   : alarm->alarm == ALARM_CORRUPT ? "CORRUPT"
							   : number;

	snprintf(number, sizeof(number), "%" PRId32, alarm->alarm);
	if (alarm->member_id)
		snprintf(text, RPC_ALARM_TEXT_BYTES, "memberID:%" PRIu64 " alarm:%s",
			 alarm->member_id, name);
	else
		snprintf(text, RPC_ALARM_TEXT_BYTES, "alarm:%s", name);
}

/* --- the call --- */

static void reply_alarms(struct call *call, const struct rpc_alarm *list, size_t count)
{
	struct rpc_server *server = rpc_of(call);
	Etcdserverpb__ResponseHeader header =
		rpc_pb_header(server, store_client_head(server->config.store));
	Etcdserverpb__AlarmResponse response = ETCDSERVERPB__ALARM_RESPONSE__INIT;
	Etcdserverpb__AlarmMember members[RPC_ALARMS_MAX], *pointers[RPC_ALARMS_MAX];

	for (size_t i = 0; i < count; i++) {
		etcdserverpb__alarm_member__init(&members[i]);
		members[i].memberid = list[i].member_id;
		members[i].alarm = (Etcdserverpb__AlarmType)list[i].alarm;
		pointers[i] = &members[i];
	}
	response.header = &header;
	response.alarms = pointers;
	response.n_alarms = count;
	rpc_reply_packed(call, &response.base);
}

static void reply_changed(struct call *call)
{
	struct alarm_call *state = call_state(call);
	struct rpc_alarm alarm = {state->alarm, state->member_id};

	if (state->action == ALARM_ACTIVATE)
		set_up(rpc_of(call), state->alarm, state->member_id);
	else
		set_down(rpc_of(call), state->alarm, state->member_id);
	reply_alarms(call, &alarm, 1);
}

static void alarm_written(struct call *call, const struct op *op)
{
	(void)op;
	reply_changed(call);
}

/* The flag goes up with the first of its alarms and down with the last. */
static void change_flag(struct call *call)
{
	struct rpc_server *server = rpc_of(call);
	struct alarm_call *state = call_state(call);
	bool activate = state->action == ALARM_ACTIVATE;
	bool is_flag_up = store_stored_alarms(server->config.store) & 1u << state->alarm;
	bool is_last =
		!server->alarms.is_own[state->alarm] && !has_foreign(&server->alarms, state->alarm);

	if (activate ? is_flag_up : !is_last) {
		reply_changed(call);
		return;
	}
	rpc_op(call, activate ? OP_ALARM_SET : OP_ALARM_CLEAR)->in.alarm = (enum alarm)state->alarm;
	rpc_submit(call, alarm_written);
}

static void change(struct call *call)
{
	struct rpc_server *server = rpc_of(call);
	struct alarm_call *state = call_state(call);
	bool activate = state->action == ALARM_ACTIVATE;

	if (!activate && !is_up(server, state->alarm, state->member_id)) {
		reply_alarms(call, NULL, 0);
		return;
	}
	if (activate && !is_kept_as_own(server, state->alarm, state->member_id) &&
	    server->alarms.foreign_count == RPC_FOREIGN_ALARMS_MAX &&
	    !is_up(server, state->alarm, state->member_id)) {
		call_fail(call, ERR_TOO_MANY_REQUESTS);
		return;
	}
	if (!activate)
		set_down(server, state->alarm, state->member_id);
	if (is_known(state->alarm))
		change_flag(call);
	else
		reply_changed(call);
}

static void get(struct call *call, int32_t wanted)
{
	struct rpc_alarm all[RPC_ALARMS_MAX];
	size_t count = rpc_alarm_list(rpc_of(call), all);
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		if (wanted == (int32_t)ALARM_NONE || all[i].alarm == wanted)
			all[kept++] = all[i];
	}
	reply_alarms(call, all, kept);
}

void maintenance_alarm(struct call *call, struct bytes message)
{
	struct alarm_call *state = call_state(call);
	uint64_t numbers[3];
	uint32_t action; /* an enum of protobuf is the low 32 bits of what was sent */
	int32_t alarm;
	enum err e;

	if (!rpc_take_numbers(call, message, numbers, 3))
		return;
	action = (uint32_t)numbers[0];
	alarm = (int32_t)(uint32_t)numbers[2];
	e = principal_check(call, action == ALARM_GET ? NEEDS_USER : NEEDS_ROOT);
	if (!e)
		e = rpc_check_entry(call, message);
	if (!e && action > ALARM_DEACTIVATE)
		e = ERR_UNKNOWN_METHOD;
	if (e) {
		call_fail(call, e);
		return;
	}
	if (action == ALARM_GET) {
		get(call, alarm);
		return;
	}
	settle(rpc_of(call));
	state->action = (enum alarm_action)action;
	state->member_id = numbers[1];
	if (alarm == (int32_t)ALARM_NONE) {
		reply_alarms(call, NULL, 0); /* nothing happens */
		return;
	}
	state->alarm = alarm;
	change(call);
}
