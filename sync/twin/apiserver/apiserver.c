/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/apiserver.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/net/cert_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define WORDS_MAX (APISERVER_ARGS_MAX + 60)
#define LOG_NAME "kube-apiserver.log"
#define LOG_TAIL_BYTES 1500
/* An object that the API server cannot decrypt keeps the informer of its kind from syncing. */
#define READY_TARGET "/readyz?exclude=informer-sync"
#define READY_WAIT_MS 180000
#define PROBE_INTERVAL_MS 100
#define STOP_GRACE_MS 15000

/* --- the command line ------------------------------------------------------------------------- */

struct apiserver_words {
	char *list[WORDS_MAX + 1];
	size_t count;
	bool is_incomplete;
};

static void add(struct apiserver_words *words, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void add(struct apiserver_words *words, const char *format, ...)
{
	va_list args;
	char *word;

	va_start(args, format);
	if (words->count < WORDS_MAX && vasprintf(&word, format, args) >= 0)
		words->list[words->count++] = word;
	else
		words->is_incomplete = true;
	va_end(args);
}

static void add_given(struct apiserver_words *words, const char *flag, const char *value)
{
	if (value)
		add(words, "%s=%s", flag, value);
}

static void add_storage(struct apiserver_words *words, const struct apiserver *server,
			const struct apiserver_settings *settings)
{
	const struct etcd_access *access = &server->hub.access;
	char endpoints[HUB_ENDPOINTS_BYTES];
	size_t size = 0;

	for (const char *at = access->endpoints; *at; at++)
		if (!strchr(" \t\n", *at))
			endpoints[size++] = *at;
	add(words, "--etcd-servers=%.*s", (int)size, endpoints);
	add(words, "--etcd-prefix=%s", settings->registry);
	add_given(words, "--etcd-cafile", access->ca_file);
	add_given(words, "--etcd-certfile", access->certificate_file);
	add_given(words, "--etcd-keyfile", access->key_file);
	add_given(words, "--encryption-provider-config",
		  invocation_text(server->call, "--encryption-provider-config"));
	if (!server->is_service)
		add(words, "--etcd-compaction-interval=0");
}

static void add_security(struct apiserver_words *words, const struct apiserver *server)
{
	const char *dir = server->files.dir;

	add(words, "--bind-address=%s", server->port.bind_address);
	add(words, "--secure-port=%u", server->port.number);
	add(words, "--tls-cert-file=%s/" CERT_DIR_CERT, dir);
	add(words, "--tls-private-key-file=%s/" CERT_DIR_KEY, dir);
	add(words, "--client-ca-file=%s/" CERT_DIR_CA, dir);
	if (!apiserver_file_sets_anonymous(server->call))
		add(words, "--anonymous-auth=false");
	add(words, "--authorization-mode=RBAC");
	add(words, "--service-account-issuer=https://kubernetes.default.svc");
	add(words, "--service-account-key-file=%s/" APISERVER_SIGNER ".crt", dir);
	add(words, "--service-account-signing-key-file=%s/" APISERVER_SIGNER ".key", dir);
}

/* The API server connects to the provider in the background, and not through an egress route.  The
 * prefix keeps the provider from naming Kubernetes' own users and groups. */
static void add_sign_on(struct apiserver_words *words, const struct invocation *call)
{
	const char *user = invocation_text(call, "--oidc-username-claim");
	const char *groups = invocation_text(call, "--oidc-groups-claim");

	add_given(words, "--oidc-issuer-url", invocation_text(call, "--oidc-issuer-url"));
	add_given(words, "--oidc-client-id", invocation_text(call, "--oidc-client-id"));
	add_given(words, "--oidc-ca-file", invocation_text(call, "--oidc-ca-file"));
	add(words, "--oidc-username-claim=%s", user ? user : "email");
	add(words, "--oidc-groups-claim=%s", groups ? groups : "groups");
	add(words, "--oidc-username-prefix=oidc:");
	add(words, "--oidc-groups-prefix=oidc:");
}

/* Returns the descriptor of the policy, which the child inherits, or -1. */
static int add_audit(struct apiserver_words *words)
{
	int fd = memfd_create("audit-policy", 0);

	if (fd < 0 || dprintf(fd, "%s", apiserver_audit_policy) < 0)
		words->is_incomplete = true;
	add(words, "--audit-policy-file=/proc/self/fd/%d", fd);
	add(words, "--audit-log-path=-");
	return fd;
}

/* Kubernetes uses one route, "controlplane", for webhooks with a URL and for these flags. */
static bool may_block_urls(const struct invocation *call)
{
	static const char *const flags[] = {
		"audit-webhook-config-file", "authentication-token-webhook-config-file",
		"authorization-config",	     "authorization-webhook-config-file",
		"tracing-config-file",
	};

	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
		if (!apiserver_has_arg(call, flags[i]))
			continue;
		plain_line(stderr,
			   "kedge: warning: with --%s, the API server can also connect to the URLs"
			   " of the site's conversion webhooks. Restrict it with a firewall.",
			   flags[i]);
		return false;
	}
	return true;
}

