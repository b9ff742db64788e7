/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/base/x509_name.h"

#include <openssl/x509.h>
#include <stdlib.h>

static int setup(void **state)
{
	*state = X509_new();
	return !*state;
}

static int teardown(void **state)
{
	X509_free(*state);
	return 0;
}

/* With an ASN.1 type, OpenSSL stores the bytes unchecked. */
static void add(X509 *certificate, int nid, int type, struct bytes value)
{
	assert_true(X509_NAME_add_entry_by_NID((X509_NAME *)X509_get_subject_name(certificate), nid,
					       type, value.data, (int)value.size, -1, 0));
}

/* Adds a common name; `expected` is NULL for a certificate without a name. */
static void check_name(X509 *certificate, int type, struct bytes value, const char *expected)
{
	char *name;

	add(certificate, NID_commonName, type, value);
	assert_true(x509_common_name(certificate, &name));
	if (expected)
		assert_string_equal(name, expected);
	else
		assert_null(name);
	free(name);
}

static void test_the_last_common_name_counts(void **state)
{
	char *name;

	assert_true(x509_common_name(*state, &name));
	assert_null(name);
	check_name(*state, V_ASN1_UTF8STRING, BYTES_LITERAL("Users"), "Users");
	check_name(*state, V_ASN1_PRINTABLESTRING, BYTES_LITERAL("alice"), "alice");
	check_name(*state, V_ASN1_UTF8STRING, BYTES_LITERAL(""), NULL);
}

static void test_every_encoding_becomes_utf8(void **state)
{
	check_name(*state, V_ASN1_T61STRING, BYTES_LITERAL("j\xf6rg"), "j\xc3\xb6rg");
	check_name(*state, V_ASN1_BMPSTRING, BYTES_LITERAL("\0j\0\xf6\0r\0g"), "j\xc3\xb6rg");
	check_name(*state, V_ASN1_BMPSTRING, BYTES_LITERAL("\0j\0o\0\0"), "jo");
}

static void test_a_long_name_is_not_truncated(void **state)
{
	char name[1000] = "";

	memset(name, 'x', sizeof(name) - 1);
	check_name(*state, V_ASN1_UTF8STRING, bytes_of_string(name), name);
}

static void test_a_nul_or_invalid_text_is_refused(void **state)
{
	char *name;

	add(*state, NID_commonName, V_ASN1_UTF8STRING, BYTES_LITERAL("root\0x"));
	assert_false(x509_common_name(*state, &name));
	add(*state, NID_commonName, V_ASN1_UTF8STRING, BYTES_LITERAL("root\0"));
	assert_false(x509_common_name(*state, &name));
	add(*state, NID_commonName, V_ASN1_UTF8STRING, BYTES_LITERAL("ro\xffot"));
	assert_false(x509_common_name(*state, &name));
}

static void test_organizations_are_decoded_too(void **state)
{
	struct buffer list = BUFFER_INIT(100);

	add(*state, NID_organizationName, V_ASN1_BMPSTRING, BYTES_LITERAL("\0o\0p\0s"));
	add(*state, NID_organizationName, V_ASN1_UTF8STRING, BYTES_LITERAL("root\0x"));
	add(*state, NID_organizationName, V_ASN1_UTF8STRING, BYTES_LITERAL("dev"));
	x509_organizations(*state, &list);
	assert_true(bytes_equal(buffer_bytes(&list), BYTES_LITERAL("ops,dev")));
	buffer_fini(&list);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_the_last_common_name_counts),
		TEST(test_every_encoding_becomes_utf8),
		TEST(test_a_long_name_is_not_truncated),
		TEST(test_a_nul_or_invalid_text_is_refused),
		TEST(test_organizations_are_decoded_too),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
