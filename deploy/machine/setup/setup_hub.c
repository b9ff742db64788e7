/* SPDX-License-Identifier: Apache-2.0 */
/* setup_hub.c - `kedge setup hub`: makes the service a hub, and starts the fleet API server. */
#include "deploy/machine/setup/managed_files.h"
#include "deploy/machine/setup/nightly_snapshots.h"
#include "deploy/machine/setup/programs.h"
#include "deploy/machine/setup/site_options.h"
#include "deploy/machine/system/host_settings.h"
#include "deploy/machine/system/program_path.h"
#include "shim/base/user_path.h"
#include "shim/net/host_port.h"
#include "shim/snapshot/local_snapshots.h"
#include "sync/twin/apiserver/kube_version.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define FLEET_DROP_IN "/etc/systemd/system/kedge-fleet.service.d/50-setup.conf"
#define FLEET_ENVIRONMENT "/etc/kedge/fleet.env"
#define FLEET_DIR "/var/lib/kedge/fleet"
#define K3S_RANGE "10.43.0.128/25"
#define KUBEADM_RANGE "10.96.0.128/25"
#define NEW_HUB_TWINS 8
#define FIRST_UNPRIVILEGED_PORT 1024

static bool check_machine(const struct setup *setup)
{
	char path[PATH_MAX];

	if (setup->site[0] || user_path_exists(SITE_OPTIONS_FILE))
		return setup_fail("this machine is set up as a site, so it cannot be a hub");
	if (program_path_find("kube-apiserver", path))
		return true;
	setup_fail("the fleet API server needs kube-apiserver in /usr/bin, " PROGRAM_DIRECTORIES
		   ". Install the official binary:");
	apiserver_binary_print_download(0);
	return false;
}

/* A port that is in use would keep the service from starting again. */
static bool check_port(int port, const char *flag)
{
	const struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), error = 0;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) ||
	    bind(fd, (const struct sockaddr *)&any, sizeof(any)))
		error = errno;
	if (fd >= 0)
		close(fd);
	return !error || setup_fail("cannot use port %d: %s. Choose another port with %s", port,
				    strerror(error), flag);
}

static bool describe_listener(struct setup *setup, const char *address, struct managed_files *files)
{
	const char *origin = setup->config.origins[CONFIG_sync_listen].drop_in;
	const struct host_port parts = host_port_split(bytes_of_string(address));
	const char *present = setup->config.sync_listen;
	char problem[ENROL_PROBLEM_BYTES], listen[HOST_PORT_BYTES];

	if (!hub_address_is_valid(bytes_of_string(address), problem))
		return setup_fail("%s", problem);
	if (present[0] && (!origin || strcmp(origin, SETUP_DROP_IN) != 0)) {
		setup_say(setup, SETUP_CHOICES,
			  "The hub accepts sites on %s, as your configuration says.", present);
		return true;
	}
	if (parts.number < FIRST_UNPRIVILEGED_PORT)
		return setup_fail("the service cannot open a port below 1024. Use port 2390, or "
				  "set sync-listen as " SETUP_MANUAL
				  "how-to/manage-sites.md describes");
	if (parts.number != host_port_split(bytes_of_string(present)).number &&
	    !check_port(parts.number, "--address"))
		return false;
	host_port_join(parts.is_bracketed ? "::" : "0.0.0.0", (unsigned)parts.number, listen,
		       sizeof(listen));
	managed_file_print(managed_files_add(files, SETUP_DROP_IN, "kedge"),
			   "sync-listen: '%s'\n%s", listen,
			   setup_enables_events(setup, !present[0]) ? "sync-events: true\n" : "");
	setup_say(setup, SETUP_CHOICES,
		  "The hub accepts sites on %s. Your firewall must let them reach that port.",
		  listen);
	return true;
}

/* The last run, the operator's file or the flag can replace the default in `value`. */
static bool choose(const struct setup *setup, const char *flag, const char *variable,
		   char value[HOST_VALUE_BYTES])
{
	const char *given = invocation_text(setup->call, flag);

	(void)host_setting_find(FLEET_DROP_IN, variable, value);
	if (host_setting_find(FLEET_ENVIRONMENT, variable, value) && given &&
	    strcmp(given, value) != 0)
		return setup_fail("%s in " FLEET_ENVIRONMENT " contradicts %s. Remove one of them",
				  variable, flag);
	if (given)
		snprintf(value, HOST_VALUE_BYTES, "%s", given);
	return true;
}

