/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/jwt_key.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_FILE_BYTES_MAX 65536

enum kind { KIND_HMAC, KIND_RSA, KIND_PSS, KIND_EC, KIND_ED };

struct jwt_method {
	const char *name;
	enum kind kind;
	const char *digest; /* NULL: the algorithm has a built-in digest */
	int type;	    /* OpenSSL's key type */
	int part_bytes;	    /* KIND_EC: a signature is two numbers of this size */
};

static const struct jwt_method methods[] = {
	{"HS256", KIND_HMAC, "SHA256", EVP_PKEY_HMAC, 0},
	{"HS384", KIND_HMAC, "SHA384", EVP_PKEY_HMAC, 0},
	{"HS512", KIND_HMAC, "SHA512", EVP_PKEY_HMAC, 0},
	{"RS256", KIND_RSA, "SHA256", EVP_PKEY_RSA, 0},
	{"RS384", KIND_RSA, "SHA384", EVP_PKEY_RSA, 0},
	{"RS512", KIND_RSA, "SHA512", EVP_PKEY_RSA, 0},
	{"PS256", KIND_PSS, "SHA256", EVP_PKEY_RSA, 0},
	{"PS384", KIND_PSS, "SHA384", EVP_PKEY_RSA, 0},
	{"PS512", KIND_PSS, "SHA512", EVP_PKEY_RSA, 0},
	{"ES256", KIND_EC, "SHA256", EVP_PKEY_EC, 32},
	{"ES384", KIND_EC, "SHA384", EVP_PKEY_EC, 48},
	{"ES512", KIND_EC, "SHA512", EVP_PKEY_EC, 66},
	{"EdDSA", KIND_ED, NULL, EVP_PKEY_ED25519, 0},
};

/* --- files ------------------------------------------------------------------------------------ */

/* Reports the error only in `problem`, and logs nothing. */
static enum err refuse(char *problem, const char *what, const char *path)
{
	snprintf(problem, JWT_PROBLEM_BYTES, "--auth-token: %s%s%s", what, *path ? ": " : "", path);
	return ERR_AUTH_BAD_CHANGE;
}

static enum err read_file(const char *path, char *room, size_t *ret_size, char *problem)
{
	FILE *file = fopen(path, "re");
	size_t size;

	if (!file)
		return refuse(problem, strerror(errno), path);
	size = fread(room, 1, KEY_FILE_BYTES_MAX, file);
	fclose(file);
	if (!size || size == KEY_FILE_BYTES_MAX)
		return refuse(problem, "the file does not contain a key", path);
	*ret_size = size;
	return ERR_OK;
}

/* Keeps OpenSSL from prompting on the terminal, which would block the server. */
static int on_password(char *text, int text_bytes, int is_writing, void *was_asked)
{
	(void)text, (void)text_bytes, (void)is_writing;
	*(bool *)was_asked = true;
	return -1;
}

static EVP_PKEY *read_public(BIO *bio, bool *was_asked)
{
	EVP_PKEY *pkey = PEM_read_bio_PUBKEY(bio, NULL, on_password, was_asked);
	X509 *certificate;

	if (pkey || BIO_reset(bio) < 0)
		return pkey;
	certificate = PEM_read_bio_X509(bio, NULL, on_password, was_asked);
	pkey = certificate ? X509_get_pubkey(certificate) : NULL;
	X509_free(certificate);
	return pkey;
}

static bool is_for(const EVP_PKEY *pkey, const struct jwt_method *method)
{
	if (method->kind == KIND_HMAC) /* any bytes are a valid key */
		return true;
	return EVP_PKEY_get_base_id(pkey) == method->type &&
	       (!method->part_bytes || (EVP_PKEY_get_bits(pkey) + 7) / 8 == method->part_bytes);
}

