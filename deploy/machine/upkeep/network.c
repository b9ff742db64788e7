/* SPDX-License-Identifier: Apache-2.0 */
/* network.c - `kedge k3s network`: lets k3s work without a default route, and after the address of
 * the machine has changed. */
#include "deploy/machine/upkeep/upkeep.h"

#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/k3s_address.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/app/cli/verb.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#define NEXT_TUNNEL_REPAIR "/run/kedge-k3s.next-tunnel-repair"
#define TUNNEL_REPAIR_PAUSE_S 3600 /* in case a restart does not help */
#define NEXT_MOVE "/run/kedge-k3s/next-move"
#define MOVE_DELAY_S 300 /* longer than the reboot of a switch */
#define TUNNEL "flannel.1"
#define COMMAND_TIMEOUT_S 10
#define OUTPUT_BYTES_MAX 4096
#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool run(const char *operation, const char *const *words)
{
	struct buffer output = BUFFER_INIT(OUTPUT_BYTES_MAX);
	const int status = bounded_command(COMMAND_TIMEOUT_S, words, &output);
	char problem[HOST_VALUE_BYTES];

	if (status) {
		snprintf(problem, sizeof(problem), "`%s` is missing or has failed. %.*s", words[0],
			 (int)output.size,
			 output.size ? (const char *)buffer_bytes(&output).data : "");
		problem[strcspn(problem, "\n")] = 0;
		verb_cannot(problem, "%s", operation);
	}
	buffer_fini(&output);
	return !status;
}

static bool write_text(const char *path, const char *text)
{
	if (small_file_replace(path, bytes_of_string(text), 0644))
		return true;
	verb_cannot(strerror(errno), "write %s", path);
	return false;
}

static bool record_address(const char *address, const char *interface)
{
	char text[128];

	snprintf(text, sizeof(text), "node-ip: '%.15s'\ninterface: '%.15s'\n", address, interface);
	return write_text(K3S_RUNNING_ADDRESS, text);
}

static bool tunnel_ends_at_virtual_ip(void)
{
	char address[HOST_VALUE_BYTES], wanted[HOST_VALUE_BYTES + 16];
	struct buffer link = BUFFER_INIT(OUTPUT_BYTES_MAX);
	bool found;

	if (!host_setting_find(SITE_OPTIONS_FILE, "virtual-ip", address) || !if_nametoindex(TUNNEL))
		return false;
	snprintf(wanted, sizeof(wanted), " local %s ", address);
	(void)bounded_command(COMMAND_TIMEOUT_S, WORDS("ip", "-d", "link", "show", TUNNEL), &link);
	found = link.size && memmem(buffer_bytes(&link).data, link.size, wanted, strlen(wanted));
	buffer_fini(&link);
	return found;
}

/* --- before each start of k3s ----------------------------------------------------------------- */

/* The kernel needs some route to a cluster IP before kube-proxy can replace that address.  It reads
 * the table "default" only if no other route matches, and lo outlasts all other interfaces. */
static bool route_cluster_ips(void)
{
	char range[HOST_VALUE_BYTES] = "10.43.0.0/16";

	(void)k3s_ipv4_setting("service-cidr", range);
	return run("add a route for the cluster IPs",
		   WORDS("ip", "route", "replace", range, "dev", "lo", "table", "default"));
}

static bool supply_address(void)
{
	const struct k3s_address chosen = k3s_address_choose();
	char address[HOST_VALUE_BYTES], node_ip[64], interface[64], text[128];

	if (!chosen.address[0])
		puts("This machine has no IPv4 address yet that fits the settings of k3s.");
	if (chosen.address[0] || !k3s_ipv4_setting("node-ip", address))
		memcpy(address, chosen.address, sizeof(chosen.address));
	snprintf(node_ip, sizeof(node_ip), "node-ip: %.15s\n", address);
	snprintf(interface, sizeof(interface), "flannel-iface: '%s'\n", chosen.interface);
	snprintf(text, sizeof(text), "%s%s", chosen.lacks_node_ip ? node_ip : "",
		 chosen.lacks_interface ? interface : "");
	if (text[0])
		printf("There is no default route, so k3s uses %s on %s.\n", chosen.address,
		       chosen.interface);
	return record_address(address, chosen.interface) &&
	       (!text[0] || write_text(K3S_OFFLINE_DROP_IN, text));
}