static bool write_route(int fd, const char *route, const char *socket_name)
{
	return dprintf(fd,
		       "- name: %s\n"
		       "  connection:\n"
		       "    proxyProtocol: HTTPConnect\n"
		       "    transport: {uds: {udsName: \"%s\"}}\n",
		       route, socket_name) > 0;
}

/* The addresses that objects name are at the sites, so the API server must not connect to them from
 * the hub's network.  The directory may be read-only, so the child inherits the configuration as a
 * file in memory.  Returns its descriptor, or -1. */
static int add_egress(struct apiserver_words *words, const struct egress_socket *egress,
		      bool blocks_urls)
{
	int fd = memfd_create("egress", 0);
	char blocked[128];

	/* This socket cannot exist, because its parent is a file.  Clients see its path in the
	 * error, so its name is the reason.  A path has at most 107 bytes. */
	snprintf(blocked, sizeof(blocked), "/proc/self/fd/%d/ (" EGRESS_BLOCKED ")", fd);
	if (fd < 0 ||
	    dprintf(fd, "apiVersion: apiserver.k8s.io/v1beta1\n"
			"kind: EgressSelectorConfiguration\n"
			"egressSelections:\n") < 0 ||
	    !write_route(fd, "cluster", egress ? egress_socket_name(egress) : blocked) ||
	    (blocks_urls && !write_route(fd, "controlplane", blocked)))
		words->is_incomplete = true;
	add(words, "--egress-selector-config-file=/proc/self/fd/%d", fd);
	return fd;
}

static void add_all(struct apiserver_words *words, const struct apiserver *server,
		    const struct apiserver_settings *settings)
{
	const char *node_ports = invocation_text(server->call, "--service-node-port-range");
	const char *extra[APISERVER_ARGS_MAX];
	size_t count =
		invocation_list(server->call, "--kube-apiserver-arg", extra, APISERVER_ARGS_MAX);

	add_storage(words, server, settings);
	add_security(words, server);
	if (apiserver_uses_sign_on(server->call))
		add_sign_on(words, server->call);
	if (settings->emulated_minor && settings->emulated_minor != settings->binary.minor)
		add(words, "--emulated-version=1.%d", settings->emulated_minor);
	add(words, "--service-cluster-ip-range=%s", settings->service_range.text);
	add(words, "--service-node-port-range=%s", node_ports ? node_ports : settings->node_ports);
	add(words, "--disable-admission-plugins=%s", settings->disabled_admission_plugins);
	add(words, "--allow-privileged=true");
	/* No Pod connects to this API server.  Without an address, it needs a default route. */
	add(words, "--endpoint-reconciler-type=none");
	add(words, "--advertise-address=127.0.0.1");
	/* Otherwise open watches delay the shutdown by a minute. */
	add(words, "--shutdown-send-retry-after=true");
	/* The cache of a version that needs a conversion webhook never fills, and its clients would
	 * retry for minutes.  The cache cannot be turned off for custom resources alone. */
	if (settings->is_twin)
		add(words, "--watch-cache=false");
	for (size_t i = 0; i < count; i++)
		add(words, "--%s", extra[i] + strspn(extra[i], "-"));
}