static enum err read_key(const struct jwt_method *method, const char *path, bool is_public,
			 EVP_PKEY **ret_pkey, char *problem)
{
	char *room = malloc(KEY_FILE_BYTES_MAX);
	enum err e = ERR_NOMEM;
	EVP_PKEY *pkey = NULL;
	bool was_asked = false;
	size_t size = 0;
	BIO *bio;

	if (room)
		e = read_file(path, room, &size, problem);
	if (!e && method->kind == KIND_HMAC) {
		pkey = EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, NULL, (uint8_t *)room, size);
	} else if (!e) {
		bio = BIO_new_mem_buf(room, (int)size);
		pkey = is_public ? read_public(bio, &was_asked)
				 : PEM_read_bio_PrivateKey(bio, NULL, on_password, &was_asked);
		BIO_free(bio);
	}
	if (room)
		OPENSSL_cleanse(room, size);
	free(room);
	if (e)
		return e;
	if (!pkey || !is_for(pkey, method)) {
		EVP_PKEY_free(pkey);
		return refuse(problem,
			      was_asked ? "the key is encrypted; decrypt it with `openssl pkey -in "
					  "FILE -out NEW`"
					: "the file does not contain a key for this sign-method",
			      path);
	}
	*ret_pkey = pkey;
	return ERR_OK;
}

static const struct jwt_method *find_method(const char *name)
{
	for (size_t i = 0; name && i < sizeof(methods) / sizeof(methods[0]); i++)
		if (!strcmp(methods[i].name, name))
			return &methods[i];
	return NULL;
}

enum err jwt_key_open(const struct jwt_options *options, struct jwt_key *ret_key,
		      char problem[JWT_PROBLEM_BYTES])
{
	struct jwt_key key = {.method = find_method(options->sign_method)};
	EVP_PKEY *public = NULL;
	enum err e = ERR_OK;

	if (!key.method)
		return refuse(problem,
			      "sign-method must be RS256, PS256, ES256, HS256, one of their 384 "
			      "and 512 variants, or EdDSA",
			      "");
	if (options->private_key)
		e = read_key(key.method, options->private_key, false, &key.pkey, problem);
	if (!e && options->public_key && key.method->kind != KIND_HMAC)
		e = read_key(key.method, options->public_key, true, &public, problem);
	if (!e && !key.pkey && !public)
		e = refuse(problem, "priv-key or pub-key is required", "");
	if (!e && key.pkey && public && EVP_PKEY_eq(key.pkey, public) != 1)
		e = refuse(problem, "priv-key does not match pub-key", "");
	if (!e && !key.pkey) {
		key.pkey = public;
		key.is_public = true;
		public = NULL;
	}
	EVP_PKEY_free(public);
	if (e)
		EVP_PKEY_free(key.pkey);
	else
		*ret_key = key;
	return e;
}

void jwt_key_close(struct jwt_key *key)
{
	EVP_PKEY_free(key->pkey);
	key->pkey = NULL;
}

const char *jwt_key_method(const struct jwt_key *key)
{
	return key->method->name;
}

/* --- signatures ------------------------------------------------------------------------------- */

static bool set_padding(const struct jwt_method *method, EVP_PKEY_CTX *padding, bool signs)
{
	if (method->kind != KIND_PSS)
		return true;
	return EVP_PKEY_CTX_set_rsa_padding(padding, RSA_PKCS1_PSS_PADDING) > 0 &&
	       EVP_PKEY_CTX_set_rsa_pss_saltlen(padding, signs ? RSA_PSS_SALTLEN_DIGEST
							       : RSA_PSS_SALTLEN_AUTO) > 0;
}

/* Converts an ECDSA signature from OpenSSL's DER to the two fixed-size numbers of a JWT. */
static bool from_der(const struct jwt_method *method, uint8_t *signature, size_t *size)
{
	const uint8_t *at = signature;
	ECDSA_SIG *parts;
	bool ok;

	if (method->kind != KIND_EC)
		return true;
	parts = d2i_ECDSA_SIG(NULL, &at, (long)*size);
	ok = parts && BN_bn2binpad(ECDSA_SIG_get0_r(parts), signature, method->part_bytes) > 0 &&
	     BN_bn2binpad(ECDSA_SIG_get0_s(parts), signature + method->part_bytes,
			  method->part_bytes) > 0;
	*size = 2 * (size_t)method->part_bytes;
	ECDSA_SIG_free(parts);
	return ok;
}

