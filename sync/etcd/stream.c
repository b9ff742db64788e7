/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/stream.h"

#include "sync/etcd/account.h"
#include "sync/etcd/internal.h"

#include <grpc/byte_buffer.h>
#include <stdlib.h>

struct etcd_stream {
	struct etcd_client *client;
	struct outgoing_call out;
	grpc_byte_buffer *request;
	bool asks_once;
	bool has_begun;
	bool has_ended;			   /* the call's status and details have arrived */
	char at_start, at_message, at_end; /* their addresses are the completion queue's tags */
};

static void await(const struct etcd_stream *stream, void *what)
{
	grpc_completion_queue_pluck(stream->client->queue, what,
				    gpr_inf_future(GPR_CLOCK_MONOTONIC), NULL);
}

static void begin(struct etcd_stream *stream)
{
	/* A member that has lost its leader ends the stream, instead of being silent. */
	grpc_metadata metadata[2] = {{.key = grpc_slice_from_static_string("hasleader"),
				      .value = grpc_slice_from_static_string("true")}};
	size_t tokens = account_metadata(stream->client, &metadata[1]);
	grpc_op start[] = {
		{.op = GRPC_OP_SEND_INITIAL_METADATA,
		 .data.send_initial_metadata = {.count = 1 + tokens, .metadata = metadata}},
		{.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = stream->request},
		{.op = GRPC_OP_RECV_INITIAL_METADATA,
		 .data.recv_initial_metadata.recv_initial_metadata = &stream->out.initial},
		{.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT},
	};
	size_t count = sizeof(start) / sizeof(*start) - (stream->asks_once ? 0 : 1);
	grpc_op end = outgoing_call_status_op(&stream->out);

	grpc_call_start_batch(stream->out.call, &end, 1, &stream->at_end, NULL);
	grpc_call_start_batch(stream->out.call, start, count, &stream->at_start, NULL);
	stream->has_begun = true;
	await(stream, &stream->at_start);
	if (tokens)
		grpc_slice_unref(metadata[1].value);
}

struct etcd_stream *etcd_stream_open(struct etcd_client *client, const char *method,
				     const ProtobufCMessage *request, bool asks_once)
{
	struct etcd_stream *stream = calloc(1, sizeof(*stream));

	if (!stream)
		return NULL;
	stream->asks_once = asks_once;
	stream->client = client;
	stream->request = client_pack(request);
	outgoing_call_init(&stream->out, client_channel(client), client->queue, method,
			   gpr_inf_future(GPR_CLOCK_MONOTONIC));
	return stream;
}

static enum status end_read(struct etcd_stream *stream, char *problem)
{
	enum status status;

	if (!stream->has_ended)
		await(stream, &stream->at_end);
	stream->has_ended = true;
	status = (enum status)stream->out.status;
	client_describe_end(stream->client, &stream->out, status, "the server closed the stream",
			    problem);
	return status == STATUS_OK ? STATUS_UNAVAILABLE : status;
}

enum status etcd_stream_next(struct etcd_stream *stream, struct bytes *ret_message,
			     char problem[STORE_PROBLEM_BYTES])
{
	grpc_op op = {.op = GRPC_OP_RECV_MESSAGE,
		      .data.recv_message.recv_message = &stream->out.message};

	if (!stream->has_begun)
		begin(stream);
	if (stream->has_ended || grpc_call_start_batch(stream->out.call, &op, 1,
						       &stream->at_message, NULL) != GRPC_CALL_OK)
		return end_read(stream, problem);
	await(stream, &stream->at_message);
	if (!client_keep(stream->client, &stream->out))
		return end_read(stream, problem);
	stream->client->has_answered = true;
	*ret_message = client_answer(stream->client);
	return STATUS_OK;
}

bool etcd_stream_is_done(const struct etcd_stream *stream)
{
	return stream->has_ended && stream->out.status == GRPC_STATUS_OK;
}

void etcd_stream_cancel(struct etcd_stream *stream)
{
	grpc_call_cancel(stream->out.call, NULL);
}

void etcd_stream_close(struct etcd_stream *stream)
{
	if (!stream)
		return;
	if (stream->has_begun && !stream->has_ended) {
		grpc_call_cancel(stream->out.call, NULL);
		await(stream, &stream->at_end);
	}
	outgoing_call_fini(&stream->out);
	grpc_byte_buffer_destroy(stream->request);
	free(stream);
}
