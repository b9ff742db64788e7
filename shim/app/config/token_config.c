/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/token_config.h"

#include "shim/app/config/config_values.h"
#include "shim/auth/jwt_key.h"
#include "shim/auth/password.h"
#include "shim/base/log.h"

#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TTL_DEFAULT_NS (300 * NS_PER_SECOND) /* etcd's default for both kinds of tokens */

/* Parses one "name=value" that follows "jwt". */
static bool take_option(char *text, struct jwt_options *options)
{
	char *value = strchr(text, '=');

	if (!value || strchr(value + 1, '='))
		return false;
	*value++ = 0;
	if (!strcmp(text, "sign-method"))
		options->sign_method = value;
	else if (!strcmp(text, "pub-key"))
		options->public_key = *value ? value : NULL;
	else if (!strcmp(text, "priv-key"))
		options->private_key = *value ? value : NULL;
	else if (!strcmp(text, "ttl"))
		return !*value || duration_parse(value, &options->ttl_ns);
	else
		log_warn("unknown JWT options", LOG_STRING("key", text));
	return true;
}

/* Parses --auth-token, modifying the text, and loads the JWT key.  Simple tokens have no key, and
 * their options are ignored, as in etcd. */
static enum err open_key(char *text, struct jwt **ret_jwt, char *problem, size_t problem_bytes)
{
	char why[JWT_PROBLEM_BYTES] = "";
	struct jwt_options options = {0};
	char *rest = text, *word = strsep(&rest, ",");
	bool is_simple = !strcmp(word, "simple");
	enum err e;

	if (!is_simple && strcmp(word, "jwt") != 0) {
		snprintf(problem, problem_bytes,
			 "--auth-token: unknown token type \"%s\". Use simple or "
			 "jwt,sign-method=ES256,priv-key=FILE",
			 word);
		return ERR_AUTH_BAD_CHANGE;
	}
	while ((word = strsep(&rest, ",")))
		if (!take_option(word, &options)) {
			snprintf(problem, problem_bytes,
				 "--auth-token: invalid option \"%s\". Use NAME=VALUE", word);
			return ERR_AUTH_BAD_CHANGE;
		}
	if (is_simple) {
		log_warn("options of simple tokens are ignored; set their lifetime with"
			 " --auth-token-ttl");
		return ERR_OK;
	}
	e = jwt_new(&options, ret_jwt, why);
	if (e)
		snprintf(problem, problem_bytes, "%s", why[0] ? why : err_text(e));
	return e;
}

/* As in etcd, an invalid cost is replaced by the default. */
static int cost_of(const struct config *config)
{
	if (config->bcrypt_cost >= PASSWORD_COST_MIN && config->bcrypt_cost <= PASSWORD_COST_MAX)
		return (int)config->bcrypt_cost;
	log_warn("use default bcrypt cost instead of the invalid given cost",
		 LOG_INT("min-cost", PASSWORD_COST_MIN), LOG_INT("max-cost", PASSWORD_COST_MAX),
		 LOG_INT("default-cost", PASSWORD_COST_DEFAULT),
		 LOG_INT("given-cost", (int64_t)config->bcrypt_cost));
	return PASSWORD_COST_DEFAULT;
}

/* An HMAC key has no public part, so its signature of a fixed text identifies it. */
static bool digest_key(const struct jwt_key *key, uint8_t ret_digest[SHA256_DIGEST_LENGTH])
{
	uint8_t signature[JWT_SIGNATURE_BYTES_MAX], *der = NULL;
	size_t size = 0;
	int der_size;

	if (jwt_key_method(key)[0] == 'H')
		return !jwt_key_sign(key, BYTES_LITERAL("kedge pair"), signature, &size) &&
		       SHA256(signature, size, ret_digest);
	der_size = i2d_PUBKEY(key->pkey, &der);
	if (der_size > 0)
		SHA256(der, (size_t)der_size, ret_digest);
	OPENSSL_free(der);
	return der_size > 0;
}

bool tokens_summarize(const struct config *config, struct tokens_summary *ret_summary)
{
	char *text = strdup(config->auth_token), *rest = text, *word = strsep(&rest, ",");
	struct tokens_summary summary = {.method = "simple"};
	struct jwt_options options = {0};
	char why[JWT_PROBLEM_BYTES];
	struct jwt_key key;
	bool ok = word;

	summary.is_jwt = ok && !strcmp(word, "jwt");
	while (summary.is_jwt && (word = strsep(&rest, ",")))
		take_option(word, &options);
	summary.ttl_ns =
		summary.is_jwt ? options.ttl_ns : (int64_t)config->auth_token_ttl * NS_PER_SECOND;
	if (!summary.ttl_ns)
		summary.ttl_ns = TTL_DEFAULT_NS;
	if (summary.is_jwt)
		ok = !jwt_key_open(&options, &key, why);
	if (summary.is_jwt && ok) {
		summary.method = jwt_key_method(&key);
		ok = digest_key(&key, summary.key_digest);
		jwt_key_close(&key);
	}
	free(text);
	if (ok)
		*ret_summary = summary;
	return ok;
}

enum err tokens_configure(const struct config *config, struct rpc_config *rpc, char *problem,
			  size_t problem_bytes)
{
	char *text;
	enum err e;

	rpc->certificates_name_users = config->client_cert_auth;
	rpc->readers = config->client_cert_read_only_cn;
	rpc->token_ttl_ns = (int64_t)config->auth_token_ttl * NS_PER_SECOND;
	rpc->bcrypt_cost = cost_of(config);
	if (!strcmp(config->auth_token, "simple"))
		return ERR_OK;
	text = strdup(config->auth_token);
	e = text ? open_key(text, &rpc->jwt, problem, problem_bytes)
		 : fault(ERR_NOMEM, "the JWT key");
	free(text);
	return e;
}
