/* SPDX-License-Identifier: Apache-2.0 */
/* token.h - an invitation: one line that a person carries from the hub to a site.
 *
 * "kedge1." and base64url of a protobuf message (api/proto/enrol.proto) and its CRC-32C: so a torn
 * copy is told apart from a token that the hub does not know.  It holds the hub's CA certificate
 * itself, so the first connection is as safe as every later one, and a secret of 256 bits: the
 * private half of an Ed25519 key, of which the hub keeps the public half.
 *
 * Pure values, no ownership.  Errors: MALFORMED and a text for people; NOMEM (a fault).
 * Limits: sync/core/limits.h, ENROL_*. */
#ifndef SYNC_ENROL_TOKEN_H
#define SYNC_ENROL_TOKEN_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/enrol/machine_name.h"

#define TOKEN_PREFIX "kedge1."
#define TOKEN_SECRET_BYTES 32

struct token {
	char name[ENROL_NAME_BYTES_MAX + 1];
	uint8_t ca[ENROL_CERTIFICATE_BYTES_MAX]; /* DER */
	size_t ca_bytes;
	uint8_t secret[TOKEN_SECRET_BYTES];
	int64_t expires_s; /* Unix, by the hub's clock */
	char addresses[ENROL_ADDRESSES_MAX][ENROL_ADDRESS_BYTES_MAX + 1]; /* by preference */
	size_t address_count;						  /* 1 at least */
	bool is_replacement; /* The token is from `kedge site replace`. */
	/* Not NAME_FROM_TOKEN: a batch token, whose name is empty until the machine fills it in. */
	enum name_source name_from;
};

/* Without a newline. */
enum err token_print(const struct token *token, struct buffer *buffer);
/* Of all that was pasted (shim/base/pasted.h). */
enum err token_parse(struct bytes text, struct token *ret_token, char problem[ENROL_PROBLEM_BYTES]);

#endif
