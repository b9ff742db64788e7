/* SPDX-License-Identifier: Apache-2.0 */
/* tally.h - a sum over keys that does not depend on their order: two stores with the same one hold
 * the same keys, with the same values, revisions, versions and leases.
 *
 * Each key's SHA-256 is added up, in four numbers of 64 bits: against accidents, not against
 * somebody who makes keys for it.  Threads: one. */
#ifndef SHIM_APP_MIGRATE_TALLY_H
#define SHIM_APP_MIGRATE_TALLY_H

#include "api/op.h"

#include <openssl/evp.h>

struct tally {
	int64_t keys;
	int64_t bytes; /* of keys and values */
	uint64_t sum[4];
	EVP_MD_CTX *digest; /* NULL until the first key */
};

void tally_add(struct tally *tally, const struct kv *kv);
bool tally_equal(const struct tally *a, const struct tally *b);
void tally_fini(struct tally *tally); /* the numbers stay */

#endif
