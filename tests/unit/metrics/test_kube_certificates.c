/* SPDX-License-Identifier: Apache-2.0 */
/* test_kube_certificates.c - files as kubeadm, k3s and k0s leave them, in a test's folder. */
#include "shim/app/status/server_problems.h"
#include "shim/metrics/kube_certificates.h"
#include "sync/enrol/pair.h"

#include <errno.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define NOW_S INT64_C(1800000000)
#define PKI "/etc/kubernetes/pki"

struct fixture {
	char root[64];
	struct pair ca;
	struct kube_certificates found;
};

static void begin(struct fixture *fixture)
{
	char problem[ENROL_PROBLEM_BYTES];

	*fixture = (struct fixture){0};
	snprintf(fixture->root, sizeof(fixture->root), "/tmp/kedge-kube.XXXXXX");
	assert_non_null(mkdtemp(fixture->root));
	assert_int_equal(pair_make(NULL, NOW_S + 3650 * DAY_S, &fixture->ca, problem), ERR_OK);
}

static int remove_one(const char *path, const struct stat *what, int kind, struct FTW *at)
{
	(void)what;
	(void)kind;
	(void)at;
	return remove(path);
}

static void end(struct fixture *fixture)
{
	assert_int_equal(nftw(fixture->root, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
	pair_fini(&fixture->ca);
}

/* With the folders above it. */
static void write_file(const struct fixture *fixture, const char *name, struct bytes text)
{
	char path[256];
	FILE *file;

	snprintf(path, sizeof(path), "%s%s", fixture->root, name);
	for (char *slash = strchr(path + 6, '/'); slash; slash = strchr(slash + 1, '/')) {
		*slash = 0;
		assert_true(!mkdir(path, 0755) || errno == EEXIST);
		*slash = '/';
	}
	file = fopen(path, "we");
	assert_non_null(file);
	assert_int_equal(fwrite(text.data, 1, text.size, file), text.size);
	assert_int_equal(fclose(file), 0);
}

static void make_pem(const struct fixture *fixture, int64_t days, struct buffer *pem)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct pair pair;

	assert_int_equal(pair_make(&fixture->ca, NOW_S + days * DAY_S, &pair, problem), ERR_OK);
	assert_true(certificate_print(pair.certificate, pem));
	pair_fini(&pair);
}

static void put_certificate(const struct fixture *fixture, const char *name, int64_t days)
{
	struct buffer pem = BUFFER_INIT(64 * KIB);

	make_pem(fixture, days, &pem);
	write_file(fixture, name, buffer_bytes(&pem));
	buffer_fini(&pem);
}

static void put_kubeconfig(const struct fixture *fixture, const char *name, int64_t days)
{
	struct buffer pem = BUFFER_INIT(64 * KIB), text = BUFFER_INIT(64 * KIB);
	char base64[8192];

	make_pem(fixture, days, &pem);
	EVP_EncodeBlock((uint8_t *)base64, buffer_bytes(&pem).data, (int)pem.size);
	assert_true(buffer_append_format(&text,
					 "users:\n- name: admin\n  user:\n"
					 "    client-certificate-data: %s\n"
					 "    client-key-data: aGlkZGVu\n",
					 base64));
	write_file(fixture, name, buffer_bytes(&text));
	buffer_fini(&pem);
	buffer_fini(&text);
}

static const char *path_of(const struct fixture *fixture, size_t i)
{
	return fixture->found.soonest[i].path + strlen(fixture->root);
}

static void test_what_ends_first_comes_first_with_its_command(void **state)
{
	struct buffer ca = BUFFER_INIT(64 * KIB);
	char text[KUBE_TEXT_BYTES], wanted[KUBE_TEXT_BYTES];
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	assert_true(certificate_print(fixture.ca.certificate, &ca));
	write_file(&fixture, PKI "/ca.crt", buffer_bytes(&ca));
	buffer_fini(&ca);
	put_certificate(&fixture, PKI "/apiserver.crt", 20);
	put_certificate(&fixture, PKI "/etcd/server.crt", 200);
	put_kubeconfig(&fixture, "/etc/kubernetes/admin.conf", -5);
	put_certificate(&fixture, "/var/lib/rancher/k3s/server/tls/client-admin.crt", 89);
	put_certificate(&fixture, "/var/lib/k0s/pki/server.crt", 91);
	kube_certificates_read(fixture.root, &fixture.found);
	assert_int_equal(fixture.found.count, 6);
	assert_string_equal(path_of(&fixture, 0), "/etc/kubernetes/admin.conf");
	assert_string_equal(path_of(&fixture, 1), PKI "/apiserver.crt");
	assert_string_equal(path_of(&fixture, 5), PKI "/ca.crt");
	assert_true(fixture.found.soonest[5].is_ca);
	assert_int_equal(fixture.found.soonest[1].expiry_s, NOW_S + 20 * DAY_S);
	assert_int_equal(kube_certificates_soon(&fixture.found, NOW_S), 3);
	assert_string_equal(kube_certificate_mend(&fixture.found.soonest[2]),
			    "systemctl restart k3s");
	assert_non_null(strstr(kube_certificate_mend(&fixture.found.soonest[0]), "kubeadm certs"));
	assert_non_null(
		strstr(kube_certificate_mend(&fixture.found.soonest[5]), "does not renew CAs"));

	snprintf(wanted, sizeof(wanted),
		 "%s/etc/kubernetes/admin.conf expired 5 days ago, %s" PKI
		 "/apiserver.crt expires in 20 days",
		 fixture.root, fixture.root);
	assert_true(kube_certificates_name(&fixture.found, 0, NOW_S, text));
	assert_string_equal(text, wanted);
	assert_false(kube_certificates_name(&fixture.found, 1, NOW_S, text));
	assert_true(kube_certificates_name(&fixture.found, 2, NOW_S, text));
	end(&fixture);
}

static void test_kubeadm_renews_the_certificates_of_only_its_own_etcd(void **state)
{
	struct fixture fixture;

	(void)state;
	begin(&fixture);
	put_certificate(&fixture, PKI "/apiserver-etcd-client.crt", 10);
	put_certificate(&fixture, PKI "/etcd/server.crt", 20);
	put_certificate(&fixture, PKI "/apiserver.crt", 30);
	kube_certificates_read(fixture.root, &fixture.found);
	assert_non_null(strstr(kube_certificate_mend(&fixture.found.soonest[0]), "migrate.md"));
	assert_non_null(strstr(kube_certificate_mend(&fixture.found.soonest[1]), "migrate.md"));
	assert_non_null(strstr(kube_certificate_mend(&fixture.found.soonest[2]), "certs renew"));

	write_file(&fixture, "/etc/kubernetes/manifests/etcd.yaml", BYTES_LITERAL("kind: Pod\n"));
	kube_certificates_read(fixture.root, &fixture.found);
	assert_non_null(strstr(kube_certificate_mend(&fixture.found.soonest[0]), "certs renew"));
	end(&fixture);
}

static void test_other_files_are_left_alone(void **state)
{
	struct fixture fixture;
	char path[256];

	(void)state;
	begin(&fixture);
	put_kubeconfig(&fixture, "/etc/kubernetes/kubelet.conf", 5); /* the kubelet's own */
	put_certificate(&fixture, PKI "/a\"b.crt", 5);
	put_certificate(&fixture, PKI "/apiserver.key", 5);
	write_file(&fixture, PKI "/empty.crt", bytes_of("", 0));
	write_file(&fixture, PKI "/noise.crt", BYTES_LITERAL("-----BEGIN CERTIFICATE-----\nx"));
	write_file(&fixture, "/etc/kubernetes/cut.conf", BYTES_LITERAL("client-certificate-data:"));
	snprintf(path, sizeof(path), "%s" PKI "/fifo.crt", fixture.root);
	assert_int_equal(mkfifo(path, 0600), 0);
	kube_certificates_read(fixture.root, &fixture.found);
	assert_int_equal(fixture.found.count, 0);
	assert_string_equal(fixture.found.unreadable, "");
	end(&fixture);
}

static void test_the_last_ones_are_left_out_of_many(void **state)
{
	struct fixture fixture;
	char name[64];

	(void)state;
	begin(&fixture);
	for (int i = 0; i < KUBE_SOONEST_MAX + 5; i++) {
		snprintf(name, sizeof(name), PKI "/%d.crt", i);
		put_certificate(&fixture, name, 10 + i * 7 % (KUBE_SOONEST_MAX + 5));
	}
	kube_certificates_read(fixture.root, &fixture.found);
	assert_int_equal(fixture.found.count, KUBE_SOONEST_MAX);
	for (int i = 0; i < KUBE_SOONEST_MAX; i++)
		assert_int_equal(fixture.found.soonest[i].expiry_s, NOW_S + (10 + i) * DAY_S);
	end(&fixture);
}

static void test_what_may_not_be_read_is_named_and_the_rest_is_read(void **state)
{
	struct fixture fixture;
	uid_t user = geteuid();
	char path[256];

	(void)state;
	begin(&fixture);
	put_certificate(&fixture, PKI "/apiserver.crt", 20);
	put_kubeconfig(&fixture, "/etc/kubernetes/admin.conf", 20);
	snprintf(path, sizeof(path), "%s/etc/kubernetes/admin.conf", fixture.root);
	assert_int_equal(chmod(path, 0), 0);
	assert_int_equal(chmod(fixture.root, 0755), 0);
	assert_true(user || !seteuid(65534));
	kube_certificates_read(fixture.root, &fixture.found);
	assert_true(user || !seteuid(0));
	assert_int_equal(fixture.found.count, 1);
	assert_string_equal(fixture.found.unreadable, path);
	end(&fixture);
}

static void test_status_names_them_with_the_alert(void **state)
{
	struct fixture fixture;
	struct problems problems;
	const json_t *troubles;
	struct out out;

	(void)state;
	begin(&fixture);
	put_certificate(&fixture, PKI "/apiserver.crt", 89);
	put_certificate(&fixture, "/var/lib/k0s/pki/server.crt", 3);
	kube_certificates_read(fixture.root, &fixture.found);
	out_init(&out);
	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	server_problems_add_kube(&problems, &fixture.found, NOW_S);
	problems_put(&problems, "troubles", &out);
	problems_fini(&problems);
	troubles = json_object_get(out.open[0], "troubles");
	assert_int_equal(json_array_size(troubles), 2);
	for (size_t i = 0; i < 2; i++) {
		const json_t *trouble = json_array_get(troubles, i);

		assert_string_equal(json_string_value(json_object_get(trouble, "alert")),
				    "KedgeControlPlaneCertificateExpires");
		assert_string_equal(json_string_value(json_object_get(trouble, "severity")),
				    i ? "warning" : "critical");
		assert_non_null(strstr(json_string_value(json_object_get(trouble, "says")),
				       path_of(&fixture, i)));
	}
	out_fini(&out);
	end(&fixture);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_ends_first_comes_first_with_its_command),
		cmocka_unit_test(test_kubeadm_renews_the_certificates_of_only_its_own_etcd),
		cmocka_unit_test(test_other_files_are_left_alone),
		cmocka_unit_test(test_the_last_ones_are_left_out_of_many),
		cmocka_unit_test(test_what_may_not_be_read_is_named_and_the_rest_is_read),
		cmocka_unit_test(test_status_names_them_with_the_alert),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
