/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/k3s_config.h"

#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/setup/distribution.h"
#include "deploy/machine/setup/k3s_network.h"
#include "deploy/machine/setup/programs.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"

#include <string.h>

#define DROP_IN "/etc/rancher/k3s/config.yaml.d/50-kedge.yaml"

/* k3s exits if it cannot renew a leader lease in time.  The default is 10 s, which an overloaded
 * API server can need to reconnect after a restart of kedge.  If the holder dies, NODE_GRACE_S
 * starts only when the lease has expired, so the two add up to the time until its Pods return. */
#define LEADER_LEASE \
	"  - leader-elect-renew-deadline=15s\n" \
	"  - leader-elect-lease-duration=18s\n"

/* --- checks ----------------------------------------------------------------------------------- */

static bool check_datastore(const struct machine_plan *plan)
{
	char endpoint[HOST_VALUE_BYTES], path[PATH_MAX];
	bool has_endpoint = k3s_setting("k3s", "datastore-endpoint", endpoint);

	/* The other endpoint is not printed, because it may contain a password. */
	if (has_endpoint && strcmp(endpoint, plan->endpoint) != 0)
		return setup_fail("the datastore-endpoint of k3s is not %s. " MIGRATE_FIRST,
				  plan->endpoint);
	if (!k3s_embedded_etcd(&plan->k3s, path)) {
		/* With an endpoint, k3s ignores the file, which a migration leaves in place. */
		snprintf(path, sizeof(path), "%s/server/db/state.db", plan->k3s.data_dir);
		if (has_endpoint || !user_path_exists(path))
			return true;
	}
	return setup_fail("k3s already has data of its own in %s. " MIGRATE_FIRST, path);
}

bool k3s_config_plan(const struct setup *setup, struct machine_plan *plan)
{
	struct control_plane *kube = &plan->control_plane;

	(void)setup;
	plan->k3s = k3s_server_of("k3s");
	k3s_node_name(kube->node_name);
	(void)k3s_setting("k3s", "https-listen-port", kube->port);
	snprintf(kube->client, sizeof(kube->client), "%s/server/tls/client-admin",
		 plan->k3s.data_dir);
	snprintf(kube->manifest_dir, sizeof(kube->manifest_dir), "%s/server/manifests",
		 plan->k3s.data_dir);
	snprintf(kube->state_dir, sizeof(kube->state_dir), "%s", plan->k3s.data_dir);
	return check_datastore(plan);
}

bool k3s_lacks_elections(char problem[PROBLEM_BYTES])
{
	char value[HOST_VALUE_BYTES];
	const char *remedy = NULL;

	if (k3s_mentions("leader-elect=false"))
		remedy = host_setting_find(DROP_IN, "leader-elect", value)
				 ? "To turn them on, run `kedge setup k3s --virtual-ip IP`"
				 : "Remove leader-elect=false from the settings of k3s, and "
				   "restart k3s";
	else if (host_setting_find(K3S_RUNNING_COPY, "leader-elect", value))
		remedy = "They are configured again, so run `systemctl restart k3s`";
	if (remedy)
		snprintf(problem, PROBLEM_BYTES,
			 "the leader elections of k3s are off, so the controllers of both machines "
			 "would act at the same time. %s",
			 remedy);
	return remedy;
}

bool k3s_runs_with(const struct managed_files *files)
{
	char text[MANAGED_FILE_BYTES_MAX];
	const char *line_end = small_file_read(K3S_RUNNING_COPY, text, sizeof(text)) > 0
				       ? strchr(text, '\n')
				       : NULL;

	if (!user_path_exists(K3S_RUNNING_INPUTS))
		return false;
	for (size_t i = 0; line_end && i < files->count; i++)
		if (!strcmp(files->list[i].path, DROP_IN))
			return bytes_equal(bytes_of_string(line_end + 1),
					   buffer_bytes(&files->list[i].text));
	return false;
}

/* --- files ------------------------------------------------------------------------------------ */

/* A key that ends with "+" appends to the list of the files that k3s has read before. */
static void describe_pair(struct managed_file *file)
{
	managed_file_print(file,
			   "kube-apiserver-arg+:\n"
			   "  - default-unreachable-toleration-seconds=%d\n"
			   "kube-scheduler-arg+:\n" LEADER_LEASE
			   "kube-cloud-controller-manager-arg+:\n" LEADER_LEASE
			   "kube-controller-manager-arg+:\n" LEADER_LEASE
			   "  - node-monitor-grace-period=%ds\n"
			   "  - node-monitor-period=1s\n",
			   NODE_TOLERATION_S, NODE_GRACE_S);
}

