/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/outgoing_call.h"

#include <grpc/byte_buffer_reader.h>

gpr_timespec outgoing_call_deadline(int64_t in_ms)
{
	return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
			    gpr_time_from_millis(in_ms, GPR_TIMESPAN));
}

void outgoing_call_init(struct outgoing_call *out, grpc_channel *channel,
			grpc_completion_queue *queue, const char *method, gpr_timespec deadline)
{
	*out = (struct outgoing_call){.status = GRPC_STATUS_UNKNOWN, .details = grpc_empty_slice()};
	grpc_metadata_array_init(&out->initial);
	grpc_metadata_array_init(&out->trailing);
	out->call = grpc_channel_create_call(channel, NULL, GRPC_PROPAGATE_DEFAULTS, queue,
					     grpc_slice_from_static_string(method), NULL, deadline,
					     NULL);
}

grpc_op outgoing_call_status_op(struct outgoing_call *out)
{
	return (grpc_op){.op = GRPC_OP_RECV_STATUS_ON_CLIENT,
			 .data.recv_status_on_client = {.trailing_metadata = &out->trailing,
							.status = &out->status,
							.status_details = &out->details}};
}

bool outgoing_call_start_unary(struct outgoing_call *out, grpc_metadata *metadata,
			       grpc_byte_buffer *request)
{
	const grpc_op ops[] = {
		{.op = GRPC_OP_SEND_INITIAL_METADATA,
		 .data.send_initial_metadata = {.count = metadata != NULL, .metadata = metadata}},
		{.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = request},
		{.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT},
		{.op = GRPC_OP_RECV_INITIAL_METADATA,
		 .data.recv_initial_metadata.recv_initial_metadata = &out->initial},
		{.op = GRPC_OP_RECV_MESSAGE, .data.recv_message.recv_message = &out->message},
		outgoing_call_status_op(out),
	};

	return grpc_call_start_batch(out->call, ops, sizeof(ops) / sizeof(*ops), out, NULL) ==
	       GRPC_CALL_OK;
}

bool outgoing_call_take(struct outgoing_call *out, grpc_slice *ret_message)
{
	grpc_byte_buffer_reader reader;
	bool is_there = out->message && grpc_byte_buffer_reader_init(&reader, out->message);

	if (is_there) {
		*ret_message = grpc_byte_buffer_reader_readall(&reader);
		grpc_byte_buffer_reader_destroy(&reader);
	}
	grpc_byte_buffer_destroy(out->message);
	out->message = NULL;
	return is_there;
}

void outgoing_call_fini(struct outgoing_call *out)
{
	if (!out->call)
		return;
	grpc_call_unref(out->call);
	grpc_metadata_array_destroy(&out->initial);
	grpc_metadata_array_destroy(&out->trailing);
	grpc_byte_buffer_destroy(out->message);
	grpc_slice_unref(out->details);
}
