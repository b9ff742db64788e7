/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/join_call.h"

#include "sync/link/link.h"
#include "sync/link/outcall.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>
#include <grpc/support/alloc.h>
#include <stdio.h>
#include <stdlib.h>

#define ENROL_METHOD "/kedge.sync.Link/Enrol"
#define LOOK_MS 100			       /* whether the answer is still wanted */
#define DISTRUSTED "certificate verify failed" /* a hub that has another CA, or no hub */

/* The server proves that it has a certificate of this CA with the name of a hub. */
static grpc_channel *open_channel(const char *address, const char *ca_pem)
{
	grpc_channel_credentials *credentials =
		grpc_ssl_credentials_create(ca_pem, NULL, NULL, NULL);
	grpc_arg arg = TEXT_ARG(GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, LINK_SERVER_NAME);
	grpc_channel_args args = {.num_args = 1, .args = &arg};
	grpc_channel *channel = grpc_channel_create(address, credentials, &args);

	grpc_channel_credentials_release(credentials);
	return channel;
}

static void ask(struct outcall *call, grpc_completion_queue *queue, struct bytes request,
		const atomic_bool *is_over)
{
	grpc_slice slice = grpc_slice_from_copied_buffer((const char *)request.data, request.size);
	grpc_byte_buffer *message = grpc_raw_byte_buffer_create(&slice, 1);

	grpc_slice_unref(slice);
	outcall_ask(call, NULL, message);
	while (grpc_completion_queue_pluck(queue, call, outcall_deadline(LOOK_MS), NULL).type !=
	       GRPC_OP_COMPLETE)
		if (is_over && atomic_load(is_over))
			grpc_call_cancel(call->call, NULL);
	grpc_byte_buffer_destroy(message);
}

static enum err take_answer(struct outcall *call, struct buffer *answer)
{
	grpc_slice slice;
	bool fits;

	if (!outcall_take(call, &slice))
		return ERR_MALFORMED;
	fits = buffer_append(answer, outcall_bytes(&slice));
	grpc_slice_unref(slice);
	return fits ? ERR_OK : ERR_REQUEST_TOO_LARGE;
}

static enum err judge(struct outcall *call, const char *address, struct buffer *answer,
		      char problem[ENROL_PROBLEM_BYTES])
{
	struct bytes details = outcall_bytes(&call->details);
	enum err e = ERR_STORAGE;

	if (call->status == GRPC_STATUS_OK)
		e = take_answer(call, answer);
	if (!e)
		return ERR_OK;
	if (memmem(details.data, details.size, DISTRUSTED, strlen(DISTRUSTED))) {
		snprintf(problem, ENROL_PROBLEM_BYTES,
			 "the hub at %.260s is not the one that is known here (certificate verify"
			 " failed): if it was set up anew, use a token of it with `kedge join"
			 " --replace` here; else see the address, and this machine's clock",
			 address);
	} else if (call->status == GRPC_STATUS_UNAVAILABLE ||
		   call->status == GRPC_STATUS_DEADLINE_EXCEEDED) {
		e = ERR_TIMEOUT;
		snprintf(problem, ENROL_PROBLEM_BYTES,
			 "the hub at %s was not reached: is its --sync-listen port open from here?"
			 " (%.*s)",
			 address, (int)details.size, (const char *)details.data);
	} else {
		snprintf(problem, ENROL_PROBLEM_BYTES, "the hub at %s says: %.*s", address,
			 (int)details.size, (const char *)details.data);
	}
	return e;
}

enum err join_call(const char *address, struct bytes ca_pem, struct bytes request,
		   struct buffer *answer, char problem[ENROL_PROBLEM_BYTES])
{
	return join_call_within(JOIN_CALL_MS, NULL, address, ca_pem, request, answer, problem);
}

enum err join_call_within(int64_t wait_ms, const atomic_bool *is_over, const char *address,
			  struct bytes ca_pem, struct bytes request, struct buffer *answer,
			  char problem[ENROL_PROBLEM_BYTES])
{
	char *ca = strndup((const char *)ca_pem.data, ca_pem.size);
	grpc_completion_queue *queue;
	grpc_channel *channel;
	struct outcall call;
	enum err e;

	if (!ca)
		return fault(ERR_NOMEM, "a call to the hub");
	grpc_init();
	queue = grpc_completion_queue_create_for_pluck(NULL);
	channel = open_channel(address, ca);
	outcall_init(&call, channel, queue, ENROL_METHOD, outcall_deadline(wait_ms));
	ask(&call, queue, request, is_over);
	e = judge(&call, address, answer, problem);
	outcall_fini(&call);
	grpc_channel_destroy(channel);
	grpc_completion_queue_shutdown(queue);
	grpc_completion_queue_destroy(queue);
	grpc_shutdown();
	free(ca);
	return e;
}
