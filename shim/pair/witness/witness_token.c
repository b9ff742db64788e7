/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/witness/witness_token.h"

#include "shim/base/encoding.h"
#include "shim/base/small_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_BYTES_MAX 4096
#define RANDOM_BYTES 24
#define PURPOSE "kedge witness registration 1"

static bool parse(struct bytes text, char ret_token[WITNESS_TOKEN_BYTES])
{
	while (text.size && isspace(text.data[text.size - 1]))
		text.size--;
	while (text.size && isspace(text.data[0]))
		text = bytes_of(text.data + 1, text.size - 1);
	if (text.size < WITNESS_TOKEN_LETTERS_MIN || text.size >= WITNESS_TOKEN_BYTES)
		return false;
	for (size_t i = 0; i < text.size; i++)
		if (!isgraph(text.data[i]))
			return false;
	memcpy(ret_token, text.data, text.size);
	ret_token[text.size] = 0;
	return true;
}

bool witness_token_read(const char *path, char ret_token[WITNESS_TOKEN_BYTES],
			char problem[PAIR_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(FILE_BYTES_MAX);
	int fd = strcmp(path, "-") ? open(path, O_RDONLY | O_CLOEXEC) : dup(STDIN_FILENO);
	int error = small_file_take(fd, &text);
	bool ok = !error && encoding_decode(&text) && parse(buffer_bytes(&text), ret_token);

	if (error)
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot read the witness token from %.300s: %s. Check the path and the"
			 " file's permissions",
			 path, strerror(error));
	else if (!ok)
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot use the witness token in %.300s: a token is one line of %d to %d"
			 " printable characters without spaces",
			 path, WITNESS_TOKEN_LETTERS_MIN, WITNESS_TOKEN_BYTES - 1);
	buffer_fini(&text);
	return ok;
}

bool witness_token_create(const char *path, char problem[PAIR_PROBLEM_BYTES])
{
	uint8_t random[RANDOM_BYTES];
	char line[2 * RANDOM_BYTES + 1];

	if (!strcmp(path, "-") || !access(path, F_OK) || errno != ENOENT)
		return true;
	errno = EIO;
	if (RAND_bytes(random, sizeof(random)) == 1) {
		for (size_t i = 0; i < RANDOM_BYTES; i++)
			snprintf(line + 2 * i, 3, "%02x", random[i]);
		line[sizeof(line) - 1] = '\n';
		if (small_file_replace(path, bytes_of(line, sizeof(line)), 0600))
			return true;
	}
	snprintf(
		problem, PAIR_PROBLEM_BYTES,
		"cannot create the witness token %.300s: %s. Check that its directory exists and is"
		" writable",
		path, strerror(errno));
	return false;
}

bool witness_token_credential(const char *token, const uint8_t witness_key[KEY_FINGERPRINT_BYTES],
			      const uint8_t pair[PAIR_ID_BYTES],
			      uint8_t ret_credential[PAIR_CREDENTIAL_BYTES])
{
	uint8_t text[sizeof(PURPOSE) + KEY_FINGERPRINT_BYTES + PAIR_ID_BYTES];

	memcpy(text, PURPOSE, sizeof(PURPOSE));
	memcpy(text + sizeof(PURPOSE), witness_key, KEY_FINGERPRINT_BYTES);
	memcpy(text + sizeof(PURPOSE) + KEY_FINGERPRINT_BYTES, pair, PAIR_ID_BYTES);
	return HMAC(EVP_sha256(), token, (int)strlen(token), text, sizeof(text), ret_credential,
		    NULL) != NULL;
}
