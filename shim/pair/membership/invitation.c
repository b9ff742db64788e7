/* SPDX-License-Identifier: Apache-2.0 */
/* invitation.c - the join token, which an operator carries to a new member.  It is "kedgepair1."
 * followed by the Base64 encoding of the member's record and its CRC-32C. The checksum
 * distinguishes a damaged token from a token of another pair. */
#include "shim/base/base64.h"
#include "shim/base/crc32c.h"
#include "shim/base/pasted.h"
#include "shim/pair/record.h"

#include <stdio.h>
#include <string.h>

#define SUM_BYTES 4
#define COPY_IT ". Copy the whole line that `kedge pair create` or `kedge pair replace` printed"

enum err invitation_print(const struct member_record *member, struct buffer *text)
{
	struct buffer whole = BUFFER_INIT(SLOT_BYTES);
	enum err e = member_record_encode(member, &whole);
	uint32_t sum = crc32c(0, buffer_bytes(&whole));

	if (!e && (!buffer_append(&whole, bytes_of(&sum, SUM_BYTES)) ||
		   !buffer_append(text, BYTES_LITERAL(INVITATION_PREFIX)) ||
		   !buffer_reserve(text, BASE64_BYTES(whole.size))))
		e = fault(ERR_NOMEM, "an invitation");
	if (!e)
		text->size += base64_encode((char *)buffer_end(text), buffer_bytes(&whole),
					    BASE64_STANDARD);
	if (whole.data)
		explicit_bzero(whole.data, whole.capacity);
	buffer_fini(&whole);
	return e;
}

static enum err refuse(char *problem, const char *why)
{
	snprintf(problem, PAIR_PROBLEM_BYTES, "%s" COPY_IT, why);
	return ERR_MALFORMED;
}

struct decoded_invitation {
	uint8_t data[INVITATION_BYTES_MAX];
	size_t size;
};

static bool take_whole(void *context, struct bytes letters)
{
	struct decoded_invitation *whole = context;
	size_t count;
	uint32_t sum;

	if (letters.size > sizeof(whole->data) ||
	    !base64_decode(whole->data, letters, BASE64_STANDARD, &count) || count <= SUM_BYTES)
		return false;
	whole->size = count - SUM_BYTES;
	memcpy(&sum, whole->data + whole->size, SUM_BYTES);
	return sum == crc32c(0, bytes_of(whole->data, whole->size));
}

enum err invitation_parse(struct bytes text, struct member_record *ret_member,
			  char problem[PAIR_PROBLEM_BYTES])
{
	struct decoded_invitation whole = {.size = 0};
	enum pasted found = pasted_find(text, INVITATION_PREFIX, take_whole, &whole);
	uint32_t version;
	enum err e = ERR_OK;

	if (found == PASTED_OTHER && text.size && memmem(text.data, text.size, "kedge1.", 7)) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot use the token: it connects a site to a hub. Pass it to `kedge "
			 "join`");
		return ERR_MALFORMED;
	}
	if (found == PASTED_OTHER)
		return refuse(
			problem,
			"cannot find a token in the input: a token begins with \"" INVITATION_PREFIX
			"\"");
	if (found == PASTED_TORN)
		return refuse(problem, "cannot read the token: characters are missing or changed");
	if (member_record_decode(bytes_of(whole.data, whole.size), ret_member, &version)) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot read the token: its format is unknown. Install the same version "
			 "of kedge"
			 " as on the other member");
		e = ERR_MALFORMED;
	}
	explicit_bzero(&whole, sizeof(whole));
	return e;
}
