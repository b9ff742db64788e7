/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/k3s.h"

#include "shim/base/slice.h"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ETCD_DIR "/server/db/etcd"
#define ETCD_DATABASE "/member/snap/db"

static bool find_setting(const char *program, const struct bytes *drop_in, const char *name,
			 char ret_value[HOST_VALUE_BYTES])
{
	struct k3s_settings settings;
	bool found;

	k3s_settings_load(&settings, "", program, drop_in);
	found = k3s_settings_get(&settings, name, ret_value);
	k3s_settings_fini(&settings);
	return found;
}

bool k3s_setting(const char *program, const char *name, char ret_value[HOST_VALUE_BYTES])
{
	return find_setting(program, NULL, name, ret_value);
}

bool k3s_user_setting(const char *name, char ret_value[HOST_VALUE_BYTES])
{
	return find_setting("k3s", &(struct bytes){0}, name, ret_value);
}

bool k3s_setting_source(const char *name, char ret_file[HOST_VALUE_BYTES])
{
	struct k3s_settings settings;

	k3s_settings_load(&settings, "", "k3s", NULL);
	snprintf(ret_file, HOST_VALUE_BYTES, "%s", k3s_settings_source(&settings, name));
	k3s_settings_fini(&settings);
	return ret_file[0];
}

bool k3s_mentions(const char *word)
{
	struct k3s_settings settings;
	char value[HOST_VALUE_BYTES];
	bool found;

	if (!strchr(word, '='))
		return k3s_setting("k3s", word, value) && strcmp(value, "false") != 0;
	k3s_settings_load(&settings, "", "k3s", NULL);
	found = k3s_settings_has_argument(&settings, word);
	k3s_settings_fini(&settings);
	return found;
}

void k3s_find_syntax_error(const struct k3s_server *server, char ret_where[K3S_PATH_BYTES])
{
	struct k3s_settings settings;

	k3s_settings_load(&settings, "", server->program, NULL);
	if (settings.is_invalid)
		snprintf(ret_where, K3S_PATH_BYTES, "%s", settings.error);
	k3s_settings_fini(&settings);
}

static bool exists(const char *dir, const char *name)
{
	char path[PATH_MAX + 16];

	snprintf(path, sizeof(path), "%s%s", dir, name);
	return !access(path, F_OK);
}

bool k3s_has_endpoint(const struct k3s_server *server)
{
	char endpoint[HOST_VALUE_BYTES];

	return k3s_setting(server->program, "datastore-endpoint", endpoint);
}

struct k3s_server k3s_server_of(const char *program)
{
	struct k3s_server server = {.program = program};

	if (!k3s_setting(program, "data-dir", server.data_dir))
		snprintf(server.data_dir, sizeof(server.data_dir), "/var/lib/rancher/%s", program);
	return server;
}

bool k3s_find(struct k3s_server *ret_server)
{
	static const char *const programs[] = {"k3s", "rke2"};

	for (size_t i = 0; i < sizeof(programs) / sizeof(*programs); i++) {
		struct k3s_server server = k3s_server_of(programs[i]);

		if (exists(server.data_dir, "/server") || k3s_has_endpoint(&server)) {
			*ret_server = server;
			return true;
		}
	}
	return false;
}

/* k3s decides by this directory: see IsInitialized() in its pkg/etcd/etcd.go. */
static bool is_initialized(const char *etcd_dir)
{
	return exists(etcd_dir, "/member/wal");
}

bool k3s_embedded_etcd(const struct k3s_server *server, char ret_dir[PATH_MAX])
{
	snprintf(ret_dir, PATH_MAX, "%s" ETCD_DIR, server->data_dir);
	return is_initialized(ret_dir);
}

bool k3s_embedded_etcd_of_import(const char *file, char ret_dir[PATH_MAX])
{
	char *end =
		file && realpath(file, ret_dir) ? strstr(ret_dir, ETCD_DIR ETCD_DATABASE) : NULL;
	struct k3s_server server;

	if (!end)
		return k3s_find(&server) && k3s_embedded_etcd(&server, ret_dir);
	end[strlen(ETCD_DIR)] = 0;
	return is_initialized(ret_dir);
}

bool k3s_read_token(const struct k3s_server *server, char ret_token[HOST_VALUE_BYTES])
{
	char path[K3S_PATH_BYTES], text[HOST_FILE_BYTES];
	bool has_file = k3s_setting(server->program, "token-file", path), ok;

	if (!has_file && k3s_setting(server->program, "token", ret_token))
		return true;
	if (!has_file)
		snprintf(path, sizeof(path), "%s/server/token", server->data_dir);
	ok = host_file_read(path, text) && sscanf(text, "%1023s", ret_token) == 1;
	OPENSSL_cleanse(text, sizeof(text));
	return ok;
}

/* A token is PASSWORD or K10CA-HASH::USER:PASSWORD. */
static const char *password_of(const char *token)
{
	const char *user = strncmp(token, "K10", 3) ? NULL : strstr(token, "::");
	const char *colon = user ? strchr(user + 2, ':') : NULL;

	return colon ? colon + 1 : token;
}

const char *k3s_token_hash(const char *token, char ret_digits[K3S_TOKEN_HASH_BYTES])
{
	const char *password = password_of(token);
	uint8_t digest[SHA256_DIGEST_LENGTH];

	SHA256((const uint8_t *)password, strlen(password), digest);
	slice_hex(digest, sizeof(digest), ret_digits);
	return ret_digits;
}

bool k3s_token_has_hash(const char *token, const char *hash)
{
	char digits[K3S_TOKEN_HASH_BYTES];

	return !strncmp(k3s_token_hash(token, digits), hash, strlen(hash));
}

enum k3s_token k3s_token_match(const struct k3s_server *server, const char *hash)
{
	char token[HOST_VALUE_BYTES];
	bool matches;

	if (!k3s_read_token(server, token))
		return K3S_TOKEN_UNSET;
	matches = k3s_token_has_hash(token, hash);
	OPENSSL_cleanse(token, sizeof(token));
	return matches ? K3S_TOKEN_MATCHES : K3S_TOKEN_DIFFERENT;
}
