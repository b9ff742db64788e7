/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/key.h"

#include "sync/core/wire.h"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/x509.h>

/* --- keys ------------------------------------------------------------------------------------- */

EVP_PKEY *key_make(void)
{
	return EVP_EC_gen("P-256");
}

static bool take_memory(BIO *bio, struct buffer *text)
{
	char *data = NULL;
	long size = BIO_get_mem_data(bio, &data);

	return size > 0 && buffer_append(text, bytes_of(data, (size_t)size));
}

bool key_print(EVP_PKEY *key, struct buffer *pem)
{
	BIO *bio = BIO_new(BIO_s_secmem());
	bool ok = bio && PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) &&
		  take_memory(bio, pem);

	BIO_free(bio);
	return ok;
}

/* Instead of asking at the terminal. */
static int no_password(char *text, int size, int writing, void *context)
{
	(void)text, (void)size, (void)writing, (void)context;
	return -1;
}

EVP_PKEY *key_read(struct bytes pem)
{
	BIO *bio = BIO_new_mem_buf(pem.data, (int)pem.size);
	EVP_PKEY *key = bio ? PEM_read_bio_PrivateKey(bio, NULL, no_password, NULL) : NULL;

	BIO_free(bio);
	return key;
}

/* SEQUENCE { SEQUENCE { id-ecPublicKey, prime256v1 }, BIT STRING { 04, x, y } } */
static const uint8_t spki_head[] = {0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48,
				    0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48,
				    0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04};

#define SPKI_BYTES (sizeof(spki_head) + 64)

bool key_fingerprint(EVP_PKEY *key, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	uint8_t *spki = NULL;
	int size = i2d_PUBKEY(key, &spki);
	bool ok = size == (int)SPKI_BYTES && !memcmp(spki, spki_head, sizeof(spki_head));

	if (ok)
		SHA256(spki, SPKI_BYTES, ret_fingerprint);
	OPENSSL_free(spki);
	return ok;
}

/* --- requests --------------------------------------------------------------------------------- */

static bool add_name(X509_NAME *subject, const char *field, const char *text)
{
	return X509_NAME_add_entry_by_txt(subject, field, MBSTRING_ASC, (const uint8_t *)text, -1,
					  -1, 0);
}

bool request_make(EVP_PKEY *key, const char *name, struct buffer *der)
{
	return request_make_in_group(key, NULL, name, der);
}

bool request_make_in_group(EVP_PKEY *key, const char *group, const char *name, struct buffer *der)
{
	X509_REQ *request = X509_REQ_new();
	X509_NAME *subject = X509_NAME_new();
	uint8_t *data = NULL;
	int size = 0;
	bool ok = request && subject && X509_REQ_set_version(request, X509_REQ_VERSION_1) &&
		  (!group || add_name(subject, "O", group)) && add_name(subject, "CN", name) &&
		  X509_REQ_set_subject_name(request, subject) &&
		  X509_REQ_set_pubkey(request, key) && X509_REQ_sign(request, key, EVP_sha256());

	if (ok)
		size = i2d_X509_REQ(request, &data);
	ok = ok && size > 0 && buffer_append(der, bytes_of(data, (size_t)size));
	OPENSSL_free(data);
	X509_NAME_free(subject);
	X509_REQ_free(request);
	return ok;
}

EVP_PKEY *request_take(struct bytes der)
{
	const uint8_t *at = der.data;
	X509_REQ *request = d2i_X509_REQ(NULL, &at, (long)der.size);
	EVP_PKEY *key = request && at == der.data + der.size ? X509_REQ_get_pubkey(request) : NULL;
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];

	/* The kind of key comes first: some are slow to verify. */
	if (key && (!key_fingerprint(key, fingerprint) || X509_REQ_verify(request, key) != 1)) {
		EVP_PKEY_free(key);
		key = NULL;
	}
	X509_REQ_free(request);
	return key;
}

/* --- endorsements ----------------------------------------------------------------------------- */

#define ENDORSEMENT_PURPOSE "kedge endorse 1"
#define SIGNATURE_BYTES_MAX 72 /* ECDSA with P-256, in DER */

bool endorsement_make(EVP_PKEY *former, struct bytes request, struct buffer *endorsements)
{
	uint8_t signature[SIGNATURE_BYTES_MAX], *spki = NULL;
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	size_t size = sizeof(signature);
	bool ok = context && i2d_PUBKEY(former, &spki) == (int)SPKI_BYTES &&
		  EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, former) == 1 &&
		  EVP_DigestSignUpdate(context, ENDORSEMENT_PURPOSE, sizeof(ENDORSEMENT_PURPOSE)) ==
			  1 &&
		  EVP_DigestSignUpdate(context, request.data, request.size) == 1 &&
		  EVP_DigestSignFinal(context, signature, &size) == 1 &&
		  wire_put_bytes(endorsements, bytes_of(spki, SPKI_BYTES)) &&
		  wire_put_bytes(endorsements, bytes_of(signature, size));

	OPENSSL_free(spki);
	EVP_MD_CTX_free(context);
	return ok;
}

