/* SPDX-License-Identifier: Apache-2.0 */
/* keyring.h - reads OpenPGP public keys into the binary form that every version of apt accepts.
 *
 * Only the framing of RFC 9580 is checked; apt verifies the signatures.  Pure. */
#ifndef DEPLOY_MACHINE_SETUP_KEYRING_H
#define DEPLOY_MACHINE_SETUP_KEYRING_H

#include "shim/base/bytes.h"

/* Two RSA keys of 4,096 bits fit with their subkeys, and the keyring fits into a set-up token. */
#define KEYRING_BYTES_MAX 6144

struct keyring {
	uint8_t data[KEYRING_BYTES_MAX];
	size_t size;
};

/* `file` has binary keys, or any number of armored blocks.  Returns NULL, or a phrase such as
 * "contains a private key" with its remedy. */
const char *keyring_parse(struct bytes file, struct keyring *ret_keyring);

#endif
