/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/trailer.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define READ_BYTES 65536

bool file_read_fully(int fd, uint8_t *to, size_t size, int64_t offset)
{
	while (size) {
		ssize_t got = pread(fd, to, size, offset);

		if (got < 0 && errno == EINTR)
			continue;
		if (got <= 0)
			return false;
		to += got;
		offset += got;
		size -= (size_t)got;
	}
	return true;
}

static bool digest_read(int fd, int64_t data_bytes, EVP_MD_CTX *digest,
			uint8_t ret_sum[SNAPSHOT_TRAILER_BYTES])
{
	uint8_t *piece = malloc(READ_BYTES);
	bool good = piece && EVP_DigestInit_ex(digest, EVP_sha256(), NULL);

	for (int64_t at = 0; good && at < data_bytes;) {
		size_t size = data_bytes - at < READ_BYTES ? (size_t)(data_bytes - at) : READ_BYTES;

		good = file_read_fully(fd, piece, size, at) &&
		       EVP_DigestUpdate(digest, piece, size);
		at += (int64_t)size;
	}
	free(piece);
	return good && EVP_DigestFinal_ex(digest, ret_sum, NULL);
}

bool trailer_fits(int fd, int64_t data_bytes, bool *ret_fits)
{
	uint8_t expected[SNAPSHOT_TRAILER_BYTES];
	uint8_t sum[SNAPSHOT_TRAILER_BYTES];
	EVP_MD_CTX *digest = EVP_MD_CTX_new();
	bool read = digest && digest_read(fd, data_bytes, digest, sum) &&
		    file_read_fully(fd, expected, sizeof(expected), data_bytes);

	EVP_MD_CTX_free(digest);
	if (read)
		*ret_fits = memcmp(sum, expected, sizeof(sum)) == 0;
	return read;
}