static bool is_range(const char *text)
{
	char host[INET6_ADDRSTRLEN], length[4], more;
	struct in6_addr parsed;

	return sscanf(text, "%45[^/]/%3[0-9]%c", host, length, &more) == 2 &&
	       inet_pton(strchr(host, ':') ? AF_INET6 : AF_INET, host, &parsed) == 1;
}

static bool describe_fleet(struct setup *setup, struct managed_files *files)
{
	char address[HOST_VALUE_BYTES] = "127.0.0.1:6443", range[HOST_VALUE_BYTES] = K3S_RANGE;
	const bool has_run = user_path_exists(FLEET_DIR);
	char problem[ENROL_PROBLEM_BYTES], twins[HOST_VALUE_BYTES];

	/* The administrators of an existing fleet must not gain access to the twins unasked. */
	if (!host_setting_find(FLEET_DROP_IN, "FLEET_TWINS", twins))
		snprintf(twins, sizeof(twins), "%d", has_run ? 0 : NEW_HUB_TWINS);
	if (has_run) /* It may have assigned addresses from the default range of its unit. */
		snprintf(range, sizeof(range), KUBEADM_RANGE);
	if (!choose(setup, "--fleet-address", "FLEET_ADDRESS", address) ||
	    !choose(setup, "--service-range", "FLEET_SERVICE_RANGE", range))
		return false;
	if (!hub_address_is_valid(bytes_of_string(address), problem))
		return setup_fail("--fleet-address needs HOST:PORT, such as hub.example.com:6443");
	if (!is_range(range))
		return setup_fail("--service-range needs a range such as " K3S_RANGE);
	if (!has_run &&
	    !check_port(host_port_split(bytes_of_string(address)).number, "--fleet-address"))
		return false;
	managed_file_print(managed_files_add(files, FLEET_DROP_IN, "kedge-fleet"),
			   "[Service]\n"
			   "Environment=\"FLEET_ADDRESS=%s\"\n"
			   "Environment=\"FLEET_SERVICE_RANGE=%s\"\n"
			   "Environment=\"FLEET_TWINS=%s\"\n",
			   address, range, twins);
	setup_say(setup, SETUP_CHOICES,
		  "The fleet API server is at %s. Its kubeconfig, " FLEET_DIR
		  "/admin.conf, gives full control of every site.",
		  address);
	setup_say(
		setup, SETUP_CHOICES,
		"Delivered Services get cluster IPs from %s, which must lie in the Service CIDR of "
		"every site.%s",
		range,
		strcmp(range, K3S_RANGE)
			? ""
			: " That fits k3s. For kubeadm and k0s, add `--service-range " KUBEADM_RANGE
			  "`.");
	return true;
}

int setup_hub_run(const struct invocation *call)
{
	const char *address = invocation_text(call, "--address");
	struct managed_files files = {0};
	struct setup setup;
	bool ok = setup_begin(&setup, call) && check_machine(&setup) &&
		  describe_listener(&setup, address, &files) && describe_fleet(&setup, &files);

	if (ok)
		nightly_snapshots_describe(&setup, &files);
	ok = ok && managed_files_check(&files) && installation_apply_server(&setup) &&
	     managed_files_write(&setup, &files) && units_reload(&setup) &&
	     unit_bring_up(&setup, "kedge") && nightly_snapshots_enable(&setup) &&
	     unit_bring_up(&setup, "kedge-fleet") && installation_finish(&setup);
	if (ok) {
		setup_say(&setup, SETUP_NEXT_STEPS,
			  "For each site, run `kedge site add NAME --address %s` here. Then run "
			  "`kedge setup k3s -` or `kedge setup kubeadm -` at the site, and paste "
			  "the token.",
			  address);
		setup_say(&setup, SETUP_NEXT_STEPS,
			  "Copy " PACKAGED_SNAPSHOT_DIR
			  " to another machine regularly, and store it securely. "
			  "The nightly backup includes the hub's keys, without which every site "
			  "has to join again.");
	}
	managed_files_fini(&files);
	return setup_end(&setup, ok);
}
