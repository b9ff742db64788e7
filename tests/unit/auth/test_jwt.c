/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/auth/jwt.h"
#include "shim/base/base64.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Made by golang-jwt, as etcd does; good until the year 2100. */
static const struct {
	const char *method;
	const char *key;
	const char *token;
} by_go[] = {
	{"ES256",
	 "-----BEGIN PUBLIC KEY-----\n"
	 "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEYkiqoLD5TL5V2K6jjIcm/y9GjaGF\n"
	 "4M7L0PE+Plx4WHHdbas1U7I7UieTpoBrU4bOCNyyOoYOvGj6XQPU5lFZcQ==\n"
	 "-----END PUBLIC KEY-----\n",
	 "eyJhbGciOiJFUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjQxMDI0NDQ4MDAsInJldmlzaW9uIjo3LCJ"
	 "1c2VybmFtZSI6ImFteSJ9.-H91mJlQL7j27k3wjGg26tG3rvxM_CbeV8iiB9VjLdQx7R9vV1zphB3Q9m"
	 "gl57-6KCFCNfKtlngIbSH3CmBv1w"},
	{"ES512",
	 "-----BEGIN PUBLIC KEY-----\n"
	 "MIGbMBAGByqGSM49AgEGBSuBBAAjA4GGAAQALl1nlWGMGzZFTvhxv6DWBG7iUnmY\n"
	 "8IxFQZVrXK8vVHb57tjJSQo8nPuwcBSv/UAzvaEfT97wtby0wgORwE5oL/sB1BSK\n"
	 "hOnZxKipp7MeCZMrK2vCXRCcLyhdEHek9SjDcHSBTFigOc5I/akVm/zjIEHbdIB8\n"
	 "8QWCAngz0KMieZYov1Q=\n"
	 "-----END PUBLIC KEY-----\n",
	 "eyJhbGciOiJFUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjQxMDI0NDQ4MDAsInJldmlzaW9uIjo3LCJ"
	 "1c2VybmFtZSI6ImFteSJ9.AMuW8qRP1r6nFyuz7-IQ71X9BW-gqVXIx67LeYUnxScC9C7ePtgwxmt60x"
	 "L8Is5oV9j-TUYkSglBVPITmW66iaZFALob3kFi3tMJAYO7Ou30Ll63h2Wo5JTPunURjoA4JeH4CgcuAB"
	 "mBqmV2Gv1yRPegUB30_IdQE5sFVybi88wALo40"},
	{"EdDSA",
	 "-----BEGIN PUBLIC KEY-----\n"
	 "MCowBQYDK2VwAyEAEfoOz+6ezOJXuGYkrs7JJ75NoVAWCSIOGdZ5LItUn1s=\n"
	 "-----END PUBLIC KEY-----\n",
	 "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCJ9.eyJleHAiOjQxMDI0NDQ4MDAsInJldmlzaW9uIjo3LCJ"
	 "1c2VybmFtZSI6ImFteSJ9.RkSFUXnsvtEVMhlAhI4RhLDJx3vh4-ulQ1oil0kqUqU8VaLnX31PJt1pno"
	 "P1w03XQhx5mfehW01etkqXTdJxDw"},
	{"PS256",
	 "-----BEGIN PUBLIC KEY-----\n"
	 "MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAnAsStRTjZ9xRKYQmj7OZ\n"
	 "FDvlsuXK7sIKXpj1Lpfke8TkoANUaoH+yrdosTuwg/h3qjjTJcabR/GlmV3a3FcN\n"
	 "EC6taAKwunA0uxBOqj6Jq1dx/V3nz/oIKNwC68P/j7w6UiHXLtap+1umo7dxrKso\n"
	 "OsjfeJC+LqGdiZnTd7PNEhd95qn19lcmROCik9WWAGK8+JcXMhXjBxDgwTc6a6Qe\n"
	 "AjQiAgesNz82ZptZOIjjpKvDZpVDz3sUm926ZFNdrqoudSN20Q0aFgOu5cjLnCZP\n"
	 "DNbYyPPJtbVQvrmL9C0t6Jceg97gqyuDdALzeZR5jmbeWdiwwQXfX8WJ62xn3kte\n"
	 "kQIDAQAB\n"
	 "-----END PUBLIC KEY-----\n",
	 "eyJhbGciOiJQUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjQxMDI0NDQ4MDAsInJldmlzaW9uIjo3LCJ"
	 "1c2VybmFtZSI6ImFteSJ9.X8WLaMS-FHRP5Kmh4WL7sPLPuB9zHDQj9o8ix1LcA96_cr7yd4vUW6flaT"
	 "bKCgnn52O7t6PvmuDUwZgffKFFxaUG8xTs7RMqa2z030Av2YJl4g9uHSstHftHZRaoEaH7zKQh2xjwyB"
	 "EWClaGwj_gVqVuPRe8CVSIsu-OgDRCUVQdqX4kvRPlGWRkMy1i876aatMdM2BznHKYrStedkvbFOoilr"
	 "MjyiTOF79EXr_F-e8tmNc_bOxXhI1fOGXh89nDrSdS8GxOHYe0_iAl60Ef6peRdFrx8YE291f_RHQZh4"
	 "wQwkYeVVqQ9ToKFN4QwvdZ7UEvwvFaYxLLBmBRvd_dPA"},
	{"RS256",
	 "-----BEGIN PUBLIC KEY-----\n"
	 "MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAnAsStRTjZ9xRKYQmj7OZ\n"
	 "FDvlsuXK7sIKXpj1Lpfke8TkoANUaoH+yrdosTuwg/h3qjjTJcabR/GlmV3a3FcN\n"
	 "EC6taAKwunA0uxBOqj6Jq1dx/V3nz/oIKNwC68P/j7w6UiHXLtap+1umo7dxrKso\n"
	 "OsjfeJC+LqGdiZnTd7PNEhd95qn19lcmROCik9WWAGK8+JcXMhXjBxDgwTc6a6Qe\n"
	 "AjQiAgesNz82ZptZOIjjpKvDZpVDz3sUm926ZFNdrqoudSN20Q0aFgOu5cjLnCZP\n"
	 "DNbYyPPJtbVQvrmL9C0t6Jceg97gqyuDdALzeZR5jmbeWdiwwQXfX8WJ62xn3kte\n"
	 "kQIDAQAB\n"
	 "-----END PUBLIC KEY-----\n",
	 "eyJhbGciOiJSUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjQxMDI0NDQ4MDAsInJldmlzaW9uIjo3LCJ"
	 "1c2VybmFtZSI6ImFteSJ9.micr7mxip3pAM0I4Gjc6P7iBieMVnWZHYjBeBGbRxWzMq79zU_4HvY6A_C"
	 "oA2VwtQ-1_eMGc7Sg9suMCsfctIaLCvU7ywC0s4W2UWfr1LUMnYyUPYCGcn6h3q7Cf_ZDmuCzK2z660O"
	 "C1uovZAahsM_GDMEJoBBTHLN3PxJ21mM1FwUN4_5UBZyR8fFX0YGZEJN9VwUe0nPwmTtgYLcnaXNI2uv"
	 "UwcpLoqgSWYaNnrADxf2tn3lvMv1gShdS4xVwi2mRPzeQAacEZuDiKWVbk8hvBxzlkZXRXqf5ZBHBhu2"
	 "p3kCwTfvnrITRVP12D5cG6Mf7KZrbnYxoFtrqfmolBKQ"},
	{"HS256", "a secret of this test\n",
	 "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjQxMDI0NDQ4MDAsInJldmlzaW9uIjo3LCJ"
	 "1c2VybmFtZSI6ImFteSJ9.mxhTJx7HZsOxnVvV1GOl2VToRjeRRB83N0XUZ9mZbYg"},
};

