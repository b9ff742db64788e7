/* SPDX-License-Identifier: Apache-2.0 */
/* x509_build.h - creates and signs an X.509 certificate.
 *
 * Threads: any.  Errors: NULL, with the cause in OpenSSL's error queue. */
#ifndef SHIM_BASE_X509_BUILD_H
#define SHIM_BASE_X509_BUILD_H

#include "shim/base/bytes.h"

#include <openssl/x509.h>

#define X509_NO_EXPIRY_S INT64_C(253402300799) /* 9999-12-31 23:59:59, as RFC 5280 specifies */

/* A field that is NULL, false or empty is omitted, unless its comment says otherwise. */
struct x509_template {
	EVP_PKEY *key;
	X509 *issuer;	      /* NULL: the subject is also the issuer */
	EVP_PKEY *issuer_key; /* NULL: `key` signs */
	struct bytes serial;  /* big endian; empty: a random number */
	const char *organization;
	const char *common_name;
	int64_t from_s; /* Unix time */
	int64_t until_s;

	/* Extensions.  The texts have the syntax of x509v3_config(5). */
	const char *constraints;
	const char *usage;
	const char *extended_usage;
	bool has_subject_key_id;
	bool has_authority_key_id;
	/* DNS names and IP addresses, terminated by NULL.  An empty string means localhost.  A name
	 * that contains a comma, a colon or a percent sign is skipped. */
	const char *const *hosts;
};

/* The caller frees the result with X509_free(). */
X509 *x509_build(const struct x509_template *fields);

#endif
