/* SPDX-License-Identifier: Apache-2.0 */
/* test_pod_network.c - the probe between two network namespaces that a real VXLAN connects. */
#include "deploy/machine/doctor/pod_network.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define TUNNEL(own, other) \
	"ip address add 192.0.2." own "/24 dev lan" own "; ip link set lan" own " up;" \
	"ip link add flannel.1 up address 02:00:00:00:00:0" own " type vxlan id 1 dstport 8472;" \
	"ip address add 10.42." own ".0/32 dev flannel.1;" \
	"bridge fdb add 02:00:00:00:00:0" other " dev flannel.1 dst 192.0.2." other ";"
#define ROUTE "10.42.2.0/24 dev flannel.1"
#define THERE "ip netns exec there "

static void run(const char *script)
{
	char command[2048];

	snprintf(command, sizeof(command), "set -e; PATH=$PATH:/usr/sbin:/sbin; %s", script);
	assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c) */
}

static json_t *node_of(int number, const char *backend, const char *ready)
{
	return json_pack("{s{ss s{ss so}} s{s[so]} s{s[{ss ss}]}}", "metadata", "name", "till",
			 "annotations", "flannel.alpha.coreos.com/backend-type", backend,
			 "flannel.alpha.coreos.com/backend-data",
			 json_sprintf("{\"VNI\":1,\"VtepMAC\":\"02:00:00:00:00:0%d\"}", number),
			 "spec", "podCIDRs", "2001:db8::/64", json_sprintf("10.42.%d.0/24", number),
			 "status", "conditions", "type", "Ready", "status", ready);
}

/* A NULL `text` expects no finding. */
static void expect_of(const char *backend, const char *ready, enum finding_level level,
		      const char *text)
{
	json_t *nodes = json_pack("[oo]", node_of(1, backend, "True"), node_of(2, backend, ready));
	struct findings findings = {0};

	pod_network_check(json_array_get(nodes, 0), nodes, &findings);
	assert_int_equal(findings.count, text != NULL);
	if (text && (findings.list->level != level || !strstr(findings.list->text, text)))
		fail_msg("found \"%s\" instead of \"%s\"", findings.list->text, text);
	findings_fini(&findings);
	json_decref(nodes);
}

static void expect(enum finding_level level, const char *text)
{
	expect_of("vxlan", "True", level, text);
}

static void each_break_of_the_tunnel_is_named(void **state)
{
	(void)state;
	run("mount -t tmpfs none /run; ip netns add there; echo 1 >/proc/sys/net/ipv4/ip_forward;"
	    "ip link add lan1 type veth peer lan2 netns there;" TUNNEL("1", "2") THERE
	    "sh -ec '" TUNNEL("2", "1") "'; ip route add " ROUTE);
	run("for try in $(seq 100); do ip link show lan1 | grep -q 'state UP' || sleep 0.1; done");
	expect(FINDING_OK, "has passed");
	run("ip link add cni0 type bridge; ip address add 10.42.1.1/24 dev cni0");
	expect(FINDING_WRONG, "bridge");
	run("ip link set cni0 up");
	expect(FINDING_OK, "has passed");
	run("echo 0 >/proc/sys/net/ipv4/ip_forward");
	expect(FINDING_WRONG, "does not forward");
	run("echo 1 >/proc/sys/net/ipv4/ip_forward;" THERE "ip link delete flannel.1");
	expect(FINDING_WRONG, "does not answer");
	run("ip route delete " ROUTE);
	expect(FINDING_WRONG, "no route");
	run("ip link delete flannel.1");
	expect(FINDING_WRONG, "device is missing");
}

static void a_dead_node_or_another_plugin_is_no_outage(void **state)
{
	(void)state;
	expect_of("vxlan", "Unknown", FINDING_OK, NULL);
	expect_of("host-gw", "True", FINDING_NOTE, "not checked");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_break_of_the_tunnel_is_named),
		cmocka_unit_test(a_dead_node_or_another_plugin_is_no_outage),
	};

	if (argc == 1) {
		execlp("unshare", "unshare", "--map-root-user", "--mount", "--net", argv[0],
		       "inside", NULL);
		return 1;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
