/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/x509_build.h"

#include "shim/base/buffer.h"

#include <arpa/inet.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#define RANDOM_SERIAL_BYTES 16
#define SECONDS_PER_DAY 86400

static bool set_serial(X509 *certificate, struct bytes serial)
{
	uint8_t random[RANDOM_SERIAL_BYTES];
	BIGNUM *number;
	bool ok;

	if (!serial.size) {
		if (RAND_bytes(random, sizeof(random)) != 1)
			return false;
		random[0] &= 0x7f; /* keeps the DER encoding within 16 bytes */
		serial = bytes_of(random, sizeof(random));
	}
	number = BN_bin2bn(serial.data, (int)serial.size, NULL);
	ok = number && BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate));
	BN_free(number);
	return ok;
}

static bool add_name(X509 *certificate, const char *attribute, const char *value)
{
	X509_NAME *subject;
	bool ok;

	if (!value)
		return true;
	subject = X509_NAME_dup(X509_get_subject_name(certificate));
	ok = subject &&
	     X509_NAME_add_entry_by_txt(subject, attribute, MBSTRING_ASC, (const uint8_t *)value,
					-1, -1, 0) &&
	     X509_set_subject_name(certificate, subject);
	X509_NAME_free(subject);
	return ok;
}

/* Counts in days, because time_t may have only 32 bits. */
static bool set_time(ASN1_TIME *time, int64_t seconds)
{
	return ASN1_TIME_adj(time, 0, (int)(seconds / SECONDS_PER_DAY),
			     (long)(seconds % SECONDS_PER_DAY));
}

static bool add_extension(X509 *certificate, X509V3_CTX *context, int nid, const char *value)
{
	X509_EXTENSION *extension;
	bool ok;

	if (!value)
		return true;
	extension = X509V3_EXT_conf_nid(NULL, context, nid, value);
	ok = extension && X509_add_ext(certificate, extension, -1);
	X509_EXTENSION_free(extension);
	return ok;
}

/* The extension's text has the form "IP:127.0.0.1,DNS:localhost". */
static bool add_hosts(X509 *certificate, const char *const *hosts)
{
	struct buffer names = BUFFER_INIT(64 * 1024);
	uint8_t address[16];
	bool ok = true;

	for (size_t i = 0; ok && hosts[i]; i++) {
		const char *host = hosts[i][0] ? hosts[i] : "localhost";
		bool is_ip = inet_pton(AF_INET, host, address) == 1 ||
			     inet_pton(AF_INET6, host, address) == 1;

		/* OpenSSL would parse these characters as syntax. */
		if (strpbrk(host, ",%:") && !is_ip)
			continue;
		ok = buffer_append_format(&names, "%s%s:%s", names.size ? "," : "",
					  is_ip ? "IP" : "DNS", host);
	}
	ok = ok && buffer_append(&names, bytes_of("", 1));
	if (ok && names.size > 1)
		ok = add_extension(certificate, NULL, NID_subject_alt_name,
				   (const char *)buffer_bytes(&names).data);
	buffer_fini(&names);
	return ok;
}

static bool add_extensions(X509 *certificate, X509 *issuer, const struct x509_template *fields)
{
	X509V3_CTX context;

	X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
	return add_extension(certificate, &context, NID_basic_constraints, fields->constraints) &&
	       add_extension(certificate, &context, NID_key_usage, fields->usage) &&
	       add_extension(certificate, &context, NID_subject_key_identifier,
			     fields->has_subject_key_id ? "hash" : NULL) &&
	       add_extension(certificate, &context, NID_authority_key_identifier,
			     fields->has_authority_key_id ? "keyid" : NULL) &&
	       add_extension(certificate, &context, NID_ext_key_usage, fields->extended_usage) &&
	       (!fields->hosts || add_hosts(certificate, fields->hosts));
}

static bool fill(X509 *certificate, const struct x509_template *fields)
{
	X509 *issuer = fields->issuer ? fields->issuer : certificate;
	EVP_PKEY *signer = fields->issuer_key ? fields->issuer_key : fields->key;
	/* Ed25519 has a built-in digest. */
	const EVP_MD *digest = EVP_PKEY_is_a(signer, "ED25519") ? NULL : EVP_sha256();

	return X509_set_version(certificate, X509_VERSION_3) &&
	       set_serial(certificate, fields->serial) &&
	       add_name(certificate, "O", fields->organization) &&
	       add_name(certificate, "CN", fields->common_name) &&
	       X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) &&
	       set_time(X509_getm_notBefore(certificate), fields->from_s) &&
	       set_time(X509_getm_notAfter(certificate), fields->until_s) &&
	       X509_set_pubkey(certificate, fields->key) &&
	       add_extensions(certificate, issuer, fields) &&
	       X509_sign(certificate, signer, digest);
}

X509 *x509_build(const struct x509_template *fields)
{
	X509 *certificate = fields->key ? X509_new() : NULL;

	if (certificate && fill(certificate, fields))
		return certificate;
	X509_free(certificate);
	return NULL;
}
