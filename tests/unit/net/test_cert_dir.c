/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/cert_dir.h"

#include "tests/lib/store_rig.h"

#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/net/certs.h"

#define FILE_BYTES 4096

struct folder {
	char top[64];
	char path[80]; /* below it: not there at first */
	char problem[SERVER_PROBLEM_BYTES];
};

static int setup(void **state)
{
	struct folder *folder = calloc(1, sizeof(*folder));

	snprintf(folder->top, sizeof(folder->top), "/tmp/kedge-certs-XXXXXX");
	*state = folder;
	if (!mkdtemp(folder->top))
		return -1;
	snprintf(folder->path, sizeof(folder->path), "%s/a/b", folder->top);
	return 0;
}

static int teardown(void **state)
{
	struct folder *folder = *state;

	rig_remove_folder(folder->top);
	free(folder);
	return 0;
}

static const char *path_of(const struct folder *folder, const char *name)
{
	static char path[128];

	snprintf(path, sizeof(path), "%s/%s", folder->path, name);
	return path;
}

static void make(struct folder *folder, const char *host)
{
	const char *const hosts[] = {host, NULL};

	if (cert_dir_make(folder->path, hosts, folder->problem))
		fail_msg("%s", folder->problem);
}

static void refuse(struct folder *folder, const char *host, const char *why)
{
	const char *const hosts[] = {host, NULL};

	assert_int_not_equal(cert_dir_make(folder->path, hosts, folder->problem), ERR_OK);
	if (!strstr(folder->problem, why))
		fail_msg("\"%s\" does not say \"%s\"", folder->problem, why);
}

static X509 *read_certificate(const struct folder *folder, const char *name)
{
	FILE *file = fopen(path_of(folder, name), "r");
	X509 *certificate = file ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;

	assert_non_null(certificate);
	fclose(file);
	return certificate;
}

/* As the other side does, at this date. */
static bool is_trusted(const struct folder *folder, const char *name, int purpose, time_t date)
{
	X509_STORE *trusted = X509_STORE_new();
	X509_STORE_CTX *context = X509_STORE_CTX_new();
	X509 *ca = read_certificate(folder, CERT_DIR_CA);
	X509 *certificate = read_certificate(folder, name);
	bool ok;

	X509_STORE_add_cert(trusted, ca);
	X509_STORE_CTX_init(context, trusted, certificate, NULL);
	X509_STORE_CTX_set_purpose(context, purpose);
	X509_STORE_CTX_set_flags(context, X509_V_FLAG_X509_STRICT);
	X509_STORE_CTX_set_time(context, 0, date);
	ok = X509_verify_cert(context) == 1;
	X509_STORE_CTX_free(context);
	X509_STORE_free(trusted);
	X509_free(ca);
	X509_free(certificate);
	return ok;
}

static void read_text(const struct folder *folder, const char *name, char text[FILE_BYTES])
{
	FILE *file = fopen(path_of(folder, name), "r");

	assert_non_null(file);
	text[fread(text, 1, FILE_BYTES - 1, file)] = 0;
	fclose(file);
}

static void write_text(const struct folder *folder, const char *name, const char *text)
{
	FILE *file = fopen(path_of(folder, name), "w");

	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

static void test_both_sides_trust_each_other_at_any_date(void **state)
{
	static const time_t dates[] = {0, 1800000000, 16725225600 /* 2500 */};
	struct folder *folder = *state;

	make(folder, "10.0.0.5");
	for (size_t i = 0; i < sizeof(dates) / sizeof(dates[0]); i++) {
		assert_true(is_trusted(folder, "server.crt", X509_PURPOSE_SSL_SERVER, dates[i]));
		assert_true(is_trusted(folder, "client.crt", X509_PURPOSE_SSL_CLIENT, dates[i]));
	}
	/* Who has the client's cannot pose as the server. */
	assert_false(is_trusted(folder, "client.crt", X509_PURPOSE_SSL_SERVER, dates[1]));
}

static void test_the_server_has_the_names_that_clients_use(void **state)
{
	struct folder *folder = *state;
	X509 *certificate;

	make(folder, "node.example.com");
	certificate = read_certificate(folder, "server.crt");
	assert_int_equal(X509_check_host(certificate, "node.example.com", 0, 0, NULL), 1);
	assert_int_equal(X509_check_host(certificate, "localhost", 0, 0, NULL), 1);
	assert_int_equal(X509_check_ip_asc(certificate, "127.0.0.1", 0), 1);
	assert_int_equal(X509_check_ip_asc(certificate, "::1", 0), 1);
	X509_free(certificate);
}

static void test_keys_are_for_their_owner(void **state)
{
	static const char *const names[] = {"ca.key", "server.key", "client.key"};
	struct folder *folder = *state;
	struct stat status;

	make(folder, "");
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		assert_false(stat(path_of(folder, names[i]), &status));
		assert_int_equal(status.st_mode & 0777, 0600);
	}
	assert_false(stat(folder->path, &status));
	assert_int_equal(status.st_mode & 0777, 0700);
}

