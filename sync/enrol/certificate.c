/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/certificate.h"

#include "shim/base/x509_build.h"
#include "shim/base/x509_name.h"

#include <ctype.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define SERIAL_HEAD_BYTES 10 /* 01 and what names the key */
#define SERIAL_CHANCE_BYTES 8
#define TEXT_BYTES 160

/* --- making one ------------------------------------------------------------------------------- */

/* The name of a CA contains its key's fingerprint, so that a site that trusts the CAs of two hubs
 * can tell them apart. */
static void common_name_of(const struct certificate_order *order, const uint8_t *fingerprint,
			   char ret_name[TEXT_BYTES])
{
	if (order->kind == CERTIFICATE_CA)
		snprintf(ret_name, TEXT_BYTES, "kedge CA %02x%02x%02x%02x", fingerprint[0],
			 fingerprint[1], fingerprint[2], fingerprint[3]);
	else
		snprintf(ret_name, TEXT_BYTES, "%s",
			 order->kind == CERTIFICATE_HUB ? HUB_COMMON_NAME : order->name);
}

X509 *certificate_make(const struct certificate_order *order)
{
	bool is_ca = order->kind == CERTIFICATE_CA, is_hub = order->kind == CERTIFICATE_HUB;
	uint8_t serial[SERIAL_HEAD_BYTES + SERIAL_CHANCE_BYTES] = {1};
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	char name[TEXT_BYTES], site_host[2 * TEXT_BYTES];
	const char *hosts[] = {is_hub ? HUB_DNS_NAME : site_host, NULL};
	struct x509_template fields = {
		.key = order->key,
		.issuer = order->ca,
		.issuer_key = order->ca_key,
		.serial = bytes_of(serial, sizeof(serial)),
		.common_name = name,
		.from_s = order->from_s,
		.until_s = order->until_s,
		.constraints = is_ca ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE",
		.usage = is_ca ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature",
		.has_subject_key_id = is_ca,
		.has_authority_key_id = !is_ca,
	};

	if (!order->ca_key || !key_fingerprint(order->key, fingerprint) ||
	    RAND_bytes(serial + SERIAL_HEAD_BYTES, SERIAL_CHANCE_BYTES) != 1)
		return NULL;
	memcpy(serial + 1, fingerprint, SERIAL_HEAD_BYTES - 1);
	common_name_of(order, fingerprint, name);
	if (!is_ca) {
		snprintf(site_host, sizeof(site_host), "%s.site.kedge.internal", name);
		fields.extended_usage = is_hub ? "serverAuth,clientAuth" : "clientAuth";
		fields.hosts = hosts;
	}
	return x509_build(&fields);
}

/* --- reading and writing ---------------------------------------------------------------------- */

X509 *certificate_of_der(struct bytes der)
{
	const uint8_t *at = der.data;
	X509 *certificate = der.size <= ENROL_CERTIFICATE_BYTES_MAX
				    ? d2i_X509(NULL, &at, (long)der.size)
				    : NULL;

	if (certificate && at == der.data + der.size)
		return certificate;
	X509_free(certificate);
	return NULL;
}

bool certificate_der(const X509 *certificate, struct buffer *der)
{
	uint8_t *data = NULL;
	int size = i2d_X509(certificate, &data);
	bool ok = size > 0 && buffer_append(der, bytes_of(data, (size_t)size));

	OPENSSL_free(data);
	return ok;
}

X509 *certificate_read(struct bytes pem, size_t number)
{
	BIO *bio = BIO_new_mem_buf(pem.data, (int)pem.size);
	X509 *certificate = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;

	while (certificate && number--) {
		X509_free(certificate);
		certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL);
	}
	BIO_free(bio);
	return certificate;
}

bool certificate_print(const X509 *certificate, struct buffer *pem)
{
	BIO *bio = BIO_new(BIO_s_mem());
	char *data = NULL;
	long size = bio && PEM_write_bio_X509(bio, certificate) ? BIO_get_mem_data(bio, &data) : 0;
	bool ok = size > 0 && buffer_append(pem, bytes_of(data, (size_t)size));

	BIO_free(bio);
	return ok;
}

/* --- what one says ---------------------------------------------------------------------------- */

int64_t certificate_until_s(const X509 *certificate)
{
	struct tm parts;

	if (!ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &parts))
		return 0;
	return timegm(&parts);
}

bool certificate_serial(const X509 *certificate, char ret_serial[2 * ENROL_SERIAL_BYTES + 1])
{
	BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
	char *text = number ? BN_bn2hex(number) : NULL;
	bool ok = text && strlen(text) <= 2 * ENROL_SERIAL_BYTES;

	if (ok)
		snprintf(ret_serial, 2 * ENROL_SERIAL_BYTES + 1, "%s", text);
	OPENSSL_free(text);
	BN_free(number);
	return ok;
}

bool certificate_is_of_key(const X509 *certificate, EVP_PKEY *key)
{
	return EVP_PKEY_eq(X509_get0_pubkey(certificate), key) == 1;
}

bool certificate_is_from(const X509 *certificate, const X509 *ca)
{
	X509 *copy = X509_dup(certificate); /* to verify caches in it */
	bool ok = copy && !X509_NAME_cmp(X509_get_issuer_name(copy), X509_get_subject_name(ca)) &&
		  X509_verify(copy, X509_get0_pubkey(ca)) == 1;

	X509_free(copy);
	return ok;
}

bool certificate_is_named(const X509 *certificate, const char *common_name)
{
	char *name = NULL;
	bool is_named = x509_common_name(certificate, &name) && name && !strcmp(name, common_name);

	free(name);
	return is_named;
}

bool serial_names_key(const char *serial, const uint8_t fingerprint[KEY_FINGERPRINT_BYTES])
{
	char head[2 * SERIAL_HEAD_BYTES + 1] = "01";

	for (size_t i = 0; i < SERIAL_HEAD_BYTES - 1; i++)
		snprintf(head + 2 + 2 * i, 3, "%02X", fingerprint[i]);
	return strlen(serial) == 2 * (SERIAL_HEAD_BYTES + SERIAL_CHANCE_BYTES) &&
	       !strncasecmp(serial, head, 2 * SERIAL_HEAD_BYTES);
}
