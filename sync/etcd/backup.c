/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/backup.h"

#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/problem.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/stream.h"

/* The user list and the role list both consist of a header and names. */
static enum status has_names(struct etcd_client *client, const char *method,
			     const ProtobufCMessage *request, bool *ret_has, char *problem)
{
	struct bytes answer;
	enum status status = etcd_call(client, method, request, &answer, problem);
	struct reader reader;
	struct field field;

	if (status != STATUS_OK)
		return status;
	reader = reader_of(answer);
	while (reader_next(&reader, &field))
		if (field.number == 2 && field.type == FIELD_BYTES)
			*ret_has = true;
	return reader.malformed ? client_not_understood(client, problem) : STATUS_OK;
}

enum status etcd_has_users(struct etcd_client *client, bool *ret_has,
			   char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__AuthUserListRequest users = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
	Etcdserverpb__AuthRoleListRequest roles = ETCDSERVERPB__AUTH_ROLE_LIST_REQUEST__INIT;
	bool has = false;
	enum status status =
		has_names(client, "/etcdserverpb.Auth/UserList", &users.base, &has, problem);

	if (status == STATUS_OK && !has)
		status = has_names(client, "/etcdserverpb.Auth/RoleList", &roles.base, &has,
				   problem);
	if (status == STATUS_OK)
		*ret_has = has;
	return status;
}

/* The fields of SnapshotResponse are 1 header, 2 remaining bytes, 3 blob. */
static enum status piece_take(struct etcd_client *client, struct bytes message,
			      const struct backup_taker *taker, char *problem)
{
	struct reader reader = reader_of(message);
	struct field field;

	while (reader_next(&reader, &field)) {
		enum err e = ERR_OK;

		if (field.number == 3 && field.type == FIELD_BYTES)
			e = taker->piece(taker->context, field.bytes);
		if (e) {
			problem_say(problem, e, "cannot store the etcd snapshot: %s", err_text(e));
			return STATUS_RESOURCE_EXHAUSTED;
		}
	}
	return reader.malformed ? client_not_understood(client, problem) : STATUS_OK;
}

enum status etcd_backup(struct etcd_client *client, const struct backup_taker *taker,
			char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__SnapshotRequest request = ETCDSERVERPB__SNAPSHOT_REQUEST__INIT;
	struct etcd_stream *stream =
		etcd_stream_open(client, "/etcdserverpb.Maintenance/Snapshot", &request.base, true);
	enum status status = STATUS_OK;
	struct bytes message;

	if (!stream)
		return client_no_memory(problem);
	while (status == STATUS_OK) {
		status = etcd_stream_next(stream, &message, problem);
		if (status == STATUS_OK)
			status = piece_take(client, message, taker, problem);
	}
	if (etcd_stream_is_done(stream)) {
		problem[0] = 0;
		status = STATUS_OK;
	}
	etcd_stream_close(stream);
	return status;
}