static void test_what_is_there_stays(void **state)
{
	static const char *const names[] = {"ca.crt", "client.crt", "client.key", "server.crt"};
	char before[4][FILE_BYTES];
	char now[FILE_BYTES];
	struct folder *folder = *state;

	make(folder, "10.0.0.5");
	for (size_t i = 0; i < 4; i++)
		read_text(folder, names[i], before[i]);
	make(folder, "10.0.0.5");
	for (size_t i = 0; i < 4; i++) {
		read_text(folder, names[i], now);
		assert_string_equal(now, before[i]);
	}
	/* Another address: clients keep their files, the server gets a new one. */
	make(folder, "10.0.0.6");
	for (size_t i = 0; i < 3; i++) {
		read_text(folder, names[i], now);
		assert_string_equal(now, before[i]);
	}
	read_text(folder, "server.crt", now);
	assert_string_not_equal(now, before[3]);
	assert_true(is_trusted(folder, "server.crt", X509_PURPOSE_SSL_SERVER, 1800000000));
}

static void test_every_address_is_no_name(void **state)
{
	char before[FILE_BYTES];
	char now[FILE_BYTES];
	struct folder *folder = *state;

	make(folder, "0.0.0.0");
	read_text(folder, "server.crt", before);
	make(folder, "::");
	make(folder, "fe80::1%eth0");
	read_text(folder, "server.crt", now);
	assert_string_equal(now, before);
}

static void test_what_is_broken_is_made_anew(void **state)
{
	char ca[FILE_BYTES];
	char now[FILE_BYTES];
	struct folder *folder = *state;

	make(folder, "");
	read_text(folder, "ca.crt", ca);
	write_text(folder, "client.key", "-----BEGIN PRIVATE KEY-----\n");
	unlink(path_of(folder, "server.crt"));
	make(folder, "");
	assert_true(is_trusted(folder, "server.crt", X509_PURPOSE_SSL_SERVER, 1800000000));
	assert_true(is_trusted(folder, "client.crt", X509_PURPOSE_SSL_CLIENT, 1800000000));
	read_text(folder, "ca.crt", now);
	assert_string_equal(now, ca);
}

/* Another CA would lock out all clients that have their files. */
static void test_a_ca_is_never_replaced(void **state)
{
	struct folder *folder = *state;
	char ca[FILE_BYTES];

	make(folder, "");
	read_text(folder, "ca.crt", ca);
	write_text(folder, "ca.crt", "nonsense");
	refuse(folder, "", "ca.crt: this user cannot read it");
	write_text(folder, "ca.crt", ca);
	unlink(path_of(folder, "ca.key"));
	make(folder, "");
	refuse(folder, "10.0.0.7", "has no ca.key");
}

static void test_another_host_name_needs_no_ca_key(void **state)
{
	struct folder *folder = *state;

	make(folder, "10.0.0.7");
	unlink(path_of(folder, "ca.key"));
	if (unshare(CLONE_NEWUTS) || sethostname("renamed", 7))
		skip(); /* only root may */
	make(folder, "10.0.0.7");
	refuse(folder, "renamed", "has no ca.key");
}

/* A self-signed certificate with the common name that kedge uses, and its key. */
static void write_own_pair(const struct folder *folder, const char *certificate_name,
			   const char *key_name, const char *common_name)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *certificate = X509_new();
	X509_NAME *subject = (X509_NAME *)X509_get_subject_name(certificate);
	FILE *file;

	X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const uint8_t *)common_name, -1,
				   -1, 0);
	X509_set_issuer_name(certificate, subject);
	X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
	X509_set_pubkey(certificate, key);
	assert_true(X509_sign(certificate, key, EVP_sha256()));
	file = fopen(path_of(folder, certificate_name), "w");
	assert_true(PEM_write_X509(file, certificate));
	fclose(file);
	file = fopen(path_of(folder, key_name), "w");
	assert_true(PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL));
	fclose(file);
	X509_free(certificate);
	EVP_PKEY_free(key);
}

