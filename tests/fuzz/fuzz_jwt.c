/* SPDX-License-Identifier: Apache-2.0 */
/* JSON Web Tokens.  The input is tried as a token, and as the claims of a correctly signed token.
 *
 * Invariants: a token that the fuzzer made up is refused.  A signed token is either refused, or
 * names the user in its claims, and is refused once its signature is changed. */
#include "tests/fuzz/fuzz.h"

#include "shim/auth/jwt.h"
#include "shim/base/limits.h"

#include <jansson.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLAIMS_BYTES_MAX 4096
#define SECRET "a secret that the fuzzer does not know"
#define HEADER "{\"alg\":\"HS256\",\"typ\":\"JWT\"}"

static struct jwt *jwt;

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	char directory[FUZZ_PATH_BYTES], path[FUZZ_PATH_BYTES + 8], problem[JWT_PROBLEM_BYTES];
	const struct jwt_options options = {.sign_method = "HS256", .private_key = path};

	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_folder_make(directory);
	snprintf(path, sizeof(path), "%s/key", directory);
	fuzz_file_write(path, BYTES_LITERAL(SECRET));
	fuzz_must_say(!jwt_new(&options, &jwt, problem), problem);
	fuzz_folder_remove(directory);
	return 0;
}

/* Encodes with OpenSSL, independently of the code under test.  Returns the end of the text. */
static char *put_base64url(char *to, struct bytes from)
{
	char *end = to + EVP_EncodeBlock((uint8_t *)to, from.data, (int)from.size);

	while (end > to && end[-1] == '=')
		end--;
	*end = 0;
	for (; to < end; to++)
		*to = *to == '+' ? '-' : *to == '/' ? '_' : *to;
	return end;
}

static void check_signed(struct bytes claims, struct arena *arena)
{
	static char token[2 * CLAIMS_BYTES_MAX];
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned digest_size;
	struct asker asker;
	char *end = put_base64url(token, BYTES_LITERAL(HEADER));
	json_t *parsed;
	const char *name;
	enum err e;

	*end++ = '.';
	end = put_base64url(end, claims);
	fuzz_must(HMAC(EVP_sha256(), SECRET, sizeof(SECRET) - 1, (const uint8_t *)token,
		       (size_t)(end - token), digest, &digest_size));
	*end++ = '.';
	put_base64url(end, bytes_of(digest, digest_size));
	e = jwt_read(jwt, token, arena, &asker);
	fuzz_must(!e || e == ERR_AUTH_BAD_TOKEN);
	if (e)
		return;
	parsed = json_loadb((const char *)claims.data, claims.size, JSON_DECODE_INT_AS_REAL, NULL);
	name = json_string_value(json_object_get(parsed, "username"));
	fuzz_must(name && strcmp(name, asker.name) == 0);
	json_decref(parsed);

	*end = *end == 'A' ? 'B' : 'A';
	fuzz_must(jwt_read(jwt, token, arena, &asker) == ERR_AUTH_BAD_TOKEN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size);
	struct asker asker;
	struct arena arena;

	fuzz_must(text);
	arena_init(&arena, MIB);
	if (size <= CLAIMS_BYTES_MAX) {
		fuzz_must(jwt_read(jwt, text, &arena, &asker) == ERR_AUTH_BAD_TOKEN);
		check_signed(bytes_of(data, size), &arena);
	}
	arena_fini(&arena);
	free(text);
	return 0;
}
