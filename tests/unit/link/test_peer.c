/* SPDX-License-Identifier: Apache-2.0 */
/* test_peer.c - which certificates name a peer, and how its address and protocol are read. */
#include "sync/link/peer.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct link_peer peer;

static X509 *certificate_with(struct bytes name, int serial_bytes)
{
	X509 *certificate = X509_new();
	uint8_t serial[LINK_SERIAL_BYTES_MAX + 1];

	memset(serial, 0x11, sizeof(serial));
	assert_true(ASN1_STRING_set(X509_get_serialNumber(certificate), serial, serial_bytes));
	assert_non_null(ASN1_TIME_set(X509_getm_notAfter(certificate), 1));
	if (name.size)
		assert_true(X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate),
						       NID_commonName, V_ASN1_UTF8STRING, name.data,
						       (int)name.size, -1, 0));
	return certificate;
}

static bool names_a_peer(struct bytes name, int serial_bytes)
{
	X509 *certificate = certificate_with(name, serial_bytes);
	bool is_read = peer_of_certificate(certificate, &peer);

	X509_free(certificate);
	return is_read;
}

/* A truncated name or serial number could be that of another site. */
static void test_a_name_and_a_serial_number_are_read_completely_or_not_at_all(void **state)
{
	char name[LINK_NAME_BYTES_MAX + 1];

	(void)state;
	memset(name, 'a', sizeof(name));
	assert_true(names_a_peer(bytes_of(name, LINK_NAME_BYTES_MAX), LINK_SERIAL_BYTES_MAX));
	assert_int_equal(strlen(peer.name), LINK_NAME_BYTES_MAX);
	assert_int_equal(strlen(peer.serial), 2 * LINK_SERIAL_BYTES_MAX);
	assert_false(names_a_peer(bytes_of(name, sizeof(name)), 1));
	assert_false(names_a_peer(BYTES_LITERAL("berlin"), LINK_SERIAL_BYTES_MAX + 1));
	assert_false(names_a_peer(BYTES_LITERAL("berlin\0.example.com"), 1));
	assert_false(names_a_peer(bytes_of(NULL, 0), 1));
}

/* The comment is the site's entry of the hub's list, so a part of it must not count. */
static void test_a_comment_that_does_not_fit_is_left_out(void **state)
{
	char text[LINK_COMMENT_BYTES];

	(void)state;
	memset(text, 'a', sizeof(text));
	for (int size = LINK_COMMENT_BYTES - 1; size <= LINK_COMMENT_BYTES; size++) {
		X509 *certificate = certificate_with(BYTES_LITERAL("berlin"), 1);
		ASN1_IA5STRING *comment = ASN1_IA5STRING_new();

		assert_true(ASN1_STRING_set(comment, text, size));
		assert_int_equal(X509_add1_ext_i2d(certificate, NID_netscape_comment, comment, 0,
						   X509V3_ADD_DEFAULT),
				 1);
		assert_true(peer_of_certificate(certificate, &peer));
		assert_int_equal(strlen(peer.comment), size < LINK_COMMENT_BYTES ? size : 0);
		ASN1_IA5STRING_free(comment);
		X509_free(certificate);
	}
}

static void test_an_address_is_decoded_and_bounded(void **state)
{
	char uri[2 * LINK_ADDRESS_BYTES] = "";

	(void)state;
	read_address("ipv6:%5B2001:db8::1%5D:2379", peer.address);
	assert_string_equal(peer.address, "[2001:db8::1]:2379");
	read_address("unix:a%", peer.address);
	assert_string_equal(peer.address, "a%");
	memset(uri, 'a', sizeof(uri) - 1);
	read_address(uri, peer.address);
	assert_int_equal(strlen(peer.address), LINK_ADDRESS_BYTES - 1);
}

static grpc_metadata header(const char *key, const char *value)
{
	return (grpc_metadata){.key = grpc_slice_from_static_string(key),
			       .value = grpc_slice_from_static_string(value)};
}

static void test_only_a_short_value_of_the_protocol_header_counts(void **state)
{
	grpc_metadata headers[] = {header("other", "7"), header(LINK_PROTOCOL_KEY, ""),
				   header(LINK_PROTOCOL_KEY, "0000000000000008"),
				   header(LINK_PROTOCOL_KEY, "9")};

	(void)state;
	assert_int_equal(protocol_of(&(grpc_metadata_array){.count = 3, .metadata = headers}), 0);
	assert_int_equal(protocol_of(&(grpc_metadata_array){.count = 4, .metadata = headers}), 9);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_name_and_a_serial_number_are_read_completely_or_not_at_all),
		cmocka_unit_test(test_a_comment_that_does_not_fit_is_left_out),
		cmocka_unit_test(test_an_address_is_decoded_and_bounded),
		cmocka_unit_test(test_only_a_short_value_of_the_protocol_header_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