static void describe_no_elections(struct setup *setup, struct managed_file *file,
				  struct managed_file *unit)
{
	managed_file_print(file, "kube-controller-manager-arg+: [leader-elect=false]\n"
				 "kube-scheduler-arg+: [leader-elect=false]\n"
				 "kube-cloud-controller-manager-arg+: [leader-elect=false]\n");
	managed_file_print(
		unit,
		"# The controllers of k3s itself always hold an election. Renew its Lease rarely.\n"
		"Environment=CATTLE_ELECTION_RETRY_PERIOD=1m\n"
		"Environment=CATTLE_ELECTION_RENEW_DEADLINE=3m\n"
		"Environment=CATTLE_ELECTION_LEASE_DURATION=4m\n");
	setup_say(setup, SETUP_CHOICES,
		  "The leader elections of Kubernetes are off, as with the SQLite of k3s, which "
		  "avoids most idle writes. This must therefore be the only k3s server, until you "
		  "repeat the command with --virtual-ip and restart k3s.");
}

static void describe_unit(const char *directory, struct managed_file *unit)
{
	managed_file_print(
		unit,
		"[Unit]\n"
		"Wants=kedge.service\n\n"
		"[Service]\n"
		"# Only a refusal stops k3s. A missing, older or broken kedge does not.\n"
		"ExecStartPre=/bin/sh -c '/usr/bin/timeout -k 5 60 %s" K3S_GUARD_COMMAND
		"; [ $$? != %d ]'\n"
		"ExecStartPost=-/usr/bin/timeout -k 5 60 %s/kedge k3s save\n"
		"# The copy tells kedge with which settings k3s is running.\n"
		"RuntimeDirectory=kedge-k3s\n"
		"ExecStartPre=-/bin/cp " DROP_IN " " K3S_RUNNING_COPY "\n"
		"# k3s does not flush new key files, and a power cut could leave them empty.\n"
		"ExecStartPost=-/bin/sync\n",
		directory, K3S_GUARD_REFUSES, directory);
}

bool k3s_config_describe(struct setup *setup, const struct machine_plan *plan,
			 struct managed_files *files)
{
	struct managed_file *unit = managed_files_add(files, K3S_UNIT_DROP_IN, NULL);
	struct managed_file *file = managed_files_add(files, DROP_IN, NULL);
	const char *tls = setup->config.cert_dir;

	describe_unit(setup->installation.program_directory, unit);
	managed_file_print(file,
			   "datastore-endpoint: '%s'\n"
			   "datastore-cafile: '%s/ca.crt'\n"
			   "datastore-certfile: '%s/client.crt'\n"
			   "datastore-keyfile: '%s/client.key'\n",
			   plan->endpoint, tls, tls, tls);
	if (!k3s_needs_cloud_provider())
		managed_file_print(file, K3S_KUBELET_ADDRESS_SETTING "\n");
	if (plan->uses_token_file)
		managed_file_print(file, "token-file: " K3S_TOKEN_FILE "\n");
	if (!k3s_network_describe(setup, plan, file, unit))
		return false;
	if (plan->options.virtual_ip)
		describe_pair(file);
	else
		describe_no_elections(setup, file, unit);
	managed_file_print(managed_files_add(files, K3S_GUARD_FILE, NULL), "%.*s",
			   (int)file->text.size, (const char *)buffer_bytes(&file->text).data);
	return true;
}

bool k3s_enable_renewal(struct setup *setup)
{
	const char *obstacle = unit_obstacle(K3S_RENEW_TIMER);

	if (obstacle) {
		setup_say(setup, SETUP_CHOICES,
			  "You must restart k3s in the last 90 days of its certificates, "
			  "because " K3S_RENEW_TIMER " is %s.",
			  obstacle);
		return true;
	}
	setup_say(setup, SETUP_CHOICES,
		  "kedge restarts k3s about every nine months, at night, to renew its "
		  "certificates. To prevent that, mask " K3S_RENEW_TIMER ".");
	return unit_bring_up(setup, K3S_RENEW_TIMER);
}
