/* SPDX-License-Identifier: Apache-2.0 */
/* member_key.h - how the members authenticate each other.  Each has a private key, and has pinned
 * the fingerprint of its peer's key.  There is no CA, and certificate names and dates are ignored.
 *
 * Threads: any.  Errors: false, with a line in the log. */
#ifndef SHIM_PAIR_TRANSPORT_MEMBER_KEY_H
#define SHIM_PAIR_TRANSPORT_MEMBER_KEY_H

#include "shim/base/buffer.h"

#define KEY_FINGERPRINT_BYTES 32 /* SHA-256 over the public key (SubjectPublicKeyInfo) */

struct ssl_ctx_st;

bool member_key_make(struct buffer *pem); /* appends a new private key */
bool member_key_fingerprint(struct bytes pem, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES]);

/* Returns a TLS 1.3 context for either end that presents the key and accepts only the fingerprint
 * `other`, which must outlive the context.  Free it with SSL_CTX_free().  NULL: an error. */
struct ssl_ctx_st *member_key_context(struct bytes pem, const uint8_t *other);

#endif
