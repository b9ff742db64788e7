/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/outcall.h"

#include <grpc/byte_buffer_reader.h>

gpr_timespec outcall_deadline(int64_t in_ms)
{
	return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
			    gpr_time_from_millis(in_ms, GPR_TIMESPAN));
}

void outcall_init(struct outcall *outcall, grpc_channel *channel, grpc_completion_queue *queue,
		  const char *method, gpr_timespec deadline)
{
	*outcall = (struct outcall){.status = GRPC_STATUS_UNKNOWN, .details = grpc_empty_slice()};
	grpc_metadata_array_init(&outcall->initial);
	grpc_metadata_array_init(&outcall->trailing);
	outcall->call = grpc_channel_create_call(channel, NULL, GRPC_PROPAGATE_DEFAULTS, queue,
						 grpc_slice_from_static_string(method), NULL,
						 deadline, NULL);
}

grpc_op outcall_end_op(struct outcall *outcall)
{
	return (grpc_op){.op = GRPC_OP_RECV_STATUS_ON_CLIENT,
			 .data.recv_status_on_client = {.trailing_metadata = &outcall->trailing,
							.status = &outcall->status,
							.status_details = &outcall->details}};
}

bool outcall_ask(struct outcall *outcall, grpc_metadata *metadata, grpc_byte_buffer *request)
{
	const grpc_op ops[] = {
		{.op = GRPC_OP_SEND_INITIAL_METADATA,
		 .data.send_initial_metadata = {.count = metadata != NULL, .metadata = metadata}},
		{.op = GRPC_OP_SEND_MESSAGE, .data.send_message.send_message = request},
		{.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT},
		{.op = GRPC_OP_RECV_INITIAL_METADATA,
		 .data.recv_initial_metadata.recv_initial_metadata = &outcall->initial},
		{.op = GRPC_OP_RECV_MESSAGE, .data.recv_message.recv_message = &outcall->message},
		outcall_end_op(outcall),
	};

	return grpc_call_start_batch(outcall->call, ops, sizeof(ops) / sizeof(*ops), outcall,
				     NULL) == GRPC_CALL_OK;
}

bool outcall_take(struct outcall *outcall, grpc_slice *ret_message)
{
	grpc_byte_buffer_reader reader;
	bool is_there = outcall->message && grpc_byte_buffer_reader_init(&reader, outcall->message);

	if (is_there) {
		*ret_message = grpc_byte_buffer_reader_readall(&reader);
		grpc_byte_buffer_reader_destroy(&reader);
	}
	grpc_byte_buffer_destroy(outcall->message);
	outcall->message = NULL;
	return is_there;
}

void outcall_fini(struct outcall *outcall)
{
	if (!outcall->call)
		return;
	grpc_call_unref(outcall->call);
	grpc_metadata_array_destroy(&outcall->initial);
	grpc_metadata_array_destroy(&outcall->trailing);
	grpc_byte_buffer_destroy(outcall->message);
	grpc_slice_unref(outcall->details);
}
