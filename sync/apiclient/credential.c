/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/apiclient/credential.h"

#include "shim/base/base64.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/certificate.h"

#include <assert.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#define GROUP "system:masters" /* Its rights do not depend on RBAC objects, which replicate. */
#define REQUEST_BYTES_MAX 1024
#define CERTIFICATE_BYTES_MAX 16384 /* in base64, with a chain */
#define BACKDATED_S 300		    /* Kubernetes starts a certificate's validity this early. */

static json_t *encode_request(EVP_PKEY *key)
{
	struct buffer der = BUFFER_INIT(REQUEST_BYTES_MAX / 2);
	char text[BASE64_BYTES(REQUEST_BYTES_MAX)], *pem = NULL;
	BIO *output = BIO_new(BIO_s_mem());
	long size = 0;

	if (output && request_make_in_group(key, GROUP, API_CREDENTIAL_USER, &der) &&
	    PEM_write_bio(output, PEM_STRING_X509_REQ, "", buffer_bytes(&der).data, (long)der.size))
		size = BIO_get_mem_data(output, &pem);
	assert(size <= REQUEST_BYTES_MAX);
	if (pem)
		base64_encode(text, bytes_of(pem, (size_t)size), BASE64_STANDARD);
	BIO_free(output);
	buffer_fini(&der);
	return size > 0 ? json_string(text) : NULL;
}

bool api_credential_request(struct api_credential *credential, const struct kube_birth *birth,
			    struct buffer *value)
{
	char now[KUBE_TIME_BYTES];
	json_t *request;
	enum err e;

	api_credential_fini(credential);
	credential->key = key_make();
	if (!credential->key)
		return false;
	kube_time(birth->now_ms, now);
	request = json_pack(
		"{ss ss s{ss ss ss} s{so ss si s[s] ss} s{s[{ss ss ss ss ss}]}}", "apiVersion",
		"certificates.k8s.io/v1", "kind", "CertificateSigningRequest", "metadata", "name",
		API_CREDENTIAL_NAME, "uid", birth->uid, "creationTimestamp", now, "spec", "request",
		encode_request(credential->key), "signerName",
		"kubernetes.io/kube-apiserver-client", "expirationSeconds",
		API_CREDENTIAL_LIFETIME_S, "usages", "client auth", "username", API_CREDENTIAL_USER,
		"status", "conditions", "type", "Approved", "status", "True", "reason",
		"KedgeDatastore", "lastUpdateTime", now, "lastTransitionTime", now);
	e = kube_print(request, value);
	json_decref(request);
	return !e;
}

static bool take_certificate(struct api_credential *credential, struct bytes pem)
{
	X509 *certificate = certificate_read(pem, 0);

	assert(!credential->certificate);
	if (certificate && credential->key && certificate_is_of_key(certificate, credential->key))
		credential->certificate = certificate;
	else
		X509_free(certificate);
	ERR_clear_error();
	return credential->certificate;
}

bool api_credential_accept(struct api_credential *credential, const json_t *request)
{
	struct bytes text =
		slice_until(bytes_of_string(object_json_text(request, "status.certificate")), '=');
	uint8_t pem[CERTIFICATE_BYTES_MAX];
	size_t size;

	return text.size && text.size <= sizeof(pem) &&
	       base64_decode(pem, text, BASE64_STANDARD, &size) &&
	       take_certificate(credential, bytes_of(pem, size));
}

bool api_credential_print(const struct api_credential *credential, struct buffer *pem)
{
	return key_print(credential->key, pem) && certificate_print(credential->certificate, pem);
}

struct api_credential api_credential_parse(struct bytes pem)
{
	struct api_credential credential = {.key = key_read(pem)};

	if (!take_certificate(&credential, pem))
		api_credential_fini(&credential);
	return credential;
}

static int64_t valid_from_s(const X509 *certificate)
{
	struct tm parts;

	return ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &parts) ? timegm(&parts)
									 : INT64_MAX;
}

bool api_credential_is_valid(const struct api_credential *credential, int64_t now_s)
{
	return credential->certificate && now_s >= valid_from_s(credential->certificate) &&
	       now_s < certificate_until_s(credential->certificate);
}

bool api_credential_is_due(const struct api_credential *credential, int64_t now_s)
{
	return !api_credential_is_valid(credential, now_s) ||
	       now_s - (valid_from_s(credential->certificate) + BACKDATED_S) >=
		       certificate_until_s(credential->certificate) - now_s;
}

void api_credential_fini(struct api_credential *credential)
{
	EVP_PKEY_free(credential->key);
	X509_free(credential->certificate);
	*credential = (struct api_credential){0};
}
