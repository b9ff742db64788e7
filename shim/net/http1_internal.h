/* SPDX-License-Identifier: Apache-2.0 */
/* http1_internal.h - the state of one connection, shared by http1.c, which reads requests, and
 * http1_answer.c, which writes responses. */
#ifndef SHIM_NET_HTTP1_INTERNAL_H
#define SHIM_NET_HTTP1_INTERNAL_H

#include "shim/net/http1.h"
#include "shim/net/http1_body.h"
#include "shim/net/http1_fields.h"

#include <http_parser.h>

struct http1_session {
	struct http1_config config;
	http_parser parser;
	struct buffer output; /* responses; the bytes from output_sent on are unsent */
	size_t output_sent;
	size_t output_counted; /* bytes charged to server_config.memory */
	struct buffer stash;   /* input that arrived while the output was full */
	uint64_t request_count;
	bool is_draining;
	bool is_last;	 /* `output` has the connection's last response */
	bool in_request; /* from a request's first byte until its response */
	/* A pending asynchronous response.  No input is parsed meanwhile. */
	struct http_later *later;
	bool is_open;	 /* the pending response has started to stream */
	bool is_chunked; /* the stream uses chunked encoding */
	bool is_broken;	 /* the response cannot be completed, so the connection ends */

	/* The current request. */
	char url[HTTP1_URL_BYTES_MAX + 1];
	size_t url_size;
	size_t header_bytes;
	size_t body_bytes;
	bool keeps_body;
	struct http1_body body; /* used if keeps_body */
	struct http1_fields fields;
};

/* Calls the handler for the current request. */
enum err http1_answer_request(struct http1_session *session);
/* Sends an error response and ends the connection, because the remaining input cannot be parsed. */
enum err http1_refuse(struct http1_session *session, int status, const char *text);

#endif