static bool prepare(void)
{
	bool ok = supply_address();

	ok &= route_cluster_ips();
	/* Otherwise, repair() would interrupt this start before flannel replaces the tunnel. */
	if (tunnel_ends_at_virtual_ip())
		ok &= run("remove the Pod tunnel", WORDS("ip", "link", "delete", TUNNEL));
	return ok;
}

/* --- while k3s runs --------------------------------------------------------------------------- */

static bool restart(const char *unit)
{
	char problem[PROBLEM_BYTES];

	if (systemctl_queue("try-restart", unit, problem))
		return true;
	verb_cannot(problem, "restart %s", unit);
	return false;
}

static uint64_t uptime_s(void)
{
	return (uint64_t)(clock_now_ns(&clock_system) / NS_PER_SECOND);
}

static bool postpone(const char *path, unsigned delay_s)
{
	char text[32];

	snprintf(text, sizeof(text), "%" PRIu64 "\n", uptime_s() + delay_s);
	return write_text(path, text);
}

static bool is_postponed(const char *path)
{
	return uptime_s() < small_file_number(path, "", 0);
}

/* flannel can see the virtual IP in the moment before keepalived's script marks it.  The restart of
 * keepalived also puts the machine's own address first, which flannel before 0.28 chooses. */
static bool repair_tunnel(void)
{
	if (is_postponed(NEXT_TUNNEL_REPAIR) || !upkeep_may_restart(true))
		return true;
	syslog(LOG_NOTICE, "restarting keepalived and k3s: the Pod tunnel ends at the virtual IP");
	return postpone(NEXT_TUNNEL_REPAIR, TUNNEL_REPAIR_PAUSE_S) && restart("keepalived") &&
	       restart("k3s");
}

/* A short outage of the LAN must not move the Node to another interface, where it would stay. */
static bool repair_address(const char *lost)
{
	const struct k3s_address next = k3s_address_choose();
	char interface[HOST_VALUE_BYTES] = "";

	if (!next.address[0] || !strcmp(next.address, lost))
		return true;
	if (access(NEXT_MOVE, F_OK) && !postpone(NEXT_MOVE, MOVE_DELAY_S))
		return false;
	(void)host_setting_find(K3S_RUNNING_ADDRESS, "interface", interface);
	if ((strcmp(interface, next.interface) != 0 && is_postponed(NEXT_MOVE)) ||
	    !upkeep_may_restart(false))
		return true;
	syslog(LOG_NOTICE, "restarting k3s: its address has changed from %s to %s", lost,
	       next.address);
	return restart("k3s");
}

static bool repair(void)
{
	char address[HOST_VALUE_BYTES] = "";

	/* k3s is stopped, or `kedge setup k3s` has not configured it to run prepare(). */
	if (access(K3S_RUNNING_ADDRESS, F_OK))
		return true;
	if (k3s_has_lost_address(address))
		return repair_address(address);
	unlink(NEXT_MOVE);
	/* The address can arrive after prepare(), but before k3s looks for it. */
	if (!address[0]) {
		const struct k3s_address late = k3s_address_choose();

		return record_address(late.address, late.interface);
	}
	return !tunnel_ends_at_virtual_ip() || repair_tunnel();
}

int k3s_network_run(const struct invocation *call)
{
	return (invocation_has(call, "--repair") ? repair() : prepare()) ? EXIT_OK : EXIT_FAILED;
}
