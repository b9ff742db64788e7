/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/tls_chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdbool.h>

#if OPENSSL_VERSION_MAJOR >= 4
#define CONST_SINCE_4 const
#else
#define CONST_SINCE_4
#endif

#define SECURITY_LEVEL 1 /* 80 bits: RSA from 1024, no SHA-1, as in Go */

struct search {
	X509_STORE_CTX *asked;
	STACK_OF(X509) * way; /* from the client's certificate on */
	unsigned signatures_left;
	int verdict; /* of the first way that was complete */
};

/* --- one certificate -------------------------------------------------------------------------- */

/* Byte by byte: "Root" is not "root". */
static bool names_are_equal(const X509_NAME *a, const X509_NAME *b)
{
	const unsigned char *a_der = NULL, *b_der = NULL;
	size_t a_size = 0, b_size = 0;

	return X509_NAME_get0_der(a, &a_der, &a_size) == 1 &&
	       X509_NAME_get0_der(b, &b_der, &b_size) == 1 && a_size == b_size &&
	       !CRYPTO_memcmp(a_der, b_der, a_size);
}

static bool has_twins(const X509 *certificate)
{
	for (int i = 0; i < X509_get_ext_count(certificate); i++) {
		const ASN1_OBJECT *id = X509_EXTENSION_get_object(X509_get_ext(certificate, i));

		if (X509_get_ext_by_OBJ(certificate, id, i) >= 0)
			return true;
	}
	return false;
}

/* What OpenSSL does not ask of the certificate at this place of the way, and Go does. */
static int judge_one(X509 *certificate, int place)
{
	long path_length = X509_get_pathlen(certificate);

	if (has_twins(certificate) ||
	    ASN1_STRING_type(X509_get0_serialNumber(certificate)) == V_ASN1_NEG_INTEGER)
		return X509_V_ERR_INVALID_EXTENSION;
	/* Without a list of uses it is for all. */
	if (!(X509_get_extended_key_usage(certificate) & (XKU_SSL_CLIENT | XKU_ANYEKU)))
		return X509_V_ERR_INVALID_PURPOSE;
	if (!place)
		return X509_V_OK;
	if (X509_get_version(certificate) == X509_VERSION_3 &&
	    !(X509_get_extension_flags(certificate) & EXFLAG_BCONS))
		return X509_V_ERR_INVALID_CA;
	return path_length >= 0 && place - 1 > path_length ? X509_V_ERR_PATH_LENGTH_EXCEEDED
							   : X509_V_OK;
}

/* --- one way ---------------------------------------------------------------------------------- */

/* The way is known; key identifiers that changed with a renewal say nothing against it. */
static int on_check_issued(X509_STORE_CTX *context, CONST_SINCE_4 X509 *certificate,
			   CONST_SINCE_4 X509 *issuer)
{
	(void)context;
	return names_are_equal(X509_get_issuer_name(certificate), X509_get_subject_name(issuer));
}

static int judge_signatures(STACK_OF(X509) * way, X509_STORE *trusted, X509_STORE_CTX *context)
{
	X509_VERIFY_PARAM *rules;

	if (!trusted || !context ||
	    X509_STORE_add_cert(trusted, sk_X509_value(way, sk_X509_num(way) - 1)) != 1)
		return X509_V_ERR_OUT_OF_MEM;
	X509_STORE_set_check_issued(trusted, on_check_issued);
	if (X509_STORE_CTX_init(context, trusted, sk_X509_value(way, 0), way) != 1)
		return X509_V_ERR_OUT_OF_MEM;
	rules = X509_STORE_CTX_get0_param(context);
	X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
	X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
	X509_VERIFY_PARAM_set_auth_level(rules, SECURITY_LEVEL);
	return X509_verify_cert(context) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(context);
}

static bool judge_way(struct search *search)
{
	X509_STORE *trusted = X509_STORE_new();
	X509_STORE_CTX *context = X509_STORE_CTX_new();
	int verdict = judge_signatures(search->way, trusted, context);

	for (int i = 0; verdict == X509_V_OK && i < sk_X509_num(search->way); i++)
		verdict = judge_one(sk_X509_value(search->way, i), i);
	X509_STORE_CTX_free(context);
	X509_STORE_free(trusted);
	if (verdict == X509_V_OK || search->verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY)
		search->verdict = verdict;
	return verdict == X509_V_OK;
}

/* --- all ways --------------------------------------------------------------------------------- */

static bool is_on_way(const struct search *search, const X509 *certificate)
{
	for (int i = 0; i < sk_X509_num(search->way); i++)
		if (!X509_cmp(sk_X509_value(search->way, i), certificate))
			return true;
	return false;
}

/* Takes the issuer onto the way, if it is one. */
static bool step(struct search *search, X509 *issuer)
{
	X509 *last = sk_X509_value(search->way, sk_X509_num(search->way) - 1);

	if (!names_are_equal(X509_get_issuer_name(last), X509_get_subject_name(issuer)) ||
	    is_on_way(search, issuer) || !search->signatures_left)
		return false;
	search->signatures_left--;
	return X509_verify(last, X509_get0_pubkey(issuer)) == 1 &&
	       sk_X509_push(search->way, issuer) > 0;
}

static bool ends_in_trust(struct search *search)
{
	X509 *last = sk_X509_value(search->way, sk_X509_num(search->way) - 1);
	STACK_OF(X509) *roots =
		X509_STORE_CTX_get1_certs(search->asked, X509_get_issuer_name(last));
	bool is_found = false;

	for (int i = 0; !is_found && i < sk_X509_num(roots); i++) {
		if (!step(search, sk_X509_value(roots, i)))
			continue;
		is_found = judge_way(search);
		sk_X509_pop(search->way);
	}
	sk_X509_pop_free(roots, X509_free);
	return is_found;
}

/* Each step takes a signature of the allowance, which bounds the depth too. */
static bool goes_on(struct search *search)
{
	STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(search->asked);
	bool is_found = ends_in_trust(search);

	for (int i = 1; !is_found && i < sk_X509_num(sent); i++) {
		if (!step(search, sk_X509_value(sent, i)))
			continue;
		is_found = goes_on(search);
		sk_X509_pop(search->way);
	}
	return is_found;
}

static bool is_trusted_itself(X509_STORE_CTX *asked, X509 *certificate)
{
	STACK_OF(X509) *trusted =
		X509_STORE_CTX_get1_certs(asked, X509_get_subject_name(certificate));
	bool is_there = false;

	for (int i = 0; !is_there && i < sk_X509_num(trusted); i++)
		is_there = !X509_cmp(sk_X509_value(trusted, i), certificate);
	sk_X509_pop_free(trusted, X509_free);
	return is_there;
}

int tls_chain_judge(X509_STORE_CTX *asked)
{
	X509 *client = X509_STORE_CTX_get0_cert(asked);
	struct search search = {
		.asked = asked,
		.way = sk_X509_new_null(),
		.signatures_left = CHAIN_SIGNATURES_MAX,
		.verdict = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
	};

	if (!search.way || sk_X509_push(search.way, client) <= 0)
		search.verdict = X509_V_ERR_OUT_OF_MEM;
	else if (is_trusted_itself(asked, client))
		judge_way(&search);
	else
		goes_on(&search);
	sk_X509_free(search.way);
	ERR_clear_error();
	return search.verdict;
}