/* These flags come last, because the user's values would be meant for the real kubelets. */
static void add_kubelet_client(struct apiserver_words *words, const char *dir)
{
	add(words, "--kubelet-client-certificate=%s/" APISERVER_EGRESS_CLIENT ".crt", dir);
	add(words, "--kubelet-client-key=%s/" APISERVER_EGRESS_CLIENT ".key", dir);
	add(words, "--kubelet-certificate-authority=");
}

static void add_aggregator_client(struct apiserver_words *words, const char *dir)
{
	add(words, "--proxy-client-cert-file=%s/" APISERVER_EGRESS_CLIENT ".crt", dir);
	add(words, "--proxy-client-key-file=%s/" APISERVER_EGRESS_CLIENT ".key", dir);
}

/* --- the process ------------------------------------------------------------------------------ */

static void print_log_tail(const struct apiserver *server)
{
	char path[APISERVER_PATH_BYTES], text[LOG_TAIL_BYTES + 1] = "", *rest = text;
	int fd = server->is_service ? -1
				    : open(apiserver_files_path(&server->files, LOG_NAME, path),
					   O_RDONLY | O_CLOEXEC);
	bool is_cut = fd >= 0 && lseek(fd, -LOG_TAIL_BYTES, SEEK_END) > 0;

	if (fd < 0)
		return;
	if (read(fd, text, LOG_TAIL_BYTES) > 0)
		plain_line(stderr, "The end of its log:");
	close(fd);
	if (is_cut && strcspn(text, "\n") + 1 < strlen(text))
		strsep(&rest, "\n");
	for (const char *line; (line = strsep(&rest, "\n"));)
		if (line[0])
			plain_line(stderr, "    %s", line);
}

int apiserver_report_exit(const struct apiserver *server)
{
	plain_line(stderr, "kedge: kube-apiserver has exited with status %d.",
		   server->child.status);
	print_log_tail(server);
	return EXIT_FAILED;
}

