/* SPDX-License-Identifier: Apache-2.0 */
/* invitation.c - the record of a box that has yet to join, as a line that a person carries there:
 * "kedgepair1." and base64 of the record and its CRC-32C, so that a torn copy is told apart from
 * one of another pair. */
#include "shim/base/crc32c.h"
#include "shim/base/pasted.h"
#include "shim/pair/record.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define SUM_BYTES 4
#define COPY_IT ". Copy the whole line that `kedge pair create` or `kedge pair replace` printed"

enum err invitation_print(const struct pair_box *box, struct buffer *text)
{
	struct buffer whole = BUFFER_INIT(SLOT_BYTES);
	enum err e = pair_box_encode(box, &whole);
	uint32_t sum = crc32c(0, buffer_bytes(&whole));

	if (!e && (!buffer_append(&whole, bytes_of(&sum, SUM_BYTES)) ||
		   !buffer_append(text, BYTES_LITERAL(INVITATION_PREFIX)) ||
		   !buffer_reserve(text, whole.size / 3 * 4 + 8)))
		e = fault(ERR_NOMEM, "an invitation");
	if (!e)
		text->size += (size_t)EVP_EncodeBlock(buffer_end(text), buffer_bytes(&whole).data,
						      (int)whole.size);
	explicit_bzero(whole.data, whole.data ? whole.capacity : 0);
	buffer_fini(&whole);
	return e;
}

static enum err refuse(char *problem, const char *why)
{
	snprintf(problem, PAIR_PROBLEM_BYTES, "%s" COPY_IT, why);
	return ERR_MALFORMED;
}

/* The letters have no padding. */
static int decode(struct bytes letters, uint8_t to[INVITATION_BYTES_MAX])
{
	char text[INVITATION_BYTES_MAX];
	size_t missing = (4 - letters.size % 4) % 4;
	int count;

	if (letters.size + missing > sizeof(text))
		return -1;
	memcpy(text, letters.data, letters.size);
	memset(text + letters.size, '=', missing);
	count = EVP_DecodeBlock(to, (const unsigned char *)text, (int)(letters.size + missing));
	explicit_bzero(text, sizeof(text));
	return count < 0 ? count : count - (int)missing;
}

struct whole {
	uint8_t data[INVITATION_BYTES_MAX];
	size_t size;
};

static bool take_whole(void *context, struct bytes letters)
{
	struct whole *whole = context;
	int count = decode(letters, whole->data);
	uint32_t sum;

	if (count <= SUM_BYTES)
		return false;
	whole->size = (size_t)count - SUM_BYTES;
	memcpy(&sum, whole->data + whole->size, SUM_BYTES);
	return sum == crc32c(0, bytes_of(whole->data, whole->size));
}

enum err invitation_parse(struct bytes text, struct pair_box *ret_box,
			  char problem[PAIR_PROBLEM_BYTES])
{
	struct whole whole = {.size = 0};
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
	if (pair_box_decode(bytes_of(whole.data, whole.size), ret_box, &version)) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot read the token: its format is unknown. Install the same version "
			 "of kedge"
			 " as on the other member");
		e = ERR_MALFORMED;
	}
	explicit_bzero(&whole, sizeof(whole));
	return e;
}
