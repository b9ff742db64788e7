/* SPDX-License-Identifier: Apache-2.0 */
/* outcall.h - a call that this side makes through gRPC: to a hub, or to an etcd.
 *
 * Ownership: outcall_init() .. outcall_fini().  Threads: one at a time. */
#ifndef SYNC_LINK_OUTCALL_H
#define SYNC_LINK_OUTCALL_H

#include "shim/base/bytes.h"

#include <grpc/grpc.h>

/* Settings of gRPC's channels, written as values. */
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
struct outcall {
	grpc_call *call;
	grpc_metadata_array initial, trailing;
	grpc_byte_buffer *message; /* that came; NULL: none */
	grpc_status_code status;
	grpc_slice details;
};

gpr_timespec outcall_deadline(int64_t in_ms);
/* The method's text stays. */
void outcall_init(struct outcall *outcall, grpc_channel *channel, grpc_completion_queue *queue,
		  const char *method, gpr_timespec deadline);
/* One request and one answer; streams begin in ways of their own.
 * The queue gives the struct's address when all has come.  metadata: one entry, or NULL. */
bool outcall_ask(struct outcall *outcall, grpc_metadata *metadata, grpc_byte_buffer *request);
/* What asks for status and details. */
grpc_op outcall_end_op(struct outcall *outcall);
/* Takes the message that came, as one slice for the caller to release; false: there is none. */
bool outcall_take(struct outcall *outcall, grpc_slice *ret_message);
void outcall_fini(struct outcall *outcall);

static inline struct bytes outcall_bytes(const grpc_slice *slice)
{
	return bytes_of(GRPC_SLICE_START_PTR(*slice), GRPC_SLICE_LENGTH(*slice));
}

#endif
