/* SPDX-License-Identifier: Apache-2.0 */
/* maintenance.c - the service etcdserverpb.Maintenance: its short methods.  Alarms, hashes, the
 * snapshot and the downgrade have files of their own. */
#include "shim/rpc/rpc_internal.h"

#include "shim/base/log.h"
#include "shim/base/version.h"
#include "shim/rpc/downgrade.h"

/* --- Status --- */

static bool add_error(struct call *call, Etcdserverpb__StatusResponse *response, const char *text)
{
	char *copy = arena_text(call_arena(call), bytes_of_string(text));

	if (copy)
		response->errors[response->n_errors++] = copy;
	return copy;
}

static bool fill_errors(struct call *call, Etcdserverpb__StatusResponse *response)
{
	struct rpc_alarm alarms[RPC_ALARMS_MAX];
	size_t count = rpc_alarm_list(rpc_of(call), alarms);
	char text[RPC_ALARM_TEXT_BYTES];

	response->errors = arena_calloc(call_arena(call), count + 1, sizeof(*response->errors));
	if (!response->errors ||
	    (!response->leader && !add_error(call, response, err_text(ERR_NO_LEADER))))
		return false;
	for (size_t i = 0; i < count; i++) {
		rpc_alarm_text(&alarms[i], text);
		if (!add_error(call, response, text))
			return false;
	}
	return true;
}

void maintenance_status(struct call *call, struct bytes message)
{
	struct rpc_server *server = rpc_of(call);
	int64_t head = store_client_head(server->config.store);
	Etcdserverpb__ResponseHeader header = rpc_pb_header(server, head);
	Etcdserverpb__StatusResponse response;
	Etcdserverpb__DowngradeInfo downgrade;
	struct store_stats stats;

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	etcdserverpb__status_response__init(&response);
	etcdserverpb__downgrade_info__init(&downgrade);
	response.leader = rpc_leader(server);
	response.version = arena_text(call_arena(call), BYTES_LITERAL(ETCD_API_VERSION));
	response.storageversion =
		arena_text(call_arena(call), bytes_of_string(downgrade_version(&server->cluster)));
	if (!response.version || !response.storageversion || !fill_errors(call, &response)) {
		call_fail(call, fault(ERR_NOMEM, "the status"));
		return;
	}
	store_stats(server->config.store, &stats);
	response.header = &header;
	response.dbsize = stats.file_bytes;
	response.dbsizeinuse = stats.in_use_bytes;
	response.dbsizequota = stats.quota_bytes;
	/* There is no raft: what has been applied last is the newest revision. */
	response.raftindex = (uint64_t)head;
	response.raftappliedindex = (uint64_t)head;
	response.raftterm = rpc_term(server);
	downgrade.enabled = downgrade_is_enabled(&server->cluster);
	if (downgrade.enabled)
		downgrade.targetversion = response.storageversion;
	response.downgradeinfo = &downgrade;
	rpc_reply_packed(call, &response.base);
}

/* --- Defragment --- */

static void defragment_reply(struct call *call, const struct op *op)
{
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);

	(void)op;
	log_info("finished defragment");
	call_reply(call, &out); /* an empty message, without a header */
}

void maintenance_defragment(struct call *call, struct bytes message)
{
	const struct rpc_config *config = &rpc_of(call)->config;

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	if (config->may_pause && !config->may_pause(config->pause_context)) {
		rpc_serve_again(call);
		return;
	}
	log_info("starting defragment");
	rpc_op(call, OP_DEFRAGMENT);
	rpc_submit(call, defragment_reply);
}

/* --- MoveLeader --- */

void maintenance_move_leader(struct call *call, struct bytes message)
{
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);
	uint64_t target;

	if (!rpc_take_numbers(call, message, &target, 1))
		return;
	if (rpc_leader(rpc_of(call)) != rpc_of(call)->identity.member_id)
		call_fail(call, ERR_NOT_LEADER);
	else if (target == rpc_of(call)->identity.member_id)
		call_reply(call, &out); /* it leads already */
	else if (rpc_is_member(rpc_of(call), target))
		call_fail(call, ERR_PAIR_SWITCH);
	else
		call_fail(call, ERR_BAD_LEADER_TRANSFEREE);
}
