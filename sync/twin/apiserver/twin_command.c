/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/twin_command.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/core/limits.h"
#include "sync/enrol/name.h"
#include "sync/etcd/txn.h"
#include "sync/twin/apiserver/apiserver.h"
#include "sync/twin/apiserver/kubelet_connection.h"
#include "sync/twin/apiserver/twin_content.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define KEY_BYTES (SPACE_BYTES_MAX + 128)
#define VERSION_CHECK_MS 60000

struct twin_session {
	const struct invocation *call;
	const char *site;
	char registry[SPACE_BYTES_MAX];
	int given_minor;
	struct apiserver_settings settings;
	struct apiserver server;
	struct kubelet_route kubelet_route;
	char problem[STORE_PROBLEM_BYTES];
};

static int cannot_open(const struct twin_session *twin, const char *problem)
{
	return verb_cannot(problem, "open the twin of %s", twin->site);
}

/* --- what the twin contains ------------------------------------------------------------------- */

static int check_encryption(struct twin_session *twin)
{
	bool is_encrypted = false;

	if (invocation_has(twin->call, "--encryption-provider-config"))
		return EXIT_OK;
	if (twin_content_is_encrypted(twin->server.hub.etcd, twin->site, &is_encrypted,
				      twin->problem))
		return cannot_open(twin, twin->problem);
	if (is_encrypted)
		plain_line(
			stderr,
			"kedge: warning: %s encrypts its Secrets. Without "
			"--encryption-provider-config,"
			" you cannot read them, and new Secrets are refused or held for approval.",
			twin->site);
	return EXIT_OK;
}

/* No kubelet is newer than its API server, so the newest node is the best evidence. */
static enum err site_minor(struct twin_session *twin, int *ret_minor)
{
	struct node_versions versions = {.newest = twin->given_minor};
	enum err e = ERR_OK;

	if (!twin->given_minor)
		e = kube_version_of_nodes(twin->server.hub.etcd, twin->site, &versions,
					  twin->problem);
	if (!e)
		*ret_minor = versions.newest;
	return e;
}

static int choose_version(struct twin_session *twin)
{
	const struct apiserver_binary *binary = &twin->settings.binary;
	int minor, status;

	if (site_minor(twin, &minor))
		return cannot_open(twin, twin->problem);
	twin->settings.emulated_minor = minor;
	status = apiserver_binary_find(twin->call, minor, &twin->settings.binary);
	if (status || (minor >= binary->oldest_minor && minor <= binary->minor))
		return status;
	if (!minor) {
		plain_line(stderr,
			   "kedge: warning: no node of %s reports a Kubernetes version, so the API "
			   "server"
			   " runs as 1.%d. If the site is older, specify --emulated-version.",
			   twin->site, binary->minor);
		return EXIT_OK;
	}
	plain_line(
		stderr,
		"kedge: cannot open the twin of %s: the site runs Kubernetes 1.%d, and %s can serve"
		" only 1.%d to 1.%d.",
		twin->site, minor, binary->path, binary->oldest_minor, binary->minor);
	apiserver_binary_advise(minor);
	return EXIT_FAILED;
}

static int choose_range(struct twin_session *twin)
{
	struct service_range *range = &twin->settings.service_range;

	if (!range->text[0] &&
	    service_range_of_twin(twin->server.hub.etcd, twin->registry, range, twin->problem))
		return cannot_open(twin, twin->problem);
	if (range->is_guess)
		plain_line(
			stderr,
			"kedge: warning: %s has no DNS Service that shows its Service range, so new"
			" Services get addresses from %s. To change that, specify"
			" --service-cluster-ip-range.",
			twin->site, range->text);
	return EXIT_OK;
}

/* Each API server adds its CA to this object, and the CA of a temporary directory never expires.
 * The object does not replicate, and a running API server writes it again. */
static void forget_former_cas(struct twin_session *twin)
{
	char text[KEY_BYTES];
	int size = snprintf(text, sizeof(text),
			    "%s/configmaps/kube-system/extension-apiserver-authentication",
			    twin->registry);
	const struct bytes key = bytes_of(text, (size_t)size);
	struct etcd_txn_answer answer;

	(void)etcd_txn(twin->server.hub.etcd,
		       &(struct etcd_txn){.deletes = &key, .delete_count = 1}, NULL, &answer,
		       twin->problem);
}

static int start(struct twin_session *twin)
{
	int status;

	if (twin_content_check(twin->server.hub.etcd, twin->site, twin->problem))
		return cannot_open(twin, twin->problem);
	status = choose_version(twin);
	if (!status)
		status = check_encryption(twin);
	if (!status)
		status = choose_range(twin);
	if (status)
		return status;
	kubelet_route_read_ports(&twin->kubelet_route, twin->server.hub.etcd);
	forget_former_cas(twin);
	return apiserver_start(&twin->server, &twin->settings);
}

/* --- as a service ----------------------------------------------------------------------------- */

static int serve(struct twin_session *twin)
{
	int status = start(twin), minor;

	while (!status && apiserver_keep_running(&twin->server, VERSION_CHECK_MS, &status)) {
		kubelet_route_read_ports(&twin->kubelet_route, twin->server.hub.etcd);
		if (site_minor(twin, &minor) || !minor || minor == twin->settings.emulated_minor)
			continue;
		plain_line(stderr, "kedge: %s now runs Kubernetes 1.%d. Restarting the API server.",
			   twin->site, minor);
		apiserver_stop(&twin->server);
		status = start(twin);
	}
	return status > CHILD_SIGNAL_STATUS ? EXIT_OK : status;
}

