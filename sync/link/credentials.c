/* SPDX-License-Identifier: Apache-2.0 */
/* Certificates, asked for anew at each handshake. */
#include "sync/link/internal.h"

#include "shim/base/log.h"
#include "shim/net/tls.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>

void credentials_free(struct link_credentials *texts)
{
	if (texts->key)
		OPENSSL_cleanse(texts->key, strlen(texts->key));
	free(texts->ca);
	free(texts->certificate);
	free(texts->key);
	*texts = (struct link_credentials){.ca = NULL};
}

static bool is_too_big(const char *text)
{
	return text && strnlen(text, LINK_CREDENTIAL_BYTES_MAX + 1) > LINK_CREDENTIAL_BYTES_MAX;
}

bool credentials_fetch(struct links *links, struct link_credentials *ret_texts, char *why)
{
	snprintf(why, LINK_PROBLEM_BYTES, "no sync certificate is available");
	if (!links->events.credentials(links->events.context, ret_texts, why))
		return false;
	if (ret_texts->ca && ret_texts->certificate && ret_texts->key &&
	    !is_too_big(ret_texts->ca) && !is_too_big(ret_texts->certificate) &&
	    !is_too_big(ret_texts->key))
		return true;
	snprintf(why, LINK_PROBLEM_BYTES,
		 "the sync CA, certificate or private key is missing or larger than %d KiB",
		 LINK_CREDENTIAL_BYTES_MAX / KIB);
	return false;
}

/* --- the listening side ----------------------------------------------------------------------- */

static bool is_same(const struct link_credentials *a, const struct link_credentials *b)
{
	return a->ca && !strcmp(a->ca, b->ca) && !strcmp(a->certificate, b->certificate) &&
	       !strcmp(a->key, b->key);
}

static BIO *reader_of(const char *pem)
{
	return BIO_new_mem_buf(pem, -1);
}

/* The first certificate is ours, the others stand between it and the CA. */
static bool use_certificate(SSL_CTX *ssl, const char *pem)
{
	BIO *bio = reader_of(pem);
	X509 *certificate = PEM_read_bio_X509_AUX(bio, NULL, NULL, NULL);
	bool ok = certificate && SSL_CTX_use_certificate(ssl, certificate);

	X509_free(certificate);
	while (ok && (certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL)))
		ok = SSL_CTX_add0_chain_cert(ssl, certificate);
	BIO_free(bio);
	return ok;
}

static bool use_key(SSL_CTX *ssl, const char *pem)
{
	BIO *bio = reader_of(pem);
	EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL);
	bool ok = key && SSL_CTX_use_PrivateKey(ssl, key);

	EVP_PKEY_free(key);
	BIO_free(bio);
	return ok;
}

static bool trust(SSL_CTX *ssl, const char *pem)
{
	X509_STORE *store = SSL_CTX_get_cert_store(ssl);
	BIO *bio = reader_of(pem);
	int trusted = 0;
	X509 *ca;

	while ((ca = PEM_read_bio_X509(bio, NULL, NULL, NULL))) {
		trusted += X509_STORE_add_cert(store, ca);
		X509_free(ca);
	}
	BIO_free(bio);
	X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
	return trusted > 0;
}

/* A client may come without a certificate, but not with a wrong one.  NULL: they cannot be used. */
static SSL_CTX *ssl_of(const struct link_credentials *texts)
{
	SSL_CTX *ssl = SSL_CTX_new(TLS_server_method());

	if (!ssl)
		return NULL;
	tls_set_options(ssl);
	SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER, NULL);
	if (!SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION) ||
	    !use_certificate(ssl, texts->certificate) || !use_key(ssl, texts->key) ||
	    !trust(ssl, texts->ca)) {
		SSL_CTX_free(ssl);
		ssl = NULL;
	}
	ERR_clear_error(); /* each reading ends with one */
	return ssl;
}

/* Asked for at each handshake; a failure leaves the former ones in service. */
bool port_renew(struct links *links, char why[LINK_PROBLEM_BYTES])
{
	struct link_credentials texts = {.ca = NULL};
	struct port *port = &links->port;
	SSL_CTX *ssl = NULL;
	bool ok = credentials_fetch(links, &texts, why);

	if (ok && !is_same(&port->last, &texts)) {
		ssl = ssl_of(&texts);
		ok = ssl != NULL;
		if (!ok)
			snprintf(why, LINK_PROBLEM_BYTES,
				 "cannot load the sync certificate: the certificate, its private "
				 "key or the CA is invalid");
	}
	if (!ssl) {
		credentials_free(&texts);
		return ok;
	}
	port_forget_ssl(links);
	port->last = texts;
	port->ssl = ssl;
	return true;
}

SSL_CTX *port_next_ssl(void *context)
{
	struct links *links = context;
	char why[LINK_PROBLEM_BYTES];

	if (!port_renew(links, why))
		log_warn("cannot reload the sync certificates", LOG_STRING("reason", why));
	if (links->port.ssl)
		SSL_CTX_up_ref(links->port.ssl);
	return links->port.ssl;
}

void port_forget_ssl(struct links *links)
{
	credentials_free(&links->port.last);
	SSL_CTX_free(links->port.ssl);
	links->port.ssl = NULL;
}
