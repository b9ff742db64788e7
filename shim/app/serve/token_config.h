/* SPDX-License-Identifier: Apache-2.0 */
/* tokens_of.h - what the configuration says of etcd's users: --auth-token and its like.
 *
 * Errors: in words in `problem`.  Threads: main. */
#ifndef SHIM_SERVE_TOKENS_OF_H
#define SHIM_SERVE_TOKENS_OF_H

#include "shim/config/config.h"
#include "shim/rpc/rpc.h"

#include <openssl/sha.h>

/* Fills what rpc_config has for users; the key is rpc's once it is given there. */
enum err tokens_of(const struct config *config, struct rpc_config *rpc, char *problem,
		   size_t problem_bytes);

/* What must be equal at two servers that accept each other's tokens. */
struct tokens_summary {
	bool is_jwt;
	const char *method; /* "simple", "RS256", ...; static */
	int64_t ttl_ns;
	uint8_t key_digest[SHA256_DIGEST_LENGTH]; /* of a JWT key; keep it out of logs */
};

/* False: the key cannot be read, or memory is out. */
bool tokens_summarize(const struct config *config, struct tokens_summary *ret_summary);

#endif
