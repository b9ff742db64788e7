/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/site_tls.h"

#include "shim/base/x509_build.h"
#include "shim/net/cert_dir.h"
#include "sync/fleet/service/twin_route.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

/* As in Kubernetes, a client with an invalid certificate may still have a valid token. */
static int defer_verification(X509_STORE_CTX *store, void *context)
{
	(void)store, (void)context;
	return 1;
}

static bool load_ca(struct site_tls *tls, const struct apiserver_files *files)
{
	char path[APISERVER_PATH_BYTES], no_password[] = "";
	BIO *certificate = BIO_new_file(apiserver_files_path(files, CERT_DIR_CA, path), "re");
	BIO *key = BIO_new_file(apiserver_files_path(files, "ca.key", path), "re");

	tls->ca = certificate ? PEM_read_bio_X509(certificate, NULL, NULL, NULL) : NULL;
	tls->ca_key = key ? PEM_read_bio_PrivateKey(key, NULL, NULL, no_password) : NULL;
	BIO_free(certificate);
	BIO_free(key);
	return tls->ca && tls->ca_key;
}

static bool issue_server_certificate(struct site_tls *tls)
{
	X509 *certificate = x509_build(&(struct x509_template){
		.key = tls->key,
		.issuer = tls->ca,
		.issuer_key = tls->ca_key,
		.common_name = "kedge twins",
		.until_s = X509_NO_EXPIRY_S,
		.constraints = "critical,CA:FALSE",
		.usage = "critical,digitalSignature",
		.extended_usage = "serverAuth",
		.has_authority_key_id = true,
		.hosts = (const char *const[]){"*" TWIN_DOMAIN, NULL},
	});
	bool ok = certificate &&
		  SSL_CTX_use_cert_and_key(tls->for_clients, certificate, tls->key, NULL, 1) == 1;

	X509_free(certificate);
	return ok;
}

bool site_tls_open(struct site_tls *tls, const struct apiserver *fleet)
{
	const char *client_ca = apiserver_arg_value(fleet->call, "client-ca-file");
	char ca[APISERVER_PATH_BYTES];

	apiserver_files_path(&fleet->files, CERT_DIR_CA, ca);
	snprintf(tls->client_ca_path, sizeof(tls->client_ca_path), "%s",
		 client_ca ? client_ca : ca);
	tls->key = EVP_EC_gen("P-256");
	tls->for_clients = SSL_CTX_new(TLS_server_method());
	tls->for_apiserver = SSL_CTX_new(TLS_client_method());
	if (!tls->key || !tls->for_clients || !tls->for_apiserver)
		return false;
	SSL_CTX_set_verify(tls->for_clients, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_verify_callback(tls->for_clients, defer_verification, NULL);
	SSL_CTX_set_options(tls->for_clients, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
	SSL_CTX_set_session_cache_mode(tls->for_clients, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(tls->for_clients, 0);
	SSL_CTX_set_verify(tls->for_apiserver, SSL_VERIFY_PEER, NULL);
	return SSL_CTX_set_min_proto_version(tls->for_clients, TLS1_2_VERSION) == 1 &&
	       SSL_CTX_load_verify_file(tls->for_apiserver, ca) == 1 &&
	       X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(tls->for_apiserver),
					   X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
	       load_ca(tls, &fleet->files) && issue_server_certificate(tls);
}

void site_tls_close(struct site_tls *tls)
{
	if (!tls)
		return;
	SSL_CTX_free(tls->for_clients);
	SSL_CTX_free(tls->for_apiserver);
	X509_free(tls->ca);
	EVP_PKEY_free(tls->ca_key);
	EVP_PKEY_free(tls->key);
	*tls = (struct site_tls){0};
}

/* The file is read each time, because the API server also follows its changes. */
static bool is_valid(const struct site_tls *tls, const SSL *client, X509 *certificate)
{
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	bool ok = store && check && X509_STORE_load_file(store, tls->client_ca_path) == 1 &&
		  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) == 1 &&
		  X509_STORE_CTX_init(check, store, certificate, SSL_get_peer_cert_chain(client)) &&
		  X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_CLIENT) == 1 &&
		  X509_verify_cert(check) == 1;

	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	return ok;
}

/* The copy keeps the subject and the validity period, which the API server checks each time. */
static bool reissue(const struct site_tls *tls, const X509 *original, SSL *server)
{
	const EVP_MD *digest = EVP_PKEY_is_a(tls->ca_key, "ED25519") ? NULL : EVP_sha256();
	X509 *copy = X509_dup(original);
	bool ok = copy && X509_set_pubkey(copy, tls->key) &&
		  X509_set_issuer_name(copy, X509_get_subject_name(tls->ca)) &&
		  X509_sign(copy, tls->ca_key, digest) &&
		  SSL_use_cert_and_key(server, copy, tls->key, NULL, 1) == 1;

	X509_free(copy);
	return ok;
}

SSL *site_tls_represent(const struct site_tls *tls, const SSL *client)
{
	X509 *certificate = SSL_get0_peer_certificate(client);
	SSL *server = SSL_new(tls->for_apiserver);

	if (server && certificate && is_valid(tls, client, certificate) &&
	    !reissue(tls, certificate, server)) {
		SSL_free(server);
		server = NULL;
	}
	ERR_clear_error();
	return server;
}
