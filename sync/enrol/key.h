/* SPDX-License-Identifier: Apache-2.0 */
/* key.h - P-256 keys, requests for certificates, and proofs of a token.  Internal to sync.
 *
 * A key counts by its fingerprint, SHA-256 of its SubjectPublicKeyInfo.  Keys are taken in the one
 * encoding that kedge makes (named curve, whole point), so a key has one fingerprint.
 *
 * Threads: any.  Errors: NULL or false, and OpenSSL's own queue. */
#ifndef SYNC_ENROL_KEY_H
#define SYNC_ENROL_KEY_H

#include "shim/base/buffer.h"
#include "sync/enrol/token.h"

#include <openssl/evp.h>

#define KEY_FINGERPRINT_BYTES 32

EVP_PKEY *key_make(void);
bool key_print(EVP_PKEY *key, struct buffer *pem); /* the private key */
/* The first private key of a PEM text, whatever stands before it; one with a password is none. */
EVP_PKEY *key_read(struct bytes pem);
/* False: not a P-256 key as kedge makes them. */
bool key_fingerprint(EVP_PKEY *key, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES]);

/* PKCS#10, signed with the key. */
bool request_make(EVP_PKEY *key, const char *name, struct buffer *der);
/* The same with an organization, which Kubernetes reads as a group; NULL: none. */
bool request_make_in_group(EVP_PKEY *key, const char *group, const char *name, struct buffer *der);
/* The public key of a request that is signed with it; what else it says does not count. */
EVP_PKEY *request_take(struct bytes der);

/* With an endorsement, a former key of a site signs the request of a newer key.  It consists of the
 * former public key and the signature, each with its length in front.  This appends one. */
bool endorsement_make(EVP_PKEY *former, struct bytes request, struct buffer *endorsements);
/* Whether the key with this fingerprint has endorsed the request.  Verifies one signature. */
bool endorsement_holds(struct bytes endorsements, struct bytes request,
		       const uint8_t former[KEY_FINGERPRINT_BYTES]);

/* --- proofs ----------------------------------------------------------------------------------- */

#define PROOF_BYTES 64
#define VERIFIER_BYTES 32

/* What a proof is about: who asks whom for what. */
struct proof_subject {
	struct bytes ca; /* DER */
	struct bytes name;
	struct bytes request; /* DER */
};

bool secret_make(uint8_t ret_secret[TOKEN_SECRET_BYTES]);
bool secret_verifier(const uint8_t secret[TOKEN_SECRET_BYTES],
		     uint8_t ret_verifier[VERIFIER_BYTES]);
bool proof_make(const struct proof_subject *subject, const uint8_t secret[TOKEN_SECRET_BYTES],
		uint8_t ret_proof[PROOF_BYTES]);
bool proof_holds(const struct proof_subject *subject, const uint8_t verifier[VERIFIER_BYTES],
		 struct bytes proof);

#endif