static void expect_text(const struct folder *folder, const char *name, const char *expected)
{
	char text[FILE_BYTES];

	read_text(folder, name, text);
	assert_string_equal(text, expected);
}

static void test_the_users_certificates_and_keys_are_left_alone(void **state)
{
	static const char *const names[] = {"server.crt", "server.key", "client.crt", "client.key"};
	struct folder *folder = *state;
	char before[4][FILE_BYTES];

	make(folder, "");
	write_own_pair(folder, "server.crt", "server.key", "kedge");
	write_own_pair(folder, "client.crt", "client.key", "client");
	for (size_t i = 0; i < 4; i++)
		read_text(folder, names[i], before[i]);
	make(folder, "10.0.0.5");
	for (size_t i = 0; i < 4; i++)
		expect_text(folder, names[i], before[i]);
}

static void test_a_key_without_a_certificate_is_used_and_survives_renewal(void **state)
{
	struct folder *folder = *state;
	char key[FILE_BYTES];

	make(folder, "");
	write_own_pair(folder, "fullchain.pem", "server.key", "store.example");
	unlink(path_of(folder, "server.crt"));
	read_text(folder, "server.key", key);
	make(folder, "");
	make(folder, "10.0.0.5");
	expect_text(folder, "server.key", key);
	assert_true(is_trusted(folder, "server.crt", X509_PURPOSE_SSL_SERVER, 1800000000));
}

static void test_a_new_ca_changes_all_keys_and_keeps_the_old_ones(void **state)
{
	struct folder *folder = *state;
	char ca[FILE_BYTES], client[FILE_BYTES];

	make(folder, "");
	read_text(folder, "ca.key", ca);
	read_text(folder, "client.key", client);
	unlink(path_of(folder, "ca.crt"));
	make(folder, "");
	expect_text(folder, "ca.key.replaced-1", ca);
	expect_text(folder, "client.key.replaced-1", client);
	assert_true(is_trusted(folder, "client.crt", X509_PURPOSE_SSL_CLIENT, 1800000000));
}

static void test_unknown_files_are_kept_under_new_names(void **state)
{
	struct folder *folder = *state;

	make(folder, "");
	write_text(folder, "server.key.new", "next");
	write_text(folder, "server.key", "first");
	write_text(folder, "server.crt", "certificate");
	make(folder, "");
	write_text(folder, "server.key", "second");
	make(folder, "");
	expect_text(folder, "server.key.new", "next");
	expect_text(folder, "server.key.replaced-1", "first");
	expect_text(folder, "server.key.replaced-2", "second");
	expect_text(folder, "server.crt.replaced-1", "certificate");
}

static void test_symbolic_links_stay_links(void **state)
{
	static const char *const names[] = {"server.crt", "client.key"};
	struct folder *folder = *state;
	char moved[128];
	struct stat status;
	X509 *certificate;

	make(folder, "");
	snprintf(moved, sizeof(moved), "%s", path_of(folder, "moved.crt"));
	assert_false(rename(path_of(folder, "server.crt"), moved));
	assert_false(symlink("moved.crt", path_of(folder, "server.crt")));
	assert_false(unlink(path_of(folder, "client.key")));
	assert_false(symlink("unmounted/client.key", path_of(folder, "client.key")));
	make(folder, "10.0.0.5");
	for (size_t i = 0; i < 2; i++)
		assert_true(!lstat(path_of(folder, names[i]), &status) && S_ISLNK(status.st_mode));
	certificate = read_certificate(folder, "moved.crt");
	assert_int_equal(X509_check_ip_asc(certificate, "10.0.0.5", 0), 1);
	X509_free(certificate);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(test_both_sides_trust_each_other_at_any_date),
		TEST(test_the_server_has_the_names_that_clients_use),
		TEST(test_keys_are_for_their_owner),
		TEST(test_what_is_there_stays),
		TEST(test_every_address_is_no_name),
		TEST(test_what_is_broken_is_made_anew),
		TEST(test_a_ca_is_never_replaced),
		TEST(test_the_users_certificates_and_keys_are_left_alone),
		TEST(test_a_key_without_a_certificate_is_used_and_survives_renewal),
		TEST(test_a_new_ca_changes_all_keys_and_keeps_the_old_ones),
		TEST(test_unknown_files_are_kept_under_new_names),
		TEST(test_symbolic_links_stay_links),
		TEST(test_another_host_name_needs_no_ca_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
