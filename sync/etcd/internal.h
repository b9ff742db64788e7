/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - the connections of an etcd client, shared by the files of sync/etcd. */
#ifndef SYNC_ETCD_INTERNAL_H
#define SYNC_ETCD_INTERNAL_H

#include "api/proto/rpc.pb-c.h"
#include "sync/etcd/client.h"
#include "sync/etcd/credentials.h"
#include "sync/etcd/endpoint.h"
#include "sync/etcd/kv.h"
#include "sync/link/outgoing_call.h"

#include <grpc/grpc.h>

struct etcd_client {
	struct endpoint endpoints[ETCD_ENDPOINTS_MAX];
	grpc_channel *channels[ETCD_ENDPOINTS_MAX]; /* NULL until first used */
	size_t count;
	size_t at; /* the current endpoint, which is tried first */
	bool has_answered;
	struct etcd_patience patience;
	struct etcd_access access;
	char *token; /* the auth token; NULL if none is needed, or before the login */
	grpc_channel_credentials *credentials; /* NULL: no endpoint has TLS */
	struct certificate_files files;
	grpc_completion_queue *queue;
	grpc_slice answer; /* the response to the last call, or the newest message of a stream */
};

/* Returns the channel of the current endpoint. */
grpc_channel *client_channel(struct etcd_client *client);
/* Whether the status is transient: the request was not applied or its outcome is unknown, and may
 * succeed at another endpoint or later.  A call that returns such a status has already switched to
 * the next endpoint. */
bool client_is_transient(enum status status);
/* Switches to the next endpoint, and gives it time to connect. */
void client_next_endpoint(struct etcd_client *client);

/* One request to the current endpoint, and its response.  Several calls may be in progress. */
struct client_call {
	struct outgoing_call out;
	bool is_begun;
	grpc_metadata token;
	size_t token_count;
};

void client_begin(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		  struct client_call *call);
/* Waits for the call.  The client owns the response, which is valid until the next one. */
enum status client_end(struct etcd_client *client, struct client_call *call, char *problem);

/* Makes one attempt, at the current endpoint. */
enum status client_ask_once(struct etcd_client *client, const char *method,
			    grpc_byte_buffer *request, char *problem);
/* Tries the endpoints until one answers.  The client owns the response. */
enum status client_ask(struct etcd_client *client, const char *method, grpc_byte_buffer *request,
		       char *problem);

grpc_byte_buffer *client_pack(const ProtobufCMessage *request);
/* Makes the received message the client's response, replacing the previous one. */
bool client_keep(struct etcd_client *client, struct outgoing_call *call);
/* Describes in `problem` how a call ended.  `instead` is used if etcd sent no error text. */
void client_describe_end(const struct etcd_client *client, const struct outgoing_call *call,
			 enum status status, const char *instead, char *problem);
struct bytes client_answer(const struct etcd_client *client);
/* Describes in `problem` a response that is not valid for etcd. */
enum status client_not_understood(const struct etcd_client *client, char *problem);

enum status client_no_memory(char *problem);
/* Reads a ResponseHeader.  An output whose field is absent keeps its value. */
void client_read_header(struct bytes header, uint64_t *cluster, int64_t *revision);

void range_request_init(Etcdserverpb__RangeRequest *request, const struct range_op *op);
/* Reads a RangeResponse, or returns false if it is malformed.  Stores only the keys that fit the
 * page's capacity, but `kv_count` counts all, so a call with an empty page finds the size. */
bool range_response_read(struct bytes response, struct etcd_page *page);

static inline ProtobufCBinaryData client_binary(struct bytes bytes)
{
	return (ProtobufCBinaryData){.len = bytes.size, .data = (uint8_t *)(uintptr_t)bytes.data};
}

#endif
