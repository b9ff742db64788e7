/* SPDX-License-Identifier: Apache-2.0 */
/* test_api_credential.c - the life of the credential, and the parser of responses. */
#include "sync/apiclient/credential.h"

#include "shim/base/base64.h"
#include "shim/base/x509_build.h"
#include "sync/apiclient/response.h"
#include "sync/enrol/certificate.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ISSUED_S INT64_C(1800000000)

static struct api_credential requested(void)
{
	struct buffer value = BUFFER_INIT(4096);
	struct api_credential credential = {0};

	assert_true(api_credential_request(&credential, &(struct kube_birth){.uid = "1"}, &value));
	buffer_fini(&value);
	return credential;
}

/* Offers a certificate for `key` that is backdated as in Kubernetes. */
static bool offer(struct api_credential *credential, EVP_PKEY *key, int64_t lifetime_s)
{
	X509 *certificate = x509_build(&(struct x509_template){.key = key,
							       .common_name = API_CREDENTIAL_USER,
							       .from_s = ISSUED_S - 300,
							       .until_s = ISSUED_S + lifetime_s});
	struct buffer pem = BUFFER_INIT(2048);
	char text[BASE64_BYTES(2048)];
	bool is_accepted;
	json_t *request;

	assert_true(certificate_print(certificate, &pem));
	base64_encode(text, buffer_bytes(&pem), BASE64_STANDARD);
	request = json_pack("{s{ss}}", "status", "certificate", text);
	is_accepted = api_credential_accept(credential, request);
	json_decref(request);
	buffer_fini(&pem);
	X509_free(certificate);
	return is_accepted;
}

static void only_a_certificate_for_the_own_key_is_accepted(void **state)
{
	struct api_credential own = requested(), other = requested();

	(void)state;
	assert_false(api_credential_accept(&own, NULL));
	assert_false(offer(&own, other.key, 600));
	assert_true(api_credential_is_due(&own, ISSUED_S));
	assert_true(offer(&own, own.key, 600));
	api_credential_fini(&own);
	api_credential_fini(&other);
}

static void a_certificate_is_renewed_after_half_its_life_or_if_the_clock_is_off(void **state)
{
	static const int64_t lifetimes_s[] = {60, API_CREDENTIAL_LIFETIME_S};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct api_credential credential = requested();
		int64_t half_s = ISSUED_S + lifetimes_s[i] / 2;

		assert_true(offer(&credential, credential.key, lifetimes_s[i]));
		assert_false(api_credential_is_due(&credential, half_s - 1));
		assert_true(api_credential_is_due(&credential, half_s));
		assert_true(api_credential_is_valid(&credential, half_s));
		assert_false(api_credential_is_valid(&credential, ISSUED_S + lifetimes_s[i]));
		assert_false(api_credential_is_valid(&credential, ISSUED_S - 301));
		assert_true(api_credential_is_due(&credential, 0));
		api_credential_fini(&credential);
	}
}

static void a_truncated_file_gives_no_credential(void **state)
{
	struct api_credential credential = requested();
	struct buffer pem = BUFFER_INIT(4096);

	(void)state;
	assert_true(offer(&credential, credential.key, 600));
	assert_true(api_credential_print(&credential, &pem));
	api_credential_fini(&credential);
	for (size_t size = 0; size < pem.size - 1; size += 7) {
		credential = api_credential_parse(bytes_of(buffer_bytes(&pem).data, size));
		assert_true(!credential.key && !credential.certificate);
	}
	credential = api_credential_parse(buffer_bytes(&pem));
	assert_true(api_credential_is_valid(&credential, ISSUED_S));
	api_credential_fini(&credential);
	buffer_fini(&pem);
}

/* Passes the text byte by byte, and then the end of the connection if the parser needs more. */
static struct api_response parsed(const char *text)
{
	struct api_response response;

	api_response_init(&response, 4);
	while (api_response_parse(&response, bytes_of(text, *text != 0)))
		text++;
	buffer_fini(&response.body);
	return response;
}

static void a_response_is_complete_only_with_its_whole_body(void **state)
{
	(void)state;
	assert_true(parsed("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab").keeps_connection);
	assert_true(parsed("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
			   "2\r\nab\r\n0\r\n\r\n")
			    .is_complete);
	assert_true(parsed("HTTP/1.0 200 OK\r\n\r\nab").is_complete);
	assert_false(parsed("HTTP/1.0 200 OK\r\n\r\nab").keeps_connection);
	assert_false(parsed("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab").is_complete);
	assert_false(parsed("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabcde").is_complete);
	assert_false(parsed("SSH-2.0\r\n").is_complete);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_certificate_for_the_own_key_is_accepted),
		cmocka_unit_test(
			a_certificate_is_renewed_after_half_its_life_or_if_the_clock_is_off),
		cmocka_unit_test(a_truncated_file_gives_no_credential),
		cmocka_unit_test(a_response_is_complete_only_with_its_whole_body),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
