/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/password.h"

#include <assert.h>
#include <crypt.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

/* Go's bcrypt writes the prefix "$2a$", but computes what libcrypt calls "$2b$".  For "$2a$",
 * libcrypt applies a countermeasure against an old bug, which changes some hashes. */
#define PREFIX "$2a$"
#define PREFIX_COMPUTED "$2b$"
#define PREFIX_BYTES 4
#define SALT_BYTES 16

/* setting: a whole hash, or its prefix with the cost and the salt. */
static enum err compute(const char *password, const char *setting, char ret_hash[])
{
	struct crypt_data *data = calloc(1, sizeof(*data));
	const char *hash;
	enum err e = ERR_AUTH_FAILED;

	if (!data)
		return fault(ERR_NOMEM, "the hash of a password");
	hash = crypt_r(password, setting, data);
	if (hash && !strncmp(hash, PREFIX_COMPUTED, PREFIX_BYTES)) {
		snprintf(ret_hash, PASSWORD_HASH_BYTES, PREFIX "%s", hash + PREFIX_BYTES);
		e = ERR_OK;
	}
	OPENSSL_cleanse(data, sizeof(*data));
	free(data);
	return e;
}

enum err password_hash(const char *password, int cost, char ret_hash[PASSWORD_HASH_BYTES])
{
	char salt[SALT_BYTES], setting[PASSWORD_HASH_BYTES];

	assert(cost >= PASSWORD_COST_MIN && cost <= PASSWORD_COST_MAX);
	if (strlen(password) > PASSWORD_BYTES_MAX)
		return ERR_AUTH_LONG_PASSWORD;
	if (getrandom(salt, sizeof(salt), 0) != (ssize_t)sizeof(salt) ||
	    !crypt_gensalt_rn(PREFIX_COMPUTED, (unsigned long)cost, salt, sizeof(salt), setting,
			      sizeof(setting)))
		return fault(ERR_STORAGE, "cannot generate a password salt: %s", strerror(errno));
	return compute(password, setting, ret_hash);
}

enum err password_check(const char *password, const char *hash)
{
	char setting[PASSWORD_HASH_BYTES], computed[PASSWORD_HASH_BYTES];
	size_t size = strlen(hash);
	enum err e;

	/* Like etcd, accept the prefixes "$2b$" and "$2y$" that other tools write. */
	if (size < PREFIX_BYTES || size >= sizeof(setting) || strncmp(hash, "$2", 2) != 0)
		return ERR_AUTH_FAILED;
	snprintf(setting, sizeof(setting), PREFIX_COMPUTED "%s", hash + PREFIX_BYTES);
	e = compute(password, setting, computed);
	if (e)
		return e;
	return strlen(computed) == size && !CRYPTO_memcmp(computed + PREFIX_BYTES,
							  hash + PREFIX_BYTES, size - PREFIX_BYTES)
		       ? ERR_OK
		       : ERR_AUTH_FAILED;
}
