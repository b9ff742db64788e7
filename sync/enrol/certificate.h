/* SPDX-License-Identifier: Apache-2.0 */
/* certificate.h - X.509 certificates: the hub's CA, its own, and those of sites.  Internal to
 * sync.
 *
 * A serial number is 18 bytes: 01, the first 9 bytes of the key's fingerprint, 8 of chance.  So the
 * serial that a verified certificate has names its key, also where only the serial is known.
 * A site's certificate is for clients alone, and its DNS name is NAME.site.kedge.internal: no
 * client takes it for a hub's.
 *
 * Threads: any.  Errors: NULL or false, and OpenSSL's own queue. */
#ifndef SYNC_ENROL_CERTIFICATE_H
#define SYNC_ENROL_CERTIFICATE_H

#include "sync/enrol/hub.h"
#include "sync/enrol/key.h"

#include <openssl/x509.h>

#define HUB_COMMON_NAME "hub"
#define HUB_DNS_NAME "kedge-hub" /* LINK_SERVER_NAME */

enum certificate_kind { CERTIFICATE_CA, CERTIFICATE_HUB, CERTIFICATE_SITE };

struct certificate_order {
	enum certificate_kind kind;
	const char *name; /* of a site; the others name themselves */
	EVP_PKEY *key;	  /* whose it is; the public half does */
	X509 *ca;	  /* NULL for a CA, which signs itself */
	EVP_PKEY *ca_key;
	int64_t from_s; /* Unix */
	int64_t until_s;
};

X509 *certificate_make(const struct certificate_order *order);

X509 *certificate_of_der(struct bytes der);
bool certificate_der(const X509 *certificate, struct buffer *der);
/* The certificate with this number, from 0, among all of a PEM text; NULL: there are fewer. */
X509 *certificate_read(struct bytes pem, size_t number);
bool certificate_print(const X509 *certificate, struct buffer *pem);

int64_t certificate_until_s(const X509 *certificate); /* 0: it does not say */
bool certificate_serial(const X509 *certificate, char ret_serial[2 * ENROL_SERIAL_BYTES + 1]);
bool certificate_is_of_key(const X509 *certificate, EVP_PKEY *key);
/* Signed by this CA, in its name. */
bool certificate_is_from(const X509 *certificate, const X509 *ca);
bool certificate_is_named(const X509 *certificate, const char *common_name);

bool serial_names_key(const char *serial, const uint8_t fingerprint[KEY_FINGERPRINT_BYTES]);

#endif
