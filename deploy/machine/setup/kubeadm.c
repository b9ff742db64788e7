/* SPDX-License-Identifier: Apache-2.0 */
/* kubeadm.c - the part of `kedge setup kubeadm` that is specific to kubeadm.
 *
 * The secret of a pair is the CA of kedge's client port.  `kubeadm join --certificate-key` copies
 * the first machine's client certificate to the second, so both servers must accept it. */
#include "deploy/machine/setup/distribution.h"

#include "deploy/machine/setup/programs.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/pair/membership/unused_store.h"
#include "sync/core/object/object_json.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONFIG_FILE "/etc/kedge/kubeadm.yaml"
#define MANIFEST_DIR "/etc/kedge/manifests"
#define API_SERVER "/etc/kubernetes/manifests/kube-apiserver.yaml"
#define ETCD "/etc/kubernetes/manifests/etcd.yaml"
#define ETCD_DATA "/var/lib/etcd/member"
#define PKI "/etc/kubernetes/pki"
#define API_VERSION "apiVersion: kubeadm.k8s.io/v1beta4\n"
#define SECRET "client-ca"
#define PEM_BYTES 4096

static const char *const ca_files[] = {"ca.crt", "ca.key", NULL};

/* --- the plan --------------------------------------------------------------------------------- */

static bool check_flags(const struct invocation *call)
{
	if (invocation_has(call, "--k3s-token-file"))
		return setup_fail("--k3s-token-file applies only to k3s. kubeadm keeps the keys of "
				  "the cluster in " PKI);
	if (invocation_has(call, "--upgrades") || invocation_has(call, "--upgrade-key"))
		return setup_fail(
			"upgrades from the hub need k3s, through which the agent checks the new "
			"version. Upgrade the package as " SETUP_MANUAL
			"how-to/upgrade.md describes");
	return true;
}

static bool check_datastore(const struct setup *setup, const struct machine_plan *plan)
{
	char servers[HOST_VALUE_BYTES];

	if (user_path_exists(ETCD))
		return setup_fail("kubeadm runs its own etcd on this machine. " MIGRATE_FIRST);
	if (host_setting_find(API_SERVER, "etcd-servers", servers) &&
	    !strstr(setup->config.listen_client_urls, servers) &&
	    strcmp(servers, plan->endpoint) != 0)
		return setup_fail("the API server uses the etcd at %s. " MIGRATE_FIRST, servers);
	if (user_path_exists(ETCD_DATA) && !plan->setup_token &&
	    !unused_store_may_have_data(setup->config.data_dir))
		return setup_fail("kedge is empty, but etcd has data in " ETCD_DATA
				  ". " MIGRATE_FIRST
				  ". For a new cluster, move that directory away");
	return true;
}

