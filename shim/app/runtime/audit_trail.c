/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/audit_trail.h"

#include "shim/base/audit.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "shim/base/plain.h"
#include "shim/rpc/audit_client.h"
#include "sync/hub/etcd/command_audit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum err audit_open(const struct config *config, char problem[AUDIT_PROBLEM_BYTES])
{
	const struct audit_file_config file = {
		.path = config->audit_log_path,
		.bytes_max = (int64_t)config->audit_log_megabytes * MIB,
		.kept_max = (int64_t)config->audit_log_kept,
	};

	return file.path[0] ? audit_file_open(&file, problem) : ERR_OK;
}

/* --- what people ask of the server ------------------------------------------------------------ */

#define VERB_BYTES_MAX 64
#define WORDS_BYTES_MAX (8 * KIB) /* a line has no more */
#define RESULT_BYTES_MAX 512

struct deed {
	struct control_peer peer;
	char verb[VERB_BYTES_MAX];
	struct buffer words; /* the others, as they would be typed */
};

/* The first line, behind "kedge: " or "error: "; or all that was said as JSON. */
static void take_reason(struct bytes text, char reason[RESULT_BYTES_MAX])
{
	const size_t prefix = sizeof("kedge: ") - 1;
	const uint8_t *end = text.size ? memchr(text.data, '\n', text.size) : NULL;

	if (end && text.data[0] != '{')
		text.size = (size_t)(end - text.data);
	if (text.size > prefix &&
	    (!memcmp(text.data, "kedge: ", prefix) || !memcmp(text.data, "error: ", prefix)))
		text = bytes_of(text.data + prefix, text.size - prefix);
	snprintf(reason, RESULT_BYTES_MAX, "%.*s",
		 (int)(text.size < RESULT_BYTES_MAX ? text.size : RESULT_BYTES_MAX),
		 (const char *)text.data);
}

static void on_answered(void *context, int exit_status, struct bytes text)
{
	char user[AUDIT_USER_BYTES], reason[RESULT_BYTES_MAX] = "";
	struct deed *deed = context;
	struct audit_entry entry = {.verb = deed->verb,
				    .object = buffer_bytes(&deed->words),
				    .user = user,
				    .source = "local",
				    .process = deed->peer.pid};

	audit_user(deed->peer.uid, deed->peer.pid, user);
	if (exit_status != EXIT_OK) {
		take_reason(text, reason);
		entry.result = reason[0] ? reason : "failed";
	}
	audit_put(&entry);
	buffer_fini(&deed->words);
	free(deed);
}

static struct bytes without_secret(const char *word)
{
	static const char flag[] = "--witness-token=";

	return bytes_of_string(strncmp(word, flag, strlen(flag)) ? word : "--witness-token=hidden");
}

void audit_call(struct control_call *call, char **words, int word_count)
{
	bool has_action = word_count > 1 && words[1][0] != '-' &&
			  (!strcmp(words[0], "conflicts") || !strcmp(words[0], "pending"));
	struct deed *deed = calloc(1, sizeof(*deed));

	if (!deed)
		return;
	deed->peer = control_peer(call);
	deed->words.bytes_max = WORDS_BYTES_MAX;
	snprintf(deed->verb, sizeof(deed->verb), "%s%s%s", words[0], has_action ? " " : "",
		 has_action ? words[1] : "");
	for (int i = has_action ? 2 : 1; i < word_count; i++)
		if ((deed->words.size && !buffer_append(&deed->words, BYTES_LITERAL(" "))) ||
		    !plain_append(&deed->words, PLAIN_WORD, without_secret(words[i])))
			break;
	control_on_answered(call, on_answered, deed);
}

/* --- what verbs leave ------------------------------------------------------------------------- */

#define LOOK_MS 1000

static void on_timer(struct loop_timer *timer)
{
	audit_take(container_of(timer, struct audit_left, timer)->data_dir);
	audit_refuse_tick();
}

void audit_left_start(struct audit_left *left, struct sync_daemon *sync, const char *data_dir)
{
	if (!sync)
		return;
	left->data_dir = data_dir;
	left->timer.fn = on_timer;
	loop_timer_start(sync_daemon_loop(sync), &left->timer, 0, LOOK_MS);
}

void audit_left_stop(struct audit_left *left)
{
	if (!left->data_dir)
		return;
	loop_timer_stop(&left->timer);
	audit_take(left->data_dir);
	left->data_dir = NULL;
}

/* --- what clients write ----------------------------------------------------------------------- */

const void *audit_writer_of(struct call *call, const struct op *op)
{
	static const struct audit_entry nobody = {.user = "?"}; /* memory is out */
	struct audit_entry *writer = arena_new(call_arena(call), struct audit_entry);

	(void)op;
	return writer && audit_client_of_write(call, writer) ? writer : &nobody;
}

const void *audit_command_writer_of(struct call *call, const struct op *op)
{
	return command_audit_value_of(op).size ? audit_writer_of(call, op) : NULL;
}

struct writing {
	struct audit_entry entry; /* who, and at which revision */
	char detail[320];
};

static void put_key(struct writing *writing, const char *verb, struct bytes key)
{
	writing->entry.verb = verb;
	writing->entry.object = key;
	audit_put(&writing->entry);
	writing->entry.detail = NULL;
}

/* Of a range its first key, how many there were and where it ends: what their names were is not
 * known here. */
static void put_delete(struct writing *writing, const struct delete_op *op, int64_t deleted)
{
	struct bytes end = range_is_open(op->end) ? BYTES_LITERAL("the end") : op->end;

	if (!deleted)
		return;
	if (end.size) {
		snprintf(writing->detail, sizeof(writing->detail),
			 "%lld deleted, from here up to %.*s", (long long)deleted,
			 (int)(end.size < 256 ? end.size : 256), (const char *)end.data);
		writing->entry.detail = writing->detail;
	}
	put_key(writing, "delete", op->key);
}

static void put_txn(struct writing *writing, const struct txn_op *op,
		    const struct txn_result *result)
{
	const struct request *requests = result->succeeded ? op->success : op->failure;

	for (size_t i = 0; i < result->response_count; i++) {
		const struct response *response = &result->responses[i];

		if (response->kind == REQUEST_PUT)
			put_key(writing, "put", requests[i].as.put.key);
		else if (response->kind == REQUEST_DELETE)
			put_delete(writing, &requests[i].as.delete_range,
				   response->as.delete_range.deleted);
		else if (response->kind == REQUEST_TXN)
			put_txn(writing, requests[i].as.txn, &response->as.txn);
	}
}

void audit_written(const void *context, const struct op *op)
{
	const struct audit_entry *writer = context;
	struct writing writing = {.entry = *writer};
	char lease[32];

	writing.entry.revision = op->revision;
	switch ((int)op->kind) {
	case OP_PUT:
		put_key(&writing, "put", op->in.put.key);
		break;
	case OP_DELETE:
		put_delete(&writing, &op->in.delete_range, op->out.delete_range.deleted);
		break;
	case OP_TXN:
		if (!op->out.txn.succeeded ||
		    !command_audit_put(command_audit_value_of(op), &writing.entry))
			put_txn(&writing, &op->in.txn, &op->out.txn);
		break;
	case OP_LEASE_REVOKE: /* its keys go with it */
		snprintf(lease, sizeof(lease), "%llx", (long long)op->in.lease_revoke.id);
		put_key(&writing, "lease revoke", bytes_of_string(lease));
		break;
	default:
		break;
	}
}