enum err jwt_key_sign(const struct jwt_key *key, struct bytes text,
		      uint8_t signature[JWT_SIGNATURE_BYTES_MAX], size_t *ret_size)
{
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	size_t size = JWT_SIGNATURE_BYTES_MAX;
	EVP_PKEY_CTX *padding = NULL;
	bool ok;

	if (key->is_public) {
		EVP_MD_CTX_free(context);
		return ERR_AUTH_VERIFY_ONLY;
	}
	ok = context &&
	     EVP_DigestSignInit_ex(context, &padding, key->method->digest, NULL, NULL, key->pkey,
				   NULL) > 0 &&
	     set_padding(key->method, padding, true) &&
	     EVP_DigestSign(context, signature, &size, text.data, text.size) > 0 &&
	     from_der(key->method, signature, &size);
	EVP_MD_CTX_free(context);
	if (!ok)
		return fault(ERR_NOMEM, "cannot sign an authentication token");
	*ret_size = size;
	return ERR_OK;
}

/* Converts the ECDSA signature of a JWT to DER in `room`.  The result is empty if the signature is
 * malformed. */
static struct bytes to_der(const struct jwt_method *method, struct bytes signature,
			   uint8_t room[JWT_SIGNATURE_BYTES_MAX])
{
	ECDSA_SIG *parts;
	BIGNUM *r, *s;
	int size = 0;

	if (signature.size != 2 * (size_t)method->part_bytes)
		return bytes_of(NULL, 0);
	parts = ECDSA_SIG_new();
	r = BN_bin2bn(signature.data, method->part_bytes, NULL);
	s = BN_bin2bn(signature.data + method->part_bytes, method->part_bytes, NULL);
	if (parts && r && s && ECDSA_SIG_set0(parts, r, s)) {
		r = s = NULL; /* `parts` owns them now */
		size = i2d_ECDSA_SIG(parts, &room);
		room -= size > 0 ? size : 0;
	}
	BN_free(r);
	BN_free(s);
	ECDSA_SIG_free(parts);
	return bytes_of(room, size > 0 ? (size_t)size : 0);
}

/* Verifies a MAC by computing it again. */
static enum err verify_mac(const struct jwt_key *key, struct bytes text, struct bytes signature)
{
	uint8_t own[JWT_SIGNATURE_BYTES_MAX];
	size_t size = 0;
	enum err e = jwt_key_sign(key, text, own, &size);

	if (e)
		return e;
	return size == signature.size && !CRYPTO_memcmp(own, signature.data, size)
		       ? ERR_OK
		       : ERR_AUTH_BAD_TOKEN;
}

enum err jwt_key_verify(const struct jwt_key *key, struct bytes text, struct bytes signature)
{
	uint8_t room[JWT_SIGNATURE_BYTES_MAX];
	EVP_PKEY_CTX *padding = NULL;
	EVP_MD_CTX *context;
	bool ok;

	if (key->method->kind == KIND_HMAC)
		return verify_mac(key, text, signature);
	if (key->method->kind == KIND_EC)
		signature = to_der(key->method, signature, room);
	context = EVP_MD_CTX_new();
	ok = context && signature.size &&
	     EVP_DigestVerifyInit_ex(context, &padding, key->method->digest, NULL, NULL, key->pkey,
				     NULL) > 0 &&
	     set_padding(key->method, padding, false) &&
	     EVP_DigestVerify(context, signature.data, signature.size, text.data, text.size) == 1;
	EVP_MD_CTX_free(context);
	return ok ? ERR_OK : ERR_AUTH_BAD_TOKEN;
}
