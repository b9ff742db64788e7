/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/account.h"

#include "shim/base/base64.h"
#include "shim/base/encoding.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/site_secrets.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#define SECRET "Secret kube-system/" POD_ACCESS_SECRET

static bool take_token(struct access_account *account, struct bytes text)
{
	text = encoding_skip_mark(text);
	while (text.size && isspace(text.data[text.size - 1]))
		text.size--;
	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	account->token = BUFFER_INIT(ACCESS_TOKEN_BYTES_MAX);
	return text.size && buffer_append(&account->token, text);
}

/* Not every API server has its loopback address in its certificate, but all have this name. */
static int verify_server(int is_valid, X509_STORE_CTX *chain)
{
	if (is_valid || X509_STORE_CTX_get_error(chain) != X509_V_ERR_IP_ADDRESS_MISMATCH ||
	    X509_check_host(X509_STORE_CTX_get0_cert(chain), "kubernetes.default.svc", 0, 0,
			    NULL) != 1)
		return is_valid;
	X509_STORE_CTX_set_error(chain, X509_V_OK);
	return 1;
}

static bool take_ca(struct access_account *account, struct bytes pem)
{
	BIO *input = BIO_new_mem_buf(pem.data, (int)pem.size);
	char no_password[] = "";
	bool has_any = false;
	X509 *ca;

	account->tls = input ? SSL_CTX_new(TLS_client_method()) : NULL;
	while (account->tls && (ca = PEM_read_bio_X509(input, NULL, NULL, no_password))) {
		has_any |= X509_STORE_add_cert(SSL_CTX_get_cert_store(account->tls), ca) == 1;
		X509_free(ca);
	}
	BIO_free(input);
	ERR_clear_error();
	if (!has_any)
		return false;
	SSL_CTX_set_verify(account->tls, SSL_VERIFY_PEER, verify_server);
	/* As in Kubernetes' own clients, the cluster's CA may be an intermediate one. */
	X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(account->tls), X509_V_FLAG_PARTIAL_CHAIN);
	return SSL_CTX_set_min_proto_version(account->tls, TLS1_2_VERSION) == 1;
}

typedef bool take_fn(struct access_account *account, struct bytes text);

static bool take_entry(struct access_account *account, const json_t *secret, const char *name,
		       take_fn *take)
{
	const char *text =
		json_string_value(json_object_get(json_object_get(secret, "data"), name));
	struct bytes encoded = slice_until(bytes_of_string(text ? text : ""), '=');
	uint8_t *decoded = malloc(encoded.size + 1);
	size_t size;
	bool is_taken = decoded && base64_decode(decoded, encoded, BASE64_STANDARD, &size) &&
			take(account, bytes_of(decoded, size));

	free(decoded);
	return is_taken;
}

bool access_account_from_secret(struct access_account *account, struct bytes secret,
				struct access_error *error)
{
	enum object_json_result result;
	struct object_json object;
	bool is_complete;

	if (!secret.size)
		return access_unavailable(
			error,
			"At the site, run `kedge setup show pod-access.yaml | kubectl apply -f -`",
			"the site has no " SECRET);
	result = object_json_decode(secret, NULL, &object);
	if (result != OBJECT_JSON_OK)
		return access_unavailable(error,
					  "Save the entries token and ca.crt as files at the site, "
					  "and set `pod-access-token-dir`",
					  "the site cannot read its " SECRET ": %s",
					  object_json_problem(result));
	is_complete = take_entry(account, object.json, "token", take_token) &&
		      take_entry(account, object.json, "ca.crt", take_ca);
	json_decref(object.json);
	return is_complete ||
	       access_unavailable(error, "Check that kube-controller-manager runs at the site",
				  "the site's " SECRET " lacks a valid token or ca.crt");
}

bool access_account_from_directory(struct access_account *account, struct token_files **files,
				   const char *directory, struct access_error *error)
{
	static const struct {
		const char *name;
		take_fn *take;
	} entries[] = {{"token", take_token}, {"ca.crt", take_ca}};

	for (size_t i = 0; i < sizeof(entries) / sizeof(*entries); i++) {
		char path[PATH_MAX + NAME_MAX];
		struct bytes text;
		int reason;

		snprintf(path, sizeof(path), "%s/%s", directory, entries[i].name);
		reason = token_files_read(files, path, &text);
		if (reason || !entries[i].take(account, text))
			return access_unavailable(
				error,
				"Save the decoded entry of that name from the " SECRET
				" there, as ASCII text that kedge may read",
				"the site cannot use %.200s: %s", path,
				reason ? strerror(reason) : "its content is not valid");
	}
	return true;
}

void access_account_fini(struct access_account *account)
{
	buffer_fini(&account->token);
	SSL_CTX_free(account->tls);
	account->tls = NULL;
}
