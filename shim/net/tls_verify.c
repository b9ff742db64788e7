/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/tls_internal.h"

#include "shim/base/x509_name.h"
#include "shim/net/tls_chain.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>

/* --- revocation list -------------------------------------------------------------------------- */

void tls_free_revocations(STACK_OF(X509_CRL) * revocations)
{
	sk_X509_CRL_pop_free(revocations, X509_CRL_free);
}

static bool read_pem(BIO *file, STACK_OF(X509_CRL) * revocations)
{
	X509_CRL *crl;

	while ((crl = PEM_read_bio_X509_CRL(file, NULL, NULL, NULL)))
		if (!sk_X509_CRL_push(revocations, crl)) {
			X509_CRL_free(crl);
			return false;
		}
	/* The end of the file is an error too; any other error would hide the later lists. */
	return sk_X509_CRL_num(revocations) > 0 &&
	       ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

static bool read_der(BIO *file, STACK_OF(X509_CRL) * revocations)
{
	X509_CRL *crl;

	if (BIO_reset(file) != 0)
		return false;
	crl = d2i_X509_CRL_bio(file, NULL);
	if (crl && sk_X509_CRL_push(revocations, crl))
		return true;
	X509_CRL_free(crl);
	return false;
}

STACK_OF(X509_CRL) * tls_load_revocations(const char *path)
{
	STACK_OF(X509_CRL) *revocations = sk_X509_CRL_new_null();
	BIO *file = BIO_new_file(path, "rb");
	bool ok =
		revocations && file && (read_pem(file, revocations) || read_der(file, revocations));

	BIO_free(file);
	ERR_clear_error();
	if (ok)
		return revocations;
	tls_free_revocations(revocations);
	return NULL;
}

/* By serial number alone, as etcd compares. */
static bool is_revoked(STACK_OF(X509_CRL) * revocations, X509 *certificate)
{
	ASN1_INTEGER *serial = X509_get_serialNumber(certificate);

	for (int i = 0; i < sk_X509_CRL_num(revocations); i++) {
		X509_REVOKED *entry;

		if (X509_CRL_get0_by_serial(sk_X509_CRL_value(revocations, i), &entry, serial) == 1)
			return true;
	}
	return false;
}

bool tls_lists_as_revoked(const struct tls_context *context, X509 *certificate)
{
	return is_revoked(context->revocations, certificate);
}

/* --- allowed names ---------------------------------------------------------------------------- */

/* The certificate must be valid for one of them by its alternative names; the common name does not
 * count, as in Go. */
static bool is_hostname_allowed(const struct tls_context *context, X509 *certificate)
{
	const unsigned flags =
		X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;

	for (size_t i = 0; i < context->hostnames.count; i++) {
		const char *name = context->hostnames.name[i];

		if (X509_check_ip_asc(certificate, name, 0) == 1 ||
		    X509_check_host(certificate, name, 0, flags, NULL) == 1)
			return true;
	}
	return !context->hostnames.count;
}

/* Letter by letter, as in etcd. */
static bool is_common_name_allowed(const struct tls_context *context, const X509 *certificate)
{
	bool is_allowed = false;
	char *name;

	if (!context->common_names.count)
		return true;
	if (!x509_common_name(certificate, &name) || !name)
		return false;
	for (size_t i = 0; i < context->common_names.count && !is_allowed; i++)
		is_allowed = !strcmp(context->common_names.name[i], name);
	free(name);
	return is_allowed;
}

X509 *tls_find_revoked(const struct tls_context *context, STACK_OF(X509) * sent)
{
	for (int i = 0; i < sk_X509_num(sent); i++)
		if (is_revoked(context->revocations, sk_X509_value(sent, i)))
			return sk_X509_value(sent, i);
	return NULL;
}

static int check_revocations(const struct tls_context *context, STACK_OF(X509) * sent)
{
	/* Without its list nobody can tell who is revoked. */
	if (context->files.crl.path && !context->revocations)
		return X509_V_ERR_UNABLE_TO_GET_CRL;
	return tls_find_revoked(context, sent) ? X509_V_ERR_CERT_REVOKED : X509_V_OK;
}

int tls_verify_client(X509_STORE_CTX *asked, void *unused)
{
	SSL *ssl = X509_STORE_CTX_get_ex_data(asked, SSL_get_ex_data_X509_STORE_CTX_idx());
	const struct tls_context *context = SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl));
	X509 *certificate = X509_STORE_CTX_get0_cert(asked);
	int verdict = tls_chain_judge(asked);

	(void)unused;
	if (verdict == X509_V_OK)
		verdict = check_revocations(context, X509_STORE_CTX_get0_untrusted(asked));
	if (verdict == X509_V_OK && (!is_hostname_allowed(context, certificate) ||
				     !is_common_name_allowed(context, certificate)))
		verdict = X509_V_ERR_HOSTNAME_MISMATCH;
	X509_STORE_CTX_set_error(asked, verdict);
	if (verdict != X509_V_OK)
		tls_session_refuse(SSL_get_app_data(ssl), certificate);
	return verdict == X509_V_OK;
}