static bool make_plan(const struct setup *setup, struct machine_plan *plan)
{
	struct control_plane *kube = &plan->control_plane;

	gethostname(kube->node_name, sizeof(kube->node_name) - 1);
	for (char *at = kube->node_name; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	(void)host_setting_find(API_SERVER, "secure-port", kube->port);
	snprintf(kube->client, sizeof(kube->client), PKI "/apiserver-kubelet-client");
	snprintf(kube->manifest_dir, sizeof(kube->manifest_dir), MANIFEST_DIR);
	snprintf(kube->state_dir, sizeof(kube->state_dir), "/etc/kubernetes");
	return check_flags(setup->call) && check_datastore(setup, plan);
}

/* --- the configuration ------------------------------------------------------------------------ */

static void describe_pair(const struct machine_plan *plan, struct managed_file *file)
{
	managed_file_print(file,
			   "controlPlaneEndpoint: %s:%s\n"
			   "apiServer:\n"
			   "  extraArgs:\n"
			   "  - {name: default-unreachable-toleration-seconds, value: '%d'}\n"
			   "controllerManager:\n"
			   "  extraArgs:\n"
			   "  - {name: node-monitor-grace-period, value: %ds}\n"
			   "  - {name: node-monitor-period, value: 1s}\n",
			   plan->ip.address, plan->control_plane.port, NODE_TOLERATION_S,
			   NODE_GRACE_S);
}

/* The ClusterConfiguration comes last, so that an operator can append settings to a copy. */
static bool describe(struct setup *setup, struct machine_plan *plan, struct managed_files *files)
{
	struct managed_file *file = managed_files_add(files, CONFIG_FILE, NULL);
	const char *tls = setup->config.cert_dir;

	/* kubeadm must choose neither the virtual IP nor the address of a modem. */
	if (plan->options.virtual_ip)
		managed_file_print(file,
				   API_VERSION "kind: InitConfiguration\n"
					       "localAPIEndpoint: {advertiseAddress: %s}\n---\n",
				   plan->ip.own_address);
	managed_file_print(file, API_VERSION "kind: ClusterConfiguration\n");
	if (plan->options.virtual_ip)
		describe_pair(plan, file);
	managed_file_print(file,
			   "etcd:\n"
			   "  external:\n"
			   "    endpoints: ['%s']\n"
			   "    caFile: '%s/ca.crt'\n"
			   "    certFile: '%s/client.crt'\n"
			   "    keyFile: '%s/client.key'\n",
			   plan->endpoint, tls, tls, tls);
	return managed_files_check(files);
}

/* --- the shared CA ---------------------------------------------------------------------------- */

static json_t *read_ca(const struct setup *setup, const struct machine_plan *plan)
{
	char path[PATH_MAX], pem[PEM_BYTES];
	json_t *ca = json_object();

	(void)plan;
	for (const char *const *name = ca_files; *name; name++) {
		snprintf(path, sizeof(path), "%s/%s", setup->config.cert_dir, *name);
		if (small_file_read(path, pem, sizeof(pem)) > 0 &&
		    !json_object_set_new(ca, *name, json_string(pem)))
			continue;
		json_decref(ca);
		setup_fail("cannot read %s, which the other machine needs too", path);
		return NULL;
	}
	return ca;
}

static bool write_ca_file(struct setup *setup, const char *name, const char *pem)
{
	char path[PATH_MAX], old[PEM_BYTES];
	struct stat owner;

	snprintf(path, sizeof(path), "%s/%s", setup->config.cert_dir, name);
	if (small_file_read(path, old, sizeof(old)) <= 0 || strcmp(old, pem) != 0) {
		setup_say(setup, SETUP_CHANGES, "Take %s from the other machine.", path);
		if (!unit_note_change(setup, "kedge"))
			return false;
		if (!setup->is_dry_run && user_path_exists(path) && !user_path_set_aside(path))
			return setup_fail("cannot rename %s: %s", path, strerror(errno));
		if (!setup->is_dry_run && !setup_write_file(path, bytes_of_string(pem), 0600))
			return false;
	}
	return setup->is_dry_run ||
	       (!stat(setup->config.data_dir, &owner) &&
		!lchown(path, owner.st_uid, owner.st_gid) &&
		!lchown(setup->config.cert_dir, owner.st_uid, owner.st_gid)) ||
	       setup_fail("cannot give %s to the server's user: %s", path, strerror(errno));
}

/* At its next start, the server issues its other certificates from the new CA. */
static bool write_ca(struct setup *setup, const struct machine_plan *plan)
{
	const json_t *ca = json_object_get(plan->setup_token, SECRET);

	for (const char *const *name = ca_files; ca && *name; name++) {
		const char *pem = json_string_value(json_object_get(ca, *name));

		if (!pem)
			return setup_fail("the token lacks %s", *name);
		if (!write_ca_file(setup, *name, pem))
			return false;
	}
	return true;
}

/* --- the next steps --------------------------------------------------------------------------- */

static void say_how_to_start(struct setup *setup, const struct machine_plan *plan)
{
	if (plan->setup_token)
		setup_say(setup, SETUP_NEXT_STEPS,
			  "When Kubernetes runs on the other machine, run `kubeadm join "
			  "--control-plane` here, with `--apiserver-advertise-address %s`. "
			  "See " SETUP_MANUAL "how-to/set-up-kubeadm.md.",
			  plan->ip.own_address);
	else if (plan->replaces_site || user_path_exists(PKI "/ca.crt"))
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Give the existing cluster the section `etcd` of " CONFIG_FILE
			  ". See " SETUP_MANUAL "how-to/%s.",
			  plan->replaces_site ? "recover-a-machine.md" : "migrate.md");
	else
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Copy " CONFIG_FILE
			  ", append your own settings such as `networking`, and "
			  "run `kubeadm init --config FILE%s`. Then copy " PKI
			  " to a safe place. You cannot restore the cluster on a new machine "
			  "without its keys.",
			  plan->options.virtual_ip ? " --upload-certs" : "");
}

static bool finish(struct setup *setup, const struct machine_plan *plan,
		   const struct managed_files *files)
{
	char server[HOST_VALUE_BYTES] = "";

	(void)files;
	if (!user_path_exists(API_SERVER))
		say_how_to_start(setup, plan);
	else if (plan->options.virtual_ip &&
		 host_setting_find("/etc/kubernetes/admin.conf", "server", server) &&
		 !strstr(server, plan->ip.address))
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Make sure that the cluster's address, %s, leads to the virtual IP. "
			  "Otherwise the API does not fail over. kubeadm cannot change the "
			  "controlPlaneEndpoint of an existing cluster.",
			  server);
	if (plan->options.pod_access || plan->options.hub_manages[0])
		setup_say(setup, SETUP_NEXT_STEPS,
			  "When Kubernetes runs, create the objects that your options need with "
			  "`kubectl apply -f " MANIFEST_DIR "`.");
	return true;
}

const struct setup_distribution distribution_kubeadm = {
	.name = "kubeadm",
	.marker_file = CONFIG_FILE,
	.secret_name = SECRET,
	.plan = make_plan,
	.describe = describe,
	.write_secret = write_ca,
	.read_secret = read_ca,
	.finish = finish,
};
