/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/transport/member_key.h"

#include "shim/base/err.h"
#include "shim/base/x509_build.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

/* Go's order, as between etcd members.  Speed matters, because both members encrypt or decrypt
 * every value. */
#define CIPHERS "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

#define CERTIFICATE_NAME "kedge pair" /* never checked, but a certificate needs a name */

static bool failed(const char *doing)
{
	char reason[256];

	ERR_error_string_n(ERR_get_error(), reason, sizeof(reason));
	ERR_clear_error();
	fault(ERR_STORAGE, "%s: %s", doing, reason);
	return false;
}

/* --- keys ------------------------------------------------------------------------------------- */

bool member_key_make(struct buffer *pem)
{
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
	BIO *bio = BIO_new(BIO_s_mem());
	char *text = NULL;
	bool ok = key && bio && PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1;

	if (ok) {
		long size = BIO_get_mem_data(bio, &text);

		ok = size > 0 && buffer_append(pem, bytes_of(text, (size_t)size));
	}
	BIO_free(bio);
	EVP_PKEY_free(key);
	return ok ? true : failed("cannot generate a private key");
}

static EVP_PKEY *key_read(struct bytes pem)
{
	BIO *bio =
		pem.size && pem.size <= INT_MAX ? BIO_new_mem_buf(pem.data, (int)pem.size) : NULL;
	EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL) : NULL;

	BIO_free(bio);
	return key;
}

static bool fingerprint(const X509_PUBKEY *public_key,
			uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	uint8_t *der = NULL;
	int size = i2d_X509_PUBKEY(public_key, &der);
	bool ok = size > 0 &&
		  EVP_Digest(der, (size_t)size, ret_fingerprint, NULL, EVP_sha256(), NULL) == 1;

	OPENSSL_free(der);
	return ok;
}

bool member_key_fingerprint(struct bytes pem, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	EVP_PKEY *key = key_read(pem);
	X509_PUBKEY *public_key = NULL;
	bool ok = key && X509_PUBKEY_set(&public_key, key) == 1 &&
		  fingerprint(public_key, ret_fingerprint);

	X509_PUBKEY_free(public_key);
	EVP_PKEY_free(key);
	return ok ? true : failed("cannot read the private key");
}

/* --- TLS -------------------------------------------------------------------------------------- */

/* Checks only the public key.  TLS proves that the peer has the private key. */
static int verify(X509_STORE_CTX *asked, void *other)
{
	X509 *certificate = X509_STORE_CTX_get0_cert(asked);
	uint8_t shown[KEY_FINGERPRINT_BYTES];
	bool is_other = certificate && fingerprint(X509_get_X509_PUBKEY(certificate), shown) &&
			CRYPTO_memcmp(shown, other, sizeof(shown)) == 0;

	X509_STORE_CTX_set_error(asked, is_other ? X509_V_OK : X509_V_ERR_CERT_REJECTED);
	return is_other;
}

static X509 *certificate_of(EVP_PKEY *key)
{
	return x509_build(&(struct x509_template){
		.key = key,
		.serial = BYTES_LITERAL("\1"),
		.common_name = CERTIFICATE_NAME,
		.until_s = X509_NO_EXPIRY_S,
	});
}

SSL_CTX *member_key_context(struct bytes pem, const uint8_t *other)
{
	EVP_PKEY *key = key_read(pem);
	X509 *certificate = key ? certificate_of(key) : NULL;
	SSL_CTX *ssl = SSL_CTX_new(TLS_method());
	bool ok = certificate && ssl && SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION) &&
		  SSL_CTX_use_certificate(ssl, certificate) && SSL_CTX_use_PrivateKey(ssl, key) &&
		  SSL_CTX_set_num_tickets(ssl, 0) && SSL_CTX_set_ciphersuites(ssl, CIPHERS);

	X509_free(certificate);
	EVP_PKEY_free(key);
	if (!ok) {
		SSL_CTX_free(ssl);
		failed("cannot set up TLS with the private key");
		return NULL;
	}
	SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	SSL_CTX_set_cert_verify_callback(ssl, verify, (void *)(uintptr_t)other);
	return ssl;
}
