/* SPDX-License-Identifier: Apache-2.0 */
/* jwt.h - etcd's JSON Web Tokens, with the claims username, revision and exp.
 *
 * With only a public key, the server verifies tokens but cannot issue them.  The rules follow
 * etcd's server/auth/jwt.go and options.go.
 *
 * Threads: one.
 * Errors: AUTH_BAD_TOKEN, AUTH_VERIFY_ONLY, NOMEM.  jwt_new() explains an unusable key in
 * `problem`. */
#ifndef SHIM_AUTH_JWT_H
#define SHIM_AUTH_JWT_H

#include "api/op.h"
#include "shim/base/arena.h"
#include "shim/base/err.h"

#define JWT_PROBLEM_BYTES 256

/* The options of --auth-token.  An option that is not given is NULL or 0. */
struct jwt_options {
	const char *sign_method; /* "RS256" */
	const char *public_key;	 /* a path */
	/* A path; for HS256, HS384 and HS512, the file's bytes are the key. */
	const char *private_key;
	int64_t ttl_ns;
};

struct jwt;

enum err jwt_new(const struct jwt_options *options, struct jwt **ret_jwt,
		 char problem[JWT_PROBLEM_BYTES]);
void jwt_free(struct jwt *jwt);

enum err jwt_sign(const struct jwt *jwt, const struct asker *asker, struct arena *arena,
		  const char **ret_token);
enum err jwt_read(const struct jwt *jwt, const char *token, struct arena *arena,
		  struct asker *ret_asker);

#endif
