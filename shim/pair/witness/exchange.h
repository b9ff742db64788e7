/* SPDX-License-Identifier: Apache-2.0 */
/* exchange.h - one small message over a blocking TLS connection, with a time limit: the
 * member's end of the witness protocol. */
#ifndef SHIM_PAIR_WITNESS_EXCHANGE_H
#define SHIM_PAIR_WITNESS_EXCHANGE_H

#include "shim/pair/witness/witness.h"

#include <openssl/ssl.h>

bool exchange_send(SSL *ssl, struct bytes message);
/* Appends the received message. */
bool exchange_receive(SSL *ssl, struct buffer *message);
/* SHA-256 over the public key that the other end has shown. */
bool exchange_fingerprint(const SSL *ssl, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES]);

#endif
