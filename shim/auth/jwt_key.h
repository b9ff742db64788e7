/* SPDX-License-Identifier: Apache-2.0 */
/* jwt_key.h - loads the key for JWTs, and creates and verifies the signatures of RFC 7518.
 *
 * Threads: one.  Errors: AUTH_BAD_TOKEN for an invalid signature; NOMEM. */
#ifndef SHIM_AUTH_JWT_KEY_H
#define SHIM_AUTH_JWT_KEY_H

#include "shim/auth/jwt.h"
#include "shim/base/bytes.h"

#include <openssl/evp.h>

#define JWT_SIGNATURE_BYTES_MAX 2048 /* RSA of 16384 bits */

struct jwt_key {
	const struct jwt_method *method;
	EVP_PKEY *pkey;
	bool is_public; /* the key can only verify */
};

enum err jwt_key_open(const struct jwt_options *options, struct jwt_key *ret_key,
		      char problem[JWT_PROBLEM_BYTES]);
void jwt_key_close(struct jwt_key *key);
const char *jwt_key_method(const struct jwt_key *key);

enum err jwt_key_sign(const struct jwt_key *key, struct bytes text,
		      uint8_t signature[JWT_SIGNATURE_BYTES_MAX], size_t *ret_size);
enum err jwt_key_verify(const struct jwt_key *key, struct bytes text, struct bytes signature);

#endif