static const char *write_key(const char *text)
{
	static char path[] = "/tmp/kedge-key-XXXXXX";
	int fd;

	memset(path + sizeof(path) - 7, 'X', 6);
	fd = mkstemp(path);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
	return path;
}

static struct jwt *open_key(const char *method, const char *text, bool is_private)
{
	char problem[JWT_PROBLEM_BYTES] = "";
	const char *path = write_key(text);
	struct jwt *jwt = NULL;
	enum err e = jwt_new(&(struct jwt_options){.sign_method = method,
						   .public_key = is_private ? NULL : path,
						   .private_key = is_private ? path : NULL},
			     &jwt, problem);

	unlink(path);
	assert_string_equal(problem, "");
	assert_int_equal(e, ERR_OK);
	return jwt;
}

static bool is_mac(const char *method)
{
	return method[0] == 'H';
}

static void test_tokens_of_etcd_are_read(void **state)
{
	struct arena arena;
	struct asker asker;

	(void)state;
	arena_init(&arena, SIZE_MAX);
	for (size_t i = 0; i < sizeof(by_go) / sizeof(by_go[0]); i++) {
		struct jwt *jwt = open_key(by_go[i].method, by_go[i].key, is_mac(by_go[i].method));
		char *other = strdup(by_go[i].token);

		assert_int_equal(jwt_read(jwt, by_go[i].token, &arena, &asker), ERR_OK);
		assert_string_equal(asker.name, "amy");
		assert_int_equal(asker.revision, 7);
		for (size_t at = 0; at < strlen(other) - 1; at += 7) {
			other[at] ^= 1;
			assert_int_equal(jwt_read(jwt, other, &arena, &asker), ERR_AUTH_BAD_TOKEN);
			other[at] ^= 1;
		}
		free(other);
		jwt_free(jwt);
	}
	arena_fini(&arena);
}

