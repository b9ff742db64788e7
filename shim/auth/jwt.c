/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/jwt.h"

#include "shim/auth/jwt_key.h"
#include "shim/base/base64.h"
#include "shim/base/clock.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define TTL_DEFAULT_NS (300 * NS_PER_SECOND)

struct jwt {
	struct jwt_key key;
	int64_t ttl_ns;
};

enum err jwt_new(const struct jwt_options *options, struct jwt **ret_jwt,
		 char problem[JWT_PROBLEM_BYTES])
{
	struct jwt *jwt = calloc(1, sizeof(*jwt));
	enum err e;

	if (!jwt)
		return fault(ERR_NOMEM, "the JWT signing key");
	jwt->ttl_ns = options->ttl_ns ? options->ttl_ns : TTL_DEFAULT_NS;
	e = jwt_key_open(options, &jwt->key, problem);
	if (e)
		free(jwt);
	else
		*ret_jwt = jwt;
	return e;
}

void jwt_free(struct jwt *jwt)
{
	if (jwt)
		jwt_key_close(&jwt->key);
	free(jwt);
}

/* Returns the end of the text, where it puts a NUL. */
static char *put_base64(char *to, struct bytes from)
{
	return to + base64_encode(to, from, BASE64_URL);
}

/* Decodes into the arena.  Returns false if the text is invalid or the arena is full. */
static bool take_base64(struct arena *arena, const char *from, size_t size, struct bytes *ret_bytes)
{
	uint8_t *to = arena_alloc(arena, size + 1);

	if (!to || !base64_decode(to, bytes_of(from, size), BASE64_URL, &size))
		return false;
	*ret_bytes = bytes_of(to, size);
	return true;
}

/* --- signing ---------------------------------------------------------------------------------- */

static char *claims_of(const struct jwt *jwt, const struct asker *asker)
{
	json_int_t end = (json_int_t)time(NULL) + jwt->ttl_ns / NS_PER_SECOND;
	json_t *claims = json_pack("{s:I, s:I, s:s}", "exp", end, "revision",
				   (json_int_t)asker->revision, "username", asker->name);
	char *text = claims ? json_dumps(claims, JSON_COMPACT) : NULL;

	json_decref(claims);
	return text;
}

enum err jwt_sign(const struct jwt *jwt, const struct asker *asker, struct arena *arena,
		  const char **ret_token)
{
	uint8_t signature[JWT_SIGNATURE_BYTES_MAX];
	char header[64], *token = NULL, *end;
	char *claims = claims_of(jwt, asker);
	size_t size = 0;
	enum err e;

	snprintf(header, sizeof(header), "{\"alg\":\"%s\",\"typ\":\"JWT\"}",
		 jwt_key_method(&jwt->key));
	if (claims)
		token = arena_alloc(arena,
				    2 * (strlen(header) + strlen(claims) + sizeof(signature)));
	if (!token) {
		free(claims);
		return fault(ERR_NOMEM, "a token");
	}
	end = put_base64(token, bytes_of_string(header));
	*end++ = '.';
	end = put_base64(end, bytes_of_string(claims));
	free(claims);
	e = jwt_key_sign(&jwt->key, bytes_of(token, (size_t)(end - token)), signature, &size);
	if (e)
		return e;
	*end++ = '.';
	put_base64(end, bytes_of(signature, size));
	*ret_token = token;
	return ERR_OK;
}

/* --- verifying -------------------------------------------------------------------------------- */

#define SECONDS_MAX 9.2e18 /* etcd overflows above this and rejects the token */

/* A missing claim sets no limit, and neither does an `exp` of 0. */
static bool is_time_good(const json_t *claims)
{
	const json_t *end = json_object_get(claims, "exp");
	const json_t *begin = json_object_get(claims, "nbf");
	double now = (double)time(NULL);

	return (!end || (json_is_number(end) &&
			 (!json_number_value(end) || (now < json_number_value(end) &&
						      json_number_value(end) < SECONDS_MAX)))) &&
	       (!begin || (json_is_number(begin) && now >= json_number_value(begin)));
}

static enum err take_claims(const json_t *claims, struct arena *arena, struct asker *ret_asker)
{
	const json_t *name = json_object_get(claims, "username");
	const json_t *revision = json_object_get(claims, "revision");
	struct bytes copy;

	if (!json_is_string(name) || !json_is_number(revision) || !is_time_good(claims) ||
	    json_number_value(revision) < 0 || json_number_value(revision) > 1e18)
		return ERR_AUTH_BAD_TOKEN;
	if (!arena_copy(arena, bytes_of(json_string_value(name), json_string_length(name) + 1),
			&copy))
		return fault(ERR_NOMEM, "a user's name");
	*ret_asker = (struct asker){(const char *)copy.data, (uint64_t)json_number_value(revision)};
	return ERR_OK;
}

static json_t *read_part(struct arena *arena, const char *from, size_t size)
{
	struct bytes text;

	return take_base64(arena, from, size, &text)
		       ? json_loadb((const char *)text.data, text.size, JSON_DECODE_INT_AS_REAL,
				    NULL)
		       : NULL;
}

static bool has_method(const json_t *header, const char *method)
{
	const char *said = json_string_value(json_object_get(header, "alg"));

	return said && !strcmp(said, method);
}

enum err jwt_read(const struct jwt *jwt, const char *token, struct arena *arena,
		  struct asker *ret_asker)
{
	const char *first = strchr(token, '.');
	const char *second = first ? strchr(first + 1, '.') : NULL;
	json_t *header, *claims = NULL;
	enum err e = ERR_AUTH_BAD_TOKEN;
	struct bytes signature;

	if (!second || !take_base64(arena, second + 1, strlen(second + 1), &signature))
		return e;
	header = read_part(arena, token, (size_t)(first - token));
	if (has_method(header, jwt_key_method(&jwt->key)))
		e = jwt_key_verify(&jwt->key, bytes_of(token, (size_t)(second - token)), signature);
	if (!e)
		claims = read_part(arena, first + 1, (size_t)(second - first - 1));
	if (!e)
		e = take_claims(claims, arena, ret_asker);
	json_decref(header);
	json_decref(claims);
	return e;
}