/* --- for one command -------------------------------------------------------------------------- */

/* setenv() is not safe while gRPC's threads run.  The caller frees only the list itself. */
static char **environment_with(char *kubeconfig, char *site)
{
	size_t count = 0;
	char **list;

	while (environ[count])
		count++;
	list = calloc(count + 3, sizeof(*list));
	if (!list)
		return NULL;
	list[0] = kubeconfig;
	list[1] = site;
	count = 2;
	for (char **entry = environ; *entry; entry++)
		if (strncmp(*entry, "KUBECONFIG=", strlen("KUBECONFIG=")) != 0 &&
		    strncmp(*entry, "KEDGE_SITE=", strlen("KEDGE_SITE=")) != 0)
			list[count++] = *entry;
	return list;
}

static int await_command(struct twin_session *twin, struct child *command)
{
	while (child_is_running(command)) {
		struct child_signal signal;

		if (twin->server.child.pid && !child_is_running(&twin->server.child))
			apiserver_report_exit(&twin->server);
		signal = child_wait(-1);
		if (signal.number && !signal.is_from_keyboard)
			kill(command->pid, signal.number);
		if (signal.number == SIGTERM && !twin->call->program)
			kill(command->pid, SIGHUP); /* an interactive shell ignores SIGTERM */
	}
	return command->status;
}

static int run_command(struct twin_session *twin, const char *path, char *const *words)
{
	char kubeconfig[APISERVER_PATH_BYTES], site[KEY_BYTES];
	char **environment = environment_with(kubeconfig, site);
	const struct child_order order = {
		.path = path, .words = words, .environment = environment, .output_fd = -1};
	struct child command;
	bool is_started;

	snprintf(kubeconfig, sizeof(kubeconfig), "KUBECONFIG=%s/" APISERVER_KUBECONFIG,
		 twin->server.files.dir);
	snprintf(site, sizeof(site), "KEDGE_SITE=%s", twin->site);
	if (!twin->call->program && isatty(STDIN_FILENO))
		plain_line(
			stderr,
			"In this shell, kubectl uses the twin of %s, and changes replicate to the"
			" site. Exit the shell to stop the API server.",
			twin->site);
	is_started = environment && child_start(&command, &order);
	if (!is_started)
		verb_cannot(strerror(errno), "run %s", words[0]);
	free(environment);
	return is_started ? await_command(twin, &command) : CHILD_CANNOT_RUN;
}

static int run_once(struct twin_session *twin)
{
	char *shell = getenv("SHELL"), path[PATH_MAX], fallback[] = "/bin/sh";
	char *const shell_words[] = {shell && shell[0] ? shell : fallback, NULL};
	char *const *words = twin->call->program ? twin->call->program : shell_words;
	int status;

	if (!child_find(words[0], path)) {
		status = errno == ENOENT ? CHILD_NOT_FOUND : CHILD_CANNOT_RUN;
		verb_cannot(errno == ENOENT ? "command not found" : strerror(errno), "run %s",
			    words[0]);
		return status;
	}
	status = start(twin);
	return status ? status : run_command(twin, path, words);
}

/* --- the command line ------------------------------------------------------------------------- */

static int read_flags(struct twin_session *twin)
{
	const struct invocation *call = twin->call;
	char problem[ENROL_PROBLEM_BYTES];
	int status;

	if (!site_name_is_valid(bytes_of_string(twin->site), problem))
		return verb_usage_error(call, "%s.", problem);
	if (invocation_has(call, "--serve") && call->program)
		return verb_usage_error(call, "--serve cannot be combined with a command.");
	if (invocation_has(call, "--serve") &&
	    (!invocation_has(call, "--dir") || !invocation_has(call, "--address")))
		return verb_usage_error(call, "--serve needs --dir and --address.");
	snprintf(twin->registry, sizeof(twin->registry), TWINS_PREFIX "%s/registry", twin->site);
	twin->settings = (struct apiserver_settings){
		.name = twin->site,
		.registry = twin->registry,
		.node_ports = TWIN_NODE_PORTS,
		.is_twin = true,
		.egress = kubelet_connection_service(&twin->kubelet_route),
		/* The site's webhooks cannot be reached from the cloud. */
		.disabled_admission_plugins = "ValidatingAdmissionWebhook,MutatingAdmissionWebhook",
	};
	status = kube_version_of_flag(call, &twin->given_minor);
	return status ? status : service_range_of_flag(call, &twin->settings.service_range);
}

int twin_command_run(const struct invocation *call)
{
	struct twin_session twin = {.call = call, .site = call->argument};
	bool is_service = invocation_has(call, "--serve");
	int status = read_flags(&twin);

	if (status)
		return status;
	status = apiserver_open(&twin.server, call, is_service);
	if (!status) {
		kubelet_route_init(&twin.kubelet_route, call, &twin.server.hub);
		if (twin.kubelet_route.data_dir[0])
			twin.settings.hub_data_dir = twin.kubelet_route.data_dir;
		status = is_service ? serve(&twin) : run_once(&twin);
	}
	apiserver_close(&twin.server);
	return status;
}
