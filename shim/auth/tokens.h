/* SPDX-License-Identifier: Apache-2.0 */
/* tokens.h - what a client is given for its password, and shows with each request (--auth-token).
 *
 * simple: 16 random letters and a number.  They live in this process and end with it,
 * --auth-token-ttl after they were shown last, with a change of their user's password, and when
 * authentication is switched off.
 * jwt: signed by a key, so that whoever has the key can read them, and they outlive a restart; each
 * is of one revision of the users, see jwt.h.
 *
 * Threads: one.
 * Errors: AUTH_BAD_TOKEN, AUTH_FAILED, AUTH_VERIFY_ONLY; NOMEM.
 * Limits: TOKENS_MAX simple ones; then those go that were shown the longest ago. */
#ifndef SHIM_AUTH_TOKENS_H
#define SHIM_AUTH_TOKENS_H

#include "shim/auth/jwt.h"
#include "shim/auth/users.h"
#include "shim/store/op.h"

#define TOKENS_MAX 65536
#define TOKEN_BYTES 40 /* of a simple one, with its NUL */
#define TOKEN_SHARE_NS (1000LL * 1000 * 1000)
struct tokens;

/* ttl_ns: of simple ones, 0: etcd's.  Takes jwt, where it is not NULL. */
enum err tokens_new(int64_t ttl_ns, struct jwt *jwt, struct tokens **ret_tokens);
void tokens_free(struct tokens *tokens);

/* In the arena.  The number makes simple ones look like etcd's. */
enum err tokens_give(struct tokens *tokens, const struct users *users, const char *name,
		     uint64_t number, struct arena *arena, const char **ret_token);

/* The name is in the arena. */
enum err tokens_find(struct tokens *tokens, const struct users *users, const char *token,
		     struct arena *arena, struct asker *ret_asker);

/* --- simple ones of another box of the same store --- */

struct simple_token {
	const char *token;
	const char *name;
	const char *hash; /* of the password that it was given for */
	uint64_t since;	  /* the revision at which authentication was enabled */
};

/* False: it is none. */
bool tokens_tell(struct tokens *tokens, const char *token, struct simple_token *ret_told);
/* As tokens_tell(), for a token that was just used; false also if the other member was told
 * recently enough.  That interval is TOKEN_SHARE_NS, or a quarter of the TTL if that is less. */
bool tokens_tell_if_due(struct tokens *tokens, const char *token, struct simple_token *ret_told);
/* Adds or renews a token.  It lasts for the TTL plus the interval, because uses within the interval
 * are not reported. */
enum err tokens_learn(struct tokens *tokens, const struct simple_token *told);

#endif
