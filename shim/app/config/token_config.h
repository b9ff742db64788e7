/* SPDX-License-Identifier: Apache-2.0 */
/* token_config.h - interprets the options for authentication, such as --auth-token.
 *
 * Errors: described in `problem`.  Threads: the main thread. */
#ifndef SHIM_APP_CONFIG_TOKEN_CONFIG_H
#define SHIM_APP_CONFIG_TOKEN_CONFIG_H

#include "shim/app/config/config.h"
#include "shim/rpc/rpc.h"

#include <openssl/sha.h>

/* Sets the authentication fields of rpc_config.  The RPC server takes ownership of the JWT key. */
enum err tokens_configure(const struct config *config, struct rpc_config *rpc, char *problem,
			  size_t problem_bytes);

/* What must be equal at two servers that accept each other's tokens. */
struct tokens_summary {
	bool is_jwt;
	const char *method; /* "simple", "RS256", ...; static */
	int64_t ttl_ns;
	uint8_t key_digest[SHA256_DIGEST_LENGTH]; /* of a JWT key; keep it out of logs */
};

/* Returns false if the key cannot be read or there is not enough memory. */
bool tokens_summarize(const struct config *config, struct tokens_summary *ret_summary);

#endif
