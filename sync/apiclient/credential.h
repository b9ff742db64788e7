/* SPDX-License-Identifier: Apache-2.0 */
/* credential.h - kedge's own key and client certificate for the site's API server, and the
 * CertificateSigningRequest that obtains the certificate.
 *
 * Ownership: a credential owns both members, and is empty if zeroed.  No I/O; any thread. */
#ifndef SYNC_APICLIENT_CREDENTIAL_H
#define SYNC_APICLIENT_CREDENTIAL_H

#include "sync/kube/object.h"

#include <openssl/x509.h>

#define API_CREDENTIAL_FILE "api-client.pem" /* in DATA_DIR/sync */
#define API_CREDENTIAL_NAME "kedge-api-client" /* of the request */
#define API_CREDENTIAL_USER "kedge:sync"
#define API_CREDENTIAL_LIFETIME_S 86400 /* Kubernetes cannot revoke a certificate. */

struct api_credential {
	EVP_PKEY *key;
	X509 *certificate; /* of that key; NULL while the request is not signed */
};

/* Replaces the credential with a new key, and prints the approved request as a stored value. */
bool api_credential_request(struct api_credential *credential, const struct kube_birth *birth,
			    struct buffer *value);
/* Takes the certificate from a decoded request.  False: it has no certificate for this key. */
bool api_credential_accept(struct api_credential *credential, const json_t *request);

/* These two convert to and from the PEM text of the file.  A damaged text gives no credential. */
bool api_credential_print(const struct api_credential *credential, struct buffer *pem);
struct api_credential api_credential_parse(struct bytes pem);

bool api_credential_is_valid(const struct api_credential *credential, int64_t now_s);
/* Whether the certificate is missing, invalid, or in the second half of its lifetime. */
bool api_credential_is_due(const struct api_credential *credential, int64_t now_s);
void api_credential_fini(struct api_credential *credential);

#endif
