/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/token.h"

#include "api/json_text.h"
#include "shim/base/base64.h"
#include "shim/base/crc32c.h"
#include "shim/base/pasted.h"
#include "shim/base/slice.h"
#include "sync/enrol/certificate.h"
#include "sync/enrol/file.h"
#include "sync/enrol/message.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#include <ctype.h>

#define CHECKSUM_BYTES 4
#define TOKEN_WORDS ". Copy the whole line that `kedge site add` printed"

/* --- base64url, without padding (RFC 4648, section 5) ----------------------------------------- */

static bool put_base64(struct bytes from, struct buffer *text)
{
	if (!buffer_reserve(text, BASE64_BYTES(from.size)))
		return false;
	text->size += base64_encode((char *)buffer_end(text), from, BASE64_URL);
	return true;
}

/* Into a buffer that is empty.  The other alphabet is not ours. */
static bool take_base64(struct bytes text, struct buffer *to)
{
	return text.size && !memchr(text.data, '+', text.size) &&
	       !memchr(text.data, '/', text.size) && buffer_append(to, text) &&
	       json_text_base64(buffer_end(to) - to->size, &to->size);
}

/* --- tokens ----------------------------------------------------------------------------------- */

enum err token_print(const struct token *token, struct buffer *buffer)
{
	struct buffer whole = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	enum err e = token_encode(token, &whole);
	uint32_t sum = e ? 0 : crc32c(0, buffer_bytes(&whole));
	uint8_t checksum[CHECKSUM_BYTES] = {(uint8_t)(sum >> 24), (uint8_t)(sum >> 16),
					    (uint8_t)(sum >> 8), (uint8_t)sum};

	if (!e && (!buffer_append(&whole, bytes_of(checksum, CHECKSUM_BYTES)) ||
		   !buffer_append(buffer, BYTES_LITERAL(TOKEN_PREFIX)) ||
		   !put_base64(buffer_bytes(&whole), buffer)))
		e = fault(ERR_NOMEM, "a token");
	secret_fini(&whole);
	return e;
}

/* Why there is none in the text. */
static enum err refuse(struct bytes text, char problem[ENROL_PROBLEM_BYTES])
{
	if (!text.size)
		return problem_say(problem, ERR_MALFORMED, "the token is empty" TOKEN_WORDS);
	if (memchr(text.data, 0, text.size))
		return problem_say(problem, ERR_MALFORMED,
				   "the token contains NUL bytes. Save it in UTF-8, not in UTF-16");
	if (memmem(text.data, text.size, "kedgepair1.", 11))
		return problem_say(problem, ERR_MALFORMED,
				   "this token is for the second member of a pair. Use it with "
				   "`kedge pair join -`");
	if (text.size > 7 && !memcmp(text.data, "kedge", 5) && isdigit(text.data[5]))
		return problem_say(problem, ERR_MALFORMED,
				   "the token has the format %.7s of a newer kedge. Install the "
				   "hub's version of kedge, or a later one, on this machine",
				   (const char *)text.data);
	return problem_say(problem, ERR_MALFORMED,
			   "the token does not begin with " TOKEN_PREFIX TOKEN_WORDS);
}

static bool has_sound_checksum(struct bytes whole)
{
	const uint8_t *at;
	uint32_t sum;

	if (whole.size < CHECKSUM_BYTES)
		return false;
	at = whole.data + whole.size - CHECKSUM_BYTES;
	sum = (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
	return sum == crc32c(0, bytes_of(whole.data, whole.size - CHECKSUM_BYTES));
}

static enum err take_whole(struct bytes whole, struct token *ret_token,
			   char problem[ENROL_PROBLEM_BYTES])
{
	X509 *ca;

	if (token_decode(bytes_of(whole.data, whole.size - CHECKSUM_BYTES), ret_token))
		return problem_say(problem, ERR_MALFORMED,
				   "the token is complete, but this version of kedge cannot decode "
				   "it. Install the hub's version on this machine");
	ca = certificate_of_der(bytes_of(ret_token->ca, ret_token->ca_bytes));
	X509_free(ca);
	return ca ? ERR_OK
		  : problem_say(problem, ERR_MALFORMED,
				"the token is complete, but its CA certificate cannot be decoded. "
				"Install the hub's version of kedge on this machine");
}

static bool is_whole(void *context, struct bytes text)
{
	struct buffer *whole = context;

	whole->size = 0;
	return take_base64(text, whole) && has_sound_checksum(buffer_bytes(whole));
}

enum err token_parse(struct bytes text, struct token *ret_token, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer whole = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	enum pasted found = pasted_find(text, TOKEN_PREFIX, is_whole, &whole);
	enum err e;

	if (found == PASTED_WHOLE)
		e = take_whole(buffer_bytes(&whole), ret_token, problem);
	else if (found == PASTED_OTHER)
		e = refuse(slice_trim(text), problem);
	else
		e = problem_say(problem, ERR_MALFORMED,
				"the token is incomplete or altered" TOKEN_WORDS);
	secret_fini(&whole);
	return e;
}
