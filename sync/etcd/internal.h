/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the files of sync/etcd share: a client's connections. */
#ifndef SYNC_ETCD_INTERNAL_H
#define SYNC_ETCD_INTERNAL_H

#include "sync/etcd/client.h"
#include "sync/etcd/credentials.h"
#include "sync/etcd/endpoint.h"
#include "sync/link/outcall.h"

#include <grpc/grpc.h>

struct etcd_client {
	struct endpoint endpoints[ETCD_ENDPOINTS_MAX];
	grpc_channel *channels[ETCD_ENDPOINTS_MAX]; /* NULL until it is used */
	size_t count;
	size_t at; /* the one that is asked first */
	bool has_answered;
	struct etcd_patience patience;
	struct etcd_access access;
	char *token;			       /* of its user; NULL: none is needed, or known yet */
	grpc_channel_credentials *credentials; /* NULL: no endpoint has TLS */
	struct certificate_files files;
	grpc_completion_queue *queue;
	grpc_slice answer; /* to the last call; or a stream's newest message */
};

/* Of the endpoint at which the client is. */
grpc_channel *client_channel(struct etcd_client *client);
/* Nobody did what was asked for, or nobody knows: another may, or the same one later. Who is
 * told so by a call is at the next one already. */
bool client_is_passing(enum status status);
/* The next one is asked from now on; gives it time to be connected. */
void client_move_on(struct etcd_client *client);

/* One question to that endpoint, and its answer; several may be under way. */
struct client_call {
	struct outcall out;
	bool is_begun;
	grpc_metadata token;
	size_t token_count;
};

void client_begin(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		  struct client_call *call);
/* Waits for it.  The answer is the client's, until the next one. */
enum status client_end(struct etcd_client *client, struct client_call *call, char *problem);

/* One try, at the endpoint at which the client is. */
enum status client_ask_once(struct etcd_client *client, const char *method,
			    grpc_byte_buffer *request, char *problem);
/* At whichever endpoint answers; the answer is the client's. */
enum status client_ask(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		       char *problem);

grpc_byte_buffer *client_pack(const ProtobufCMessage *request);
/* The message that came becomes the client's answer, in place of the one before. */
bool client_keep(struct etcd_client *client, struct outcall *call);
/* How a call ended, in words; instead: where the etcd has said none. */
void client_say_end(const struct etcd_client *client, const struct outcall *call,
		    enum status status, const char *instead, char *problem);
struct bytes client_answer(const struct etcd_client *client);
/* An answer that no etcd gives, in words. */
enum status client_not_understood(const struct etcd_client *client, char *problem);

enum status client_no_memory(char *problem);
/* Of a ResponseHeader; what is not there stays. */
void client_read_header(struct bytes header, uint64_t *cluster, int64_t *revision);

static inline ProtobufCBinaryData client_binary(struct bytes bytes)
{
	return (ProtobufCBinaryData){.len = bytes.size, .data = (uint8_t *)(uintptr_t)bytes.data};
}

#endif
