/* SPDX-License-Identifier: Apache-2.0 */
/* tokens.h - the tokens that clients get for a password and send with each request (--auth-token).
 *
 * A simple token is 16 random letters and a number, and exists only in memory.  It becomes invalid
 * when the process ends, --auth-token-ttl after its last use, when its user's password changes, or
 * when authentication is disabled.
 *
 * A JWT is signed, so any server with the key can verify it, and it survives a restart.  It is
 * bound to one revision of the users (jwt.h).
 *
 * Threads: one.
 * Errors: AUTH_BAD_TOKEN, AUTH_FAILED, AUTH_VERIFY_ONLY, NOMEM.
 * Limits: TOKENS_MAX simple tokens.  Beyond that, the least recently used ones are dropped. */
#ifndef SHIM_AUTH_TOKENS_H
#define SHIM_AUTH_TOKENS_H

#include "api/op.h"
#include "shim/auth/jwt.h"
#include "shim/auth/users.h"

#define TOKENS_MAX 65536
#define TOKEN_BYTES 40 /* a simple token with its NUL */
#define TOKEN_SHARE_NS (1000LL * 1000 * 1000)
struct tokens;

/* ttl_ns: the TTL of simple tokens, or 0 for etcd's default.  If jwt is not NULL, the tokens are
 * JWTs, and this function takes ownership of jwt. */
enum err tokens_new(int64_t ttl_ns, struct jwt *jwt, struct tokens **ret_tokens);
void tokens_free(struct tokens *tokens);

struct token_request {
	const char *name; /* the user, whose password the caller has verified */
	uint64_t number;  /* the suffix of a simple token, as in etcd's tokens */
};

/* Issues a token, which is allocated in the arena. */
enum err tokens_issue(struct tokens *tokens, const struct users *users,
		      const struct token_request *request, struct arena *arena,
		      const char **ret_token);

/* Verifies a token and returns its user, whose name is allocated in the arena. */
enum err tokens_find(struct tokens *tokens, const struct users *users, const char *token,
		     struct arena *arena, struct asker *ret_asker);

/* --- sharing simple tokens with the other member of a pair ------------------------------------ */

struct simple_token {
	const char *token;
	const char *name;
	const char *hash; /* of the password for which the token was issued */
	uint64_t since;	  /* the revision at which authentication was enabled */
};

/* Returns what the other member needs to accept the token, or false if it is not a known simple
 * token. */
bool tokens_export(struct tokens *tokens, const char *token, struct simple_token *ret_shared);
/* As tokens_export(), for a token that was just used.  It also returns false if the token was
 * exported within the last TOKEN_SHARE_NS, or within a quarter of the TTL if that is less. */
bool tokens_export_if_due(struct tokens *tokens, const char *token,
			  struct simple_token *ret_shared);
/* Adds or renews a token.  It lasts for the TTL plus the interval, because uses within the interval
 * are not reported. */
enum err tokens_import(struct tokens *tokens, const struct simple_token *shared);

#endif
