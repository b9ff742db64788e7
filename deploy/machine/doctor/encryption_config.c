/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/encryption_config.h"

#include "deploy/machine/system/host_settings.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define BLOCK_BYTES 16
#define GCM_NONCE_BYTES 12

/* The API server stores objects as protobuf, JSON or CBOR. */
static bool is_object(const uint8_t *plain)
{
	return !memcmp(plain, "k8s\0", 4) || !memcmp(plain, "{\"", 2) ||
	       !memcmp(plain, "\xd9\xd9\xf7", 3);
}

/* Both AES providers store the initialization vector in front of the ciphertext. */
static bool decrypts(const char *base64, const struct cluster_key *key)
{
	bool is_gcm = !strcmp(key->provider, "aesgcm"), ok;
	uint8_t secret[HOST_VALUE_BYTES], plain[2 * BLOCK_BYTES];
	int size = EVP_DecodeBlock(secret, (const uint8_t *)base64, (int)strlen(base64));
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	const EVP_CIPHER *cipher;
	char name[32];

	/* The decoded size includes up to two bytes of padding, and a key has 16, 24 or 32. */
	snprintf(name, sizeof(name), "aes-%d-%s", size / 8 * 64, is_gcm ? "gcm" : "cbc");
	cipher = EVP_get_cipherbyname(name);
	ok = context && cipher && EVP_DecryptInit_ex(context, cipher, NULL, secret, key->sample) &&
	     EVP_CIPHER_CTX_set_padding(context, 0) &&
	     EVP_DecryptUpdate(context, plain, &size,
			       key->sample + (is_gcm ? GCM_NONCE_BYTES : BLOCK_BYTES),
			       BLOCK_BYTES) &&
	     size == BLOCK_BYTES && is_object(plain);
	EVP_CIPHER_CTX_free(context);
	OPENSSL_cleanse(secret, sizeof(secret));
	return ok;
}

static enum key_match match(const char *text, const struct cluster_key *key)
{
	char value[HOST_VALUE_BYTES];
	size_t name_size = strlen(key->name);
	const char *rest = text;
	bool found = false;

	while (!found && (rest = host_setting_next(rest, "name", value))) {
		/* In a stored value, a name with a colon cannot be told from the ciphertext. */
		if (!strncmp(value, key->name, name_size) && value[name_size] == ':')
			return KEY_NAMED;
		found = !strcmp(value, key->name);
	}
	if (!found)
		return KEY_MISSING;
	if (strcmp(key->provider, "aescbc") != 0 && strcmp(key->provider, "aesgcm") != 0)
		return KEY_NAMED;
	found = false;
	for (rest = text; !found && (rest = host_setting_next(rest, "secret", value));)
		found = decrypts(value, key);
	OPENSSL_cleanse(value, sizeof(value));
	return found ? KEY_DECRYPTS : KEY_DIFFERENT;
}

enum key_match encryption_config_match(const char *path, const struct cluster_key *key)
{
	char text[HOST_FILE_BYTES];
	enum key_match result = host_file_read(path, text) ? match(text, key) : KEY_UNREADABLE;

	OPENSSL_cleanse(text, sizeof(text));
	return result;
}