static bool is_signed(struct bytes request, struct bytes spki, struct bytes signature)
{
	EVP_PKEY *key = d2i_PUBKEY(NULL, &spki.data, (long)spki.size);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool ok = key && context &&
		  EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
		  EVP_DigestVerifyUpdate(context, ENDORSEMENT_PURPOSE,
					 sizeof(ENDORSEMENT_PURPOSE)) == 1 &&
		  EVP_DigestVerifyUpdate(context, request.data, request.size) == 1 &&
		  EVP_DigestVerifyFinal(context, signature.data, signature.size) == 1;

	EVP_MD_CTX_free(context);
	EVP_PKEY_free(key);
	return ok;
}

bool endorsement_holds(struct bytes endorsements, struct bytes request,
		       const uint8_t former[KEY_FINGERPRINT_BYTES])
{
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	struct wire wire = wire_of(endorsements);
	struct bytes spki, signature;

	while (wire_take_bytes(&wire, SPKI_BYTES, &spki) && spki.size == SPKI_BYTES &&
	       wire_take_bytes(&wire, SIGNATURE_BYTES_MAX, &signature))
		if (SHA256(spki.data, spki.size, fingerprint) &&
		    !memcmp(fingerprint, former, sizeof(fingerprint)))
			return is_signed(request, spki, signature);
	return false;
}

/* --- proofs ----------------------------------------------------------------------------------- */

#define PROOF_PURPOSE "kedge enrol 1"

bool secret_make(uint8_t ret_secret[TOKEN_SECRET_BYTES])
{
	return RAND_priv_bytes(ret_secret, TOKEN_SECRET_BYTES) == 1;
}

static EVP_PKEY *secret_key(const uint8_t secret[TOKEN_SECRET_BYTES])
{
	return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret, TOKEN_SECRET_BYTES);
}

bool secret_verifier(const uint8_t secret[TOKEN_SECRET_BYTES], uint8_t ret_verifier[VERIFIER_BYTES])
{
	EVP_PKEY *key = secret_key(secret);
	size_t size = VERIFIER_BYTES;
	bool ok = key && EVP_PKEY_get_raw_public_key(key, ret_verifier, &size) == 1 &&
		  size == VERIFIER_BYTES;

	EVP_PKEY_free(key);
	return ok;
}

/* No two subjects are one text: what has no fixed length comes as its digest. */
struct proof_text {
	char purpose[sizeof(PROOF_PURPOSE)];
	uint8_t digests[3][SHA256_DIGEST_LENGTH];
};

static struct proof_text text_of(const struct proof_subject *subject)
{
	struct proof_text text = {.purpose = PROOF_PURPOSE};

	SHA256(subject->ca.data, subject->ca.size, text.digests[0]);
	SHA256(subject->name.data, subject->name.size, text.digests[1]);
	SHA256(subject->request.data, subject->request.size, text.digests[2]);
	return text;
}

bool proof_make(const struct proof_subject *subject, const uint8_t secret[TOKEN_SECRET_BYTES],
		uint8_t ret_proof[PROOF_BYTES])
{
	struct proof_text text = text_of(subject);
	EVP_PKEY *key = secret_key(secret);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	size_t size = PROOF_BYTES;
	bool ok = key && context && EVP_DigestSignInit(context, NULL, NULL, NULL, key) == 1 &&
		  EVP_DigestSign(context, ret_proof, &size, (const uint8_t *)&text, sizeof(text)) ==
			  1;

	EVP_MD_CTX_free(context);
	EVP_PKEY_free(key);
	return ok;
}

bool proof_holds(const struct proof_subject *subject, const uint8_t verifier[VERIFIER_BYTES],
		 struct bytes proof)
{
	struct proof_text text = text_of(subject);
	EVP_PKEY *key =
		EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, verifier, VERIFIER_BYTES);
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	bool holds = proof.size == PROOF_BYTES && key && context &&
		     EVP_DigestVerifyInit(context, NULL, NULL, NULL, key) == 1 &&
		     EVP_DigestVerify(context, proof.data, proof.size, (const uint8_t *)&text,
				      sizeof(text)) == 1;

	EVP_MD_CTX_free(context);
	EVP_PKEY_free(key);
	return holds;
}