static EVP_PKEY *new_key(const char *method)
{
	if (!strcmp(method, "EdDSA"))
		return EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
	if (!strcmp(method, "ES256"))
		return EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	if (!strcmp(method, "ES384"))
		return EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384");
	if (!strcmp(method, "ES512"))
		return EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-521");
	return EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
}

static char *new_private_key(const char *method)
{
	EVP_PKEY *pkey = new_key(method);
	BIO *bio = BIO_new(BIO_s_mem());
	char *data, *text;
	long size;

	assert_int_equal(PEM_write_bio_PrivateKey(bio, pkey, NULL, NULL, 0, NULL, NULL), 1);
	size = BIO_get_mem_data(bio, &data);
	text = strndup(data, (size_t)size);
	BIO_free(bio);
	EVP_PKEY_free(pkey);
	return text;
}

static void test_what_is_signed_is_read(void **state)
{
	static const char *const methods[] = {"HS256", "HS384", "HS512", "RS256", "RS384",
					      "RS512", "PS256", "PS384", "PS512", "ES256",
					      "ES384", "ES512", "EdDSA"};
	const struct asker who = {"a \"name\"", 123456};
	struct asker asker;
	struct arena arena;
	const char *token;

	(void)state;
	arena_init(&arena, SIZE_MAX);
	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
		char *key = is_mac(methods[i]) ? strdup("secret") : new_private_key(methods[i]);
		struct jwt *jwt = open_key(methods[i], key, true);

		assert_int_equal(jwt_sign(jwt, &who, &arena, &token), ERR_OK);
		assert_int_equal(jwt_read(jwt, token, &arena, &asker), ERR_OK);
		assert_string_equal(asker.name, who.name);
		assert_int_equal(asker.revision, who.revision);
		jwt_free(jwt);
		free(key);
	}
	arena_fini(&arena);
}

static void test_a_public_key_gives_no_tokens(void **state)
{
	struct jwt *jwt = open_key(by_go[0].method, by_go[0].key, false);
	struct arena arena;
	const char *token;

	(void)state;
	arena_init(&arena, SIZE_MAX);
	assert_int_equal(jwt_sign(jwt, &(struct asker){"amy", 1}, &arena, &token),
			 ERR_AUTH_VERIFY_ONLY);
	jwt_free(jwt);
	arena_fini(&arena);
}

static bool is_accepted(const char *header, const char *claims)
{
	struct jwt *jwt = open_key("HS256", "secret", true);
	char token[512];
	size_t size = base64_encode(token, bytes_of_string(header), BASE64_URL);
	uint8_t signature[32];
	struct arena arena;
	struct asker asker;
	enum err e;

	token[size++] = '.';
	size += base64_encode(token + size, bytes_of_string(claims), BASE64_URL);
	assert_non_null(HMAC(EVP_sha256(), "secret", 6, (uint8_t *)token, size, signature, NULL));
	token[size++] = '.';
	base64_encode(token + size, bytes_of(signature, sizeof(signature)), BASE64_URL);
	arena_init(&arena, SIZE_MAX);
	e = jwt_read(jwt, token, &arena, &asker);
	arena_fini(&arena);
	jwt_free(jwt);
	return !e;
}

#define AMY(more) "{\"username\":\"amy\",\"revision\":" more "}"

static void test_a_valid_signature_is_not_sufficient(void **state)
{
	const char *header = "{\"alg\":\"HS256\"}";

	(void)state;
	assert_true(is_accepted(header, AMY("7,\"nbf\":1")));
	assert_false(is_accepted(header, AMY("7,\"nbf\":1e12")));
	assert_false(is_accepted(header, AMY("-1")));
	assert_false(is_accepted(header, AMY("1e19")));
	assert_false(is_accepted("{\"alg\":\"none\"}", AMY("7")));
}

