/* SPDX-License-Identifier: Apache-2.0 */
/* witness_token.h - the secret that a witness requires before it registers a new pair.
 *
 * The token is never sent to the witness, and members do not store it. They store and send a
 * credential: HMAC-SHA-256, keyed with the token, over the witness's key fingerprint and the pair's
 * id. So a credential registers one pair at one witness, and is useless to an impostor.
 * Threads: any.  Errors: a message in problem[]. */
#ifndef SHIM_PAIR_WITNESS_WITNESS_TOKEN_H
#define SHIM_PAIR_WITNESS_WITNESS_TOKEN_H

#include "shim/pair/state.h"

#define WITNESS_TOKEN_LETTERS_MIN 16
#define WITNESS_TOKEN_BYTES 257 /* with the NUL */

/* Reads one line; "-" is standard input. A byte order mark and surrounding space are ignored. */
bool witness_token_read(const char *path, char ret_token[WITNESS_TOKEN_BYTES],
			char problem[PAIR_PROBLEM_BYTES]);
/* Creates the file with a random token and mode 0600, unless the file exists. */
bool witness_token_create(const char *path, char problem[PAIR_PROBLEM_BYTES]);
bool witness_token_credential(const char *token, const uint8_t witness_key[KEY_FINGERPRINT_BYTES],
			      const uint8_t pair[PAIR_ID_BYTES],
			      uint8_t ret_credential[PAIR_CREDENTIAL_BYTES]);

#endif
