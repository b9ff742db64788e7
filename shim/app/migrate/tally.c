/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/tally.h"

#include <assert.h>

void tally_add(struct tally *tally, const struct kv *kv)
{
	const uint64_t numbers[] = {
		kv->key.size,
		kv->value.size,
		(uint64_t)kv->create_revision,
		(uint64_t)kv->mod_revision,
		(uint64_t)kv->version,
		(uint64_t)kv->lease,
	};
	uint64_t sum[4];
	bool done;

	if (!tally->digest)
		tally->digest = EVP_MD_CTX_new();
	done = tally->digest && EVP_DigestInit_ex(tally->digest, EVP_sha256(), NULL) &&
	       EVP_DigestUpdate(tally->digest, numbers, sizeof(numbers)) &&
	       EVP_DigestUpdate(tally->digest, kv->key.data, kv->key.size) &&
	       EVP_DigestUpdate(tally->digest, kv->value.data, kv->value.size) &&
	       EVP_DigestFinal_ex(tally->digest, (uint8_t *)sum, NULL);
	assert(done); /* SHA-256 fails without memory alone */
	for (size_t i = 0; i < 4; i++)
		tally->sum[i] += sum[i];
	tally->keys++;
	tally->bytes += (int64_t)(kv->key.size + kv->value.size);
}

bool tally_equal(const struct tally *a, const struct tally *b)
{
	return a->keys == b->keys && a->bytes == b->bytes &&
	       !memcmp(a->sum, b->sum, sizeof(a->sum));
}

void tally_fini(struct tally *tally)
{
	EVP_MD_CTX_free(tally->digest);
	tally->digest = NULL;
}
