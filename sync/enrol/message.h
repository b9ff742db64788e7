/* SPDX-License-Identifier: Apache-2.0 */
/* message.h - request, answer and token as bytes (api/proto/enrol.proto).  Internal to sync/enrol.
 *
 * Ownership: what is decoded points into the bytes it came from; a token is a value.
 * Errors: MALFORMED for anything that no kedge of this version sends; NOMEM.
 * What is decoded has its form (sizes, names, addresses); whether it is true is the caller's. */
#ifndef SYNC_ENROL_MESSAGE_H
#define SYNC_ENROL_MESSAGE_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/enrol/hub.h"
#include "sync/enrol/token.h"

struct enrol_request {
	struct bytes name;
	struct bytes csr;
	struct bytes proof;	   /* empty: a renewal */
	struct bytes endorsements; /* by former keys of the site; see key.h */
};

struct enrol_answer {
	struct bytes certificate;
	struct bytes ca[ENROL_CAS_MAX];
	size_t ca_count;
	struct site cluster;
	uint32_t is_shared; /* 0 or 1 (struct enrol_identity) */
	int64_t issued_s;
};

enum err enrol_request_encode(const struct enrol_request *request, struct buffer *buffer);
enum err enrol_request_decode(struct bytes bytes, struct enrol_request *ret_request);
enum err enrol_answer_encode(const struct enrol_answer *answer, struct buffer *buffer);
enum err enrol_answer_decode(struct bytes bytes, struct enrol_answer *ret_answer);
enum err token_encode(const struct token *token, struct buffer *buffer);
enum err token_decode(struct bytes bytes, struct token *ret_token);

#endif
