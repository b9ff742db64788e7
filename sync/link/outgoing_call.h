/* SPDX-License-Identifier: Apache-2.0 */
/* outgoing_call.h - an outgoing gRPC call, to a hub or to an etcd.
 *
 * Ownership: outgoing_call_init() .. outgoing_call_fini().  Threads: one at a time. */
#ifndef SYNC_LINK_OUTGOING_CALL_H
#define SYNC_LINK_OUTGOING_CALL_H

#include "shim/base/bytes.h"

#include <grpc/grpc.h>

/* Initializers for gRPC channel arguments. */
#define INT_ARG(name, number)                                                                      \
	{                                                                                          \
		.type = GRPC_ARG_INTEGER, .key = (char *)(uintptr_t)(name),                        \
		.value.integer = (number)                                                          \
	}
#define TEXT_ARG(name, text)                                                                       \
	{                                                                                          \
		.type = GRPC_ARG_STRING, .key = (char *)(uintptr_t)(name),                         \
		.value.string = (char *)(uintptr_t)(text)                                          \
	}
struct outgoing_call {
	grpc_call *call;
	grpc_metadata_array initial, trailing;
	grpc_byte_buffer *message; /* the received message, or NULL */
	grpc_status_code status;
	grpc_slice details;
};

gpr_timespec outgoing_call_deadline(int64_t in_ms);
/* The string `method` must outlive the call. */
void outgoing_call_init(struct outgoing_call *out, grpc_channel *channel,
			grpc_completion_queue *queue, const char *method, gpr_timespec deadline);
/* Starts a unary call.  Streaming calls start their own batches.  The queue returns the address of
 * the struct as the tag when the call is complete.  metadata: one entry, or NULL. */
bool outgoing_call_start_unary(struct outgoing_call *out, grpc_metadata *metadata,
			       grpc_byte_buffer *request);
/* Returns the operation that receives the status and its details. */
grpc_op outgoing_call_status_op(struct outgoing_call *out);
/* Takes the received message as one slice, which the caller releases.  Returns false if there is
 * none. */
bool outgoing_call_take(struct outgoing_call *out, grpc_slice *ret_message);
void outgoing_call_fini(struct outgoing_call *out);

static inline struct bytes outgoing_call_bytes(const grpc_slice *slice)
{
	return bytes_of(GRPC_SLICE_START_PTR(*slice), GRPC_SLICE_LENGTH(*slice));
}

#endif