static int launch(struct apiserver *server, const struct apiserver_settings *settings)
{
	struct apiserver_words words = {0};
	struct child_order order = {.path = settings->binary.path,
				    .words = words.list,
				    .output_fd = -1,
				    .is_background = true};
	char path[APISERVER_PATH_BYTES];
	int status = EXIT_OK, egress_fd, policy_fd = -1;

	add(&words, "%s", settings->binary.path);
	egress_fd = add_egress(&words, server->egress,
			       settings->is_twin && may_block_urls(server->call));
	add_all(&words, server, settings);
	if (server->egress && settings->egress.is_aggregated_api)
		add_aggregator_client(&words, server->files.dir);
	else if (server->egress)
		add_kubelet_client(&words, server->files.dir);
	if (!server->is_service)
		order.output_fd = open(apiserver_files_path(&server->files, LOG_NAME, path),
				       O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (server->audit.events) {
		policy_fd = add_audit(&words);
		order.stdout_fd = server->audit.output_fd;
	}
	if (!server->is_service && order.output_fd < 0)
		status = verb_cannot(strerror(errno), "create %s", path);
	else if (words.is_incomplete || !child_start(&server->child, &order))
		status = verb_cannot(strerror(errno), "run %s", order.path);
	if (order.output_fd >= 0)
		close(order.output_fd);
	if (egress_fd >= 0)
		close(egress_fd);
	if (policy_fd >= 0)
		close(policy_fd);
	while (words.count)
		free(words.list[--words.count]);
	return status;
}

static int await_ready(struct apiserver *server)
{
	int64_t until_ms = child_now_ms() + READY_WAIT_MS;

	while (child_now_ms() < until_ms) {
		struct child_signal signal = child_wait(PROBE_INTERVAL_MS);

		if (signal.number)
			return CHILD_SIGNAL_STATUS + signal.number;
		if (!child_is_running(&server->child))
			return apiserver_report_exit(server);
		if (apiserver_port_answers(&server->port, &server->files, READY_TARGET))
			return EXIT_OK;
	}
	plain_line(stderr, "kedge: kube-apiserver is not ready after %d seconds.",
		   READY_WAIT_MS / 1000);
	print_log_tail(server);
	return EXIT_FAILED;
}

/* A command's directory is usually temporary, and its standard output belongs to the user. */
static int start_audit(struct apiserver *server, const struct apiserver_settings *settings)
{
	server->audit = (struct apiserver_audit){
		.site = settings->is_twin ? settings->name : NULL,
		.own_agent = server->port.user_agent,
		.dir = server->is_service ? server->files.dir : NULL,
		.hub_data_dir = settings->hub_data_dir,
		.front = settings->front,
	};
	return apiserver_audit_start(&server->audit, server->call);
}

int apiserver_start(struct apiserver *server, const struct apiserver_settings *settings)
{
	char problem[STORE_PROBLEM_BYTES];
	int status = EXIT_OK;

	if (!server->files.dir[0])
		status = apiserver_files_open(&server->files,
					      invocation_text(server->call, "--dir"));
	if (!status)
		status = apiserver_files_write(&server->files, settings->name, server->port.host,
					       server->port.url);
	if (!status && apiserver_uses_audit(server->call))
		status = start_audit(server, settings);
	if (!status && service_range_store(server->hub.etcd, settings->registry,
					   &settings->service_range, problem))
		status = verb_cannot(problem, "store the range of cluster IPs");
	if (!status && settings->egress.serve &&
	    !apiserver_has_arg(server->call, "egress-selector-config-file"))
		status = egress_socket_start(&settings->egress, &server->files, &server->egress);
	if (!status)
		status = launch(server, settings);
	if (!status)
		status = await_ready(server);
	if (!status && settings->front.start)
		status = settings->front.start(settings->front.context);
	if (!status && server->is_service) {
		plain_line(stderr,
			   APISERVER_READY " at %s. Its kubeconfig is %s/" APISERVER_KUBECONFIG ".",
			   server->port.url, server->files.dir);
		systemd_notify(&server->systemd, "READY=1");
	}
	return status;
}

bool apiserver_keep_running(struct apiserver *server, int64_t duration_ms, int *ret_status)
{
	int64_t until_ms = child_now_ms() + duration_ms, left_ms = duration_ms;

	do {
		if (child_wait((int)left_ms).number) {
			*ret_status = EXIT_OK;
			return false;
		}
		if (!child_is_running(&server->child)) {
			*ret_status = apiserver_report_exit(server);
			return false;
		}
	} while ((left_ms = until_ms - child_now_ms()) > 0);
	return true;
}

/* An API server has no state to lose, so only the clients of a service get time to finish. */
void apiserver_stop(struct apiserver *server)
{
	child_stop(&server->child, server->is_service ? STOP_GRACE_MS : 0);
	egress_socket_stop(server->egress);
	server->egress = NULL;
	apiserver_audit_stop(&server->audit);
}

int apiserver_open(struct apiserver *server, const struct invocation *call, bool is_service)
{
	const char *encryption = invocation_text(call, "--encryption-provider-config");
	int status = apiserver_check_args(call);

	*server = (struct apiserver){.call = call, .is_service = is_service};
	log_configure(is_service ? LOG_INFO : LOG_WARN, true);
	if (is_service)
		systemd_init(&server->systemd);
	if (!status && encryption && access(encryption, R_OK))
		status = verb_cannot(strerror(errno), "read %s", encryption);
	if (!status)
		status = apiserver_port_open(&server->port, call);
	if (!status)
		status = hub_client_open(&server->hub, call);
	if (!status && server->hub.access.user)
		status = verb_usage_error(call,
					  "kube-apiserver cannot log in to etcd with a password."
					  " Use a client certificate instead of --user.");
	if (status)
		return status;
	/* A signal is handled only between calls, so each of them must end soon. */
	etcd_client_be_patient(server->hub.etcd,
			       &(struct etcd_patience){.call_ms = 20000, .again_ms = 5000});
	return child_catch_signals() ? EXIT_OK : verb_cannot(strerror(errno), "catch signals");
}

void apiserver_close(struct apiserver *server)
{
	if (!server)
		return;
	apiserver_stop(server);
	apiserver_files_close(&server->files);
	apiserver_port_close(&server->port);
	hub_client_close(&server->hub);
	if (server->is_service)
		systemd_fini(&server->systemd);
}