static void test_a_token_ends(void **state)
{
	char problem[JWT_PROBLEM_BYTES] = "";
	const char *path = write_key("secret");
	struct arena arena;
	struct asker asker;
	const char *token;
	struct jwt *jwt;

	(void)state;
	arena_init(&arena, SIZE_MAX);
	assert_int_equal(jwt_new(&(struct jwt_options){.sign_method = "HS256",
						       .private_key = path,
						       .ttl_ns = -5000000000},
				 &jwt, problem),
			 ERR_OK);
	unlink(path);
	assert_int_equal(jwt_sign(jwt, &(struct asker){"amy", 1}, &arena, &token), ERR_OK);
	assert_int_equal(jwt_read(jwt, token, &arena, &asker), ERR_AUTH_BAD_TOKEN);
	jwt_free(jwt);
	arena_fini(&arena);
}

static void test_what_cannot_be_used_is_told(void **state)
{
	const char *path = write_key("no key");
	const struct jwt_options options[] = {
		{.sign_method = NULL},
		{.sign_method = "none", .private_key = path},
		{.sign_method = "RS256"},
		{.sign_method = "RS256", .private_key = path},
		{.sign_method = "RS256", .public_key = "/none"},
	};
	struct jwt *jwt;

	(void)state;
	for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
		char problem[JWT_PROBLEM_BYTES] = "";

		assert_int_not_equal(jwt_new(&options[i], &jwt, problem), ERR_OK);
		assert_string_not_equal(problem, "");
	}
	unlink(path);
}

/* As Go reads them: an end at 0 is none, and numbers have any size. */
static void test_a_token_of_others_may_have_odd_numbers(void **state)
{
	const char *path = write_key("secret");
	char problem[JWT_PROBLEM_BYTES] = "";
	struct arena arena;
	struct asker asker;
	struct jwt *jwt;

	(void)state;
	arena_init(&arena, SIZE_MAX);
	assert_int_equal(jwt_new(&(struct jwt_options){.sign_method = "HS256", .private_key = path},
				 &jwt, problem),
			 ERR_OK);
	unlink(path);
	assert_int_equal(
		jwt_read(jwt,
			 "eyJhbGciOiJIUzI1NiJ9.eyJleHAiOjAsIm5iZiI6MCwicmV2aXNpb24iOjcsInVzZXJuYW1"
			 "lIjoiYW15IiwiaWQiOjEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MH0.XkwtKUpzn1c"
			 "rAT1S6wRVPIB-x85WXsWkkOMAOmh4stQ",
			 &arena, &asker),
		ERR_OK);
	assert_string_equal(asker.name, "amy");
	assert_int_equal(asker.revision, 7);
	/* An end that 64 bits do not hold has passed. */
	assert_int_equal(
		jwt_read(jwt,
			 "eyJhbGciOiJIUzI1NiJ9.eyJleHAiOjE4NDQ2NzQ0MDczNzA5NTUxNjE1LCJyZXZpc2lvbiI"
			 "6NywidXNlcm5hbWUiOiJhbXkifQ._rsOTq4HK4L28bR3wxRk9b0NCUB_c5Xqezzd1TgCMjY",
			 &arena, &asker),
		ERR_AUTH_BAD_TOKEN);
	jwt_free(jwt);
	arena_fini(&arena);
}

/* Nobody is there to type it: a terminal is not asked. */
static void test_a_key_with_a_password_is_told(void **state)
{
	EVP_PKEY *pkey = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	BIO *bio = BIO_new(BIO_s_mem());
	char text[4096] = "", problem[JWT_PROBLEM_BYTES] = "";
	struct jwt *jwt;
	const char *path;

	(void)state;
	assert_int_equal(PEM_write_bio_PrivateKey(bio, pkey, EVP_aes_256_cbc(), NULL, 0, NULL,
						  (void *)(uintptr_t)"secret"),
			 1);
	assert_true(BIO_read(bio, text, sizeof(text) - 1) > 0);
	path = write_key(text);
	assert_int_not_equal(
		jwt_new(&(struct jwt_options){.sign_method = "ES256", .private_key = path}, &jwt,
			problem),
		ERR_OK);
	assert_non_null(strstr(problem, "is encrypted"));
	unlink(path);
	BIO_free(bio);
	EVP_PKEY_free(pkey);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tokens_of_etcd_are_read),
		cmocka_unit_test(test_what_is_signed_is_read),
		cmocka_unit_test(test_a_public_key_gives_no_tokens),
		cmocka_unit_test(test_a_valid_signature_is_not_sufficient),
		cmocka_unit_test(test_a_token_ends),
		cmocka_unit_test(test_what_cannot_be_used_is_told),
		cmocka_unit_test(test_a_token_of_others_may_have_odd_numbers),
		cmocka_unit_test(test_a_key_with_a_password_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
