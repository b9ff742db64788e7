/* SPDX-License-Identifier: Apache-2.0 */
/* invitation.c - the join token, which an operator carries to a new member.  It is "kedgepair1."
 * followed by the Base64 encoding of the member's record and its CRC-32C. The checksum
 * distinguishes a damaged token from a token of another pair. */
#include "shim/base/pasted.h"
#include "shim/pair/record.h"

#include <stdio.h>
#include <string.h>

#define COPY_IT ". Copy the whole line that `kedge pair create` or `kedge pair replace` printed"

enum err invitation_print(const struct member_record *member, struct buffer *text)
{
	struct buffer whole = BUFFER_INIT(SLOT_BYTES);
	enum err e = member_record_encode(member, &whole);

	if (!e && !pasted_encode(text, INVITATION_PREFIX, buffer_bytes(&whole)))
		e = fault(ERR_NOMEM, "an invitation");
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

enum err invitation_parse(struct bytes text, struct member_record *ret_member,
			  char problem[PAIR_PROBLEM_BYTES])
{
	struct pasted_payload whole = {.size = 0};
	enum pasted found = pasted_decode(text, INVITATION_PREFIX, &whole);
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
