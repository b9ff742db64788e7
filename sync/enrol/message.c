/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/message.h"

#include "sync/core/message/table.h"
#include "sync/enrol/key.h"
#include "sync/enrol/text.h"

#include <assert.h>

#define ROWS(parts) (parts), sizeof(parts) / sizeof(*(parts))

static enum err encode(const struct message_field *parts, size_t count, const void *from,
		       struct buffer *buffer)
{
	struct coding coding = {.err = ERR_OK};

	put_parts(&coding, parts, count, from, buffer);
	return coding.err;
}

static bool decode(const struct message_field *parts, size_t count, struct bytes bytes,
		   struct arena *arena, void *into)
{
	struct coding coding = {.arena = arena};

	arena_init(arena, ENROL_MESSAGE_BYTES_MAX);
	return bytes.size <= ENROL_MESSAGE_BYTES_MAX &&
	       take_parts(&coding, parts, count, bytes, into);
}

static const struct message_field run = {.type = PART_BYTES};

/* --- request ---------------------------------------------------------------------------------- */

static const struct message_field request_parts[] = {
	[1] = PART(BYTES, enrol_request, name),
	[2] = PART(BYTES, enrol_request, csr),
	[3] = PART(BYTES, enrol_request, proof),
	[4] = PART(BYTES, enrol_request, endorsements),
};

enum err enrol_request_encode(const struct enrol_request *request, struct buffer *buffer)
{
	return encode(ROWS(request_parts), request, buffer);
}

enum err enrol_request_decode(struct bytes bytes, struct enrol_request *ret_request)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct enrol_request request = {0};
	struct arena arena;
	bool ok = decode(ROWS(request_parts), bytes, &arena, &request) && request.csr.size &&
		  site_name_is_valid(request.name, problem) &&
		  (!request.proof.size || request.proof.size == PROOF_BYTES);

	arena_fini(&arena);
	if (!ok)
		return ERR_MALFORMED;
	*ret_request = request;
	return ERR_OK;
}

/* --- answer ----------------------------------------------------------------------------------- */

struct wire_answer { /* its list is elsewhere */
	struct enrol_answer answer;
	struct bytes *ca;
	size_t ca_count;
};

static const struct message_field answer_parts[] = {
	[1] = PART(BYTES, enrol_answer, certificate),
	[2] = LIST(wire_answer, ca, ca_count, ENROL_CAS_MAX, run),
	[3] = PART_TO(ARRAY, enrol_answer, cluster, SITE_BYTES),
	[4] = PART_TO(U32, enrol_answer, is_shared, 1),
	[5] = PART_TO(I64, enrol_answer, issued_s, ENROL_TIME_S_MAX),
};

enum err enrol_answer_encode(const struct enrol_answer *answer, struct buffer *buffer)
{
	struct wire_answer wire = {*answer, (struct bytes *)answer->ca, answer->ca_count};

	return encode(ROWS(answer_parts), &wire, buffer);
}

enum err enrol_answer_decode(struct bytes bytes, struct enrol_answer *ret_answer)
{
	static const struct site none;
	struct wire_answer wire = {.ca = NULL};
	struct enrol_answer *answer = &wire.answer;
	struct arena arena;
	bool ok = decode(ROWS(answer_parts), bytes, &arena, &wire) && answer->certificate.size &&
		  wire.ca_count && answer->issued_s &&
		  memcmp(&answer->cluster, &none, sizeof(none)) != 0;

	if (ok) {
		memcpy(answer->ca, wire.ca, wire.ca_count * sizeof(*wire.ca));
		answer->ca_count = wire.ca_count;
		*ret_answer = *answer;
	}
	arena_fini(&arena);
	return ok ? ERR_OK : ERR_MALFORMED;
}

/* --- token ------------------------------------------------------------------------------------ */

struct wire_token {
	struct bytes name;
	struct bytes ca;
	uint8_t secret[TOKEN_SECRET_BYTES];
	int64_t expires_s;
	struct bytes *addresses;
	size_t count;
	bool is_replacement;
	enum name_source name_from;
};

static const struct message_field token_parts[] = {
	[1] = PART(BYTES, wire_token, name),
	[2] = PART(BYTES, wire_token, ca),
	[3] = PART_TO(ARRAY, wire_token, secret, TOKEN_SECRET_BYTES),
	[4] = PART_TO(I64, wire_token, expires_s, ENROL_TIME_S_MAX),
	[5] = LIST(wire_token, addresses, count, ENROL_ADDRESSES_MAX, run),
	[6] = PART(BOOL, wire_token, is_replacement),
	[7] = PART_TO(ENUM, wire_token, name_from, NAME_FROM_MAC),
};

enum err token_encode(const struct token *token, struct buffer *buffer)
{
	struct bytes addresses[ENROL_ADDRESSES_MAX];
	struct wire_token wire = {.name = bytes_of_string(token->name),
				  .ca = bytes_of(token->ca, token->ca_bytes),
				  .expires_s = token->expires_s,
				  .addresses = addresses,
				  .count = token->address_count,
				  .is_replacement = token->is_replacement,
				  .name_from = token->name_from};

	assert(wire.count <= ENROL_ADDRESSES_MAX);
	/* All room at once: a buffer that grows leaves the secret where it was before. */
	if (!buffer_reserve(buffer, buffer->bytes_max - buffer->size))
		return fault(ERR_NOMEM, "a token");
	memcpy(wire.secret, token->secret, sizeof(wire.secret));
	for (size_t i = 0; i < wire.count; i++)
		addresses[i] = bytes_of_string(token->addresses[i]);
	return encode(ROWS(token_parts), &wire, buffer);
}

static bool take_token(const struct wire_token *wire, struct token *token)
{
	static const uint8_t no_secret[TOKEN_SECRET_BYTES];
	char problem[ENROL_PROBLEM_BYTES];
	bool has_valid_name =
		wire->name_from ? !wire->name.size : site_name_is_valid(wire->name, problem);

	if (!has_valid_name || !wire->ca.size || wire->ca.size > ENROL_CERTIFICATE_BYTES_MAX ||
	    !wire->expires_s || !wire->count || !memcmp(wire->secret, no_secret, sizeof(no_secret)))
		return false;
	*token = (struct token){.ca_bytes = wire->ca.size,
				.expires_s = wire->expires_s,
				.is_replacement = wire->is_replacement,
				.name_from = wire->name_from};
	if (wire->name.size)
		take_text(wire->name, token->name, sizeof(token->name));
	memcpy(token->ca, wire->ca.data, wire->ca.size);
	memcpy(token->secret, wire->secret, sizeof(wire->secret));
	for (size_t i = 0; i < wire->count; i++) {
		if (!hub_address_is_valid(wire->addresses[i], problem))
			return false;
		take_text(wire->addresses[i], token->addresses[token->address_count++],
			  sizeof(token->addresses[0]));
	}
	return true;
}

enum err token_decode(struct bytes bytes, struct token *ret_token)
{
	struct wire_token wire = {.count = 0};
	struct token token;
	struct arena arena;
	bool ok = decode(ROWS(token_parts), bytes, &arena, &wire) && take_token(&wire, &token);

	arena_fini(&arena);
	if (!ok)
		return ERR_MALFORMED;
	*ret_token = token;
	return ERR_OK;
}
