/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/client/hub_client.h"

#include "shim/app/cli/location.h"
#include "shim/app/config/config.h"
#include "shim/app/config/url_list.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/net/cert_dir.h"
#include "shim/net/url.h"
#include "sync/etcd/keys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_ENDPOINT "127.0.0.1:2379"

static const char *variable(const char *name)
{
	const char *value = getenv(name);

	return value && value[0] ? value : NULL;
}

/* --- the hub's configuration file ------------------------------------------------------------- */

/* Returns NULL for an option that is not set. */
static const char *keep_path(char path[PATH_MAX], const char *option, const char *name)
{
	snprintf(path, PATH_MAX, "%s%s", option, name);
	return option[0] ? path : NULL;
}

static void use_etcd(struct hub_client *hub, const struct config *config)
{
	snprintf(hub->endpoints, sizeof(hub->endpoints), "%s", config->sync_etcd);
	hub->access.ca_file = keep_path(hub->ca_file, config->sync_etcd_cacert, "");
	hub->access.certificate_file = keep_path(hub->certificate_file, config->sync_etcd_cert, "");
	hub->access.key_file = keep_path(hub->key_file, config->sync_etcd_key, "");
}

static void use_listener(struct hub_client *hub, const struct config *config, const char *text)
{
	char problem[STORE_PROBLEM_BYTES];
	struct listen_url url;

	if (url_parse(text, &url, problem, sizeof(problem)))
		return;
	if (!url.is_unix &&
	    (!url.host[0] || !strcmp(url.host, "0.0.0.0") || !strcmp(url.host, "::")))
		snprintf(hub->endpoints, sizeof(hub->endpoints), "http%s://127.0.0.1:%u",
			 url.is_secure ? "s" : "", url.port);
	else
		snprintf(hub->endpoints, sizeof(hub->endpoints), "%s", text);
	if (!url.is_secure)
		return;
	hub->access.ca_file = config->cert_dir[0] && !config->cert_file[0]
				      ? keep_path(hub->ca_file, config->cert_dir, "/" CERT_DIR_CA)
				      : keep_path(hub->ca_file, config->trusted_ca_file, "");
	hub->access.certificate_file =
		keep_path(hub->certificate_file, config->cert_dir, "/client.crt");
	hub->access.key_file = keep_path(hub->key_file, config->cert_dir, "/client.key");
}

static bool use_client_port(struct hub_client *hub, const struct config *config)
{
	struct url_list list;
	bool ok = url_list_init(&list, config->listen_client_urls);

	for (size_t i = 0; ok && i < list.count && !hub->endpoints[0]; i++)
		use_listener(hub, config, list.urls[i]);
	url_list_fini(&list);
	return hub->endpoints[0];
}

static int use_config(struct hub_client *hub, const char *path)
{
	struct findings findings = {0};
	struct config config;
	char line[8192];
	bool ok = config_init(&config) && config_load_file(&config, path, &findings);

	if (ok && config.sync_etcd[0])
		use_etcd(hub, &config);
	else if (ok)
		ok = use_client_port(hub, &config);
	for (size_t i = 0; !ok && i < findings.count; i++) {
		finding_line(&findings.list[i], line, sizeof(line));
		plain_line(stderr, "kedge: %s", line);
	}
	if (!ok)
		plain_line(
			stderr,
			"kedge: cannot find the hub's address in %s. Run the command as a user who"
			" may read the file, or specify --endpoints.",
			path);
	config_fini(&config);
	findings_fini(&findings);
	return ok ? EXIT_OK : EXIT_USAGE;
}

/* --- flags and variables ---------------------------------------------------------------------- */

/* As in etcdctl, a repeated --endpoints adds to the list. */
static void use_endpoint_flags(struct hub_client *hub, const struct invocation *call)
{
	const char *lists[ETCD_ENDPOINTS_MAX];
	size_t count = invocation_list(call, "--endpoints", lists, ETCD_ENDPOINTS_MAX), used = 0;

	for (size_t i = 0; i < count && used < sizeof(hub->endpoints); i++)
		used += (size_t)snprintf(hub->endpoints + used, sizeof(hub->endpoints) - used,
					 "%s%s", i ? "," : "", lists[i]);
}

static const char *config_file(const struct invocation *call)
{
	if (invocation_has(call, "--endpoints"))
		return NULL;
	if (invocation_has(call, "--config-file"))
		return invocation_text(call, "--config-file");
	if (variable("ETCDCTL_ENDPOINTS"))
		return NULL;
	return !access(SERVICE_CONFIG_FILE, F_OK) || errno == EACCES ? SERVICE_CONFIG_FILE : NULL;
}

static void use_credential_flags(struct hub_client *hub, const struct invocation *call)
{
	const struct {
		const char *flag;
		const char *variable;
		const char **value;
	} settings[] = {
		{"--cacert", "ETCDCTL_CACERT", &hub->access.ca_file},
		{"--cert", "ETCDCTL_CERT", &hub->access.certificate_file},
		{"--key", "ETCDCTL_KEY", &hub->access.key_file},
		{"--user", "ETCDCTL_USER", &hub->access.user},
		{"--password", "ETCDCTL_PASSWORD", &hub->access.password},
	};

	for (size_t i = 0; i < sizeof(settings) / sizeof(*settings); i++)
		if (invocation_has(call, settings[i].flag))
			*settings[i].value = invocation_text(call, settings[i].flag);
		else if (!hub->config_file && !*settings[i].value)
			*settings[i].value = variable(settings[i].variable);
}

static int find_endpoints(struct hub_client *hub, const struct invocation *call)
{
	const char *path = config_file(call), *endpoints = variable("ETCDCTL_ENDPOINTS");
	int status = EXIT_OK;

	hub->config_file = path;
	if (path)
		status = use_config(hub, path);
	else if (invocation_has(call, "--endpoints"))
		use_endpoint_flags(hub, call);
	else
		snprintf(hub->endpoints, sizeof(hub->endpoints), "%s",
			 endpoints ? endpoints : DEFAULT_ENDPOINT);
	return status;
}

/* --- the connection --------------------------------------------------------------------------- */

static int connect_client(struct hub_client *hub, const struct invocation *call)
{
	char problem[STORE_PROBLEM_BYTES];
	int64_t count;

	hub->access.endpoints = hub->endpoints;
	use_credential_flags(hub, call);
	/* No site has this name, so the answer is cheap. Every user of the twins may read it. */
	if (!etcd_client_new(&hub->access, &hub->etcd, problem) &&
	    !keys_count(hub->etcd, TWINS_PREFIX "-/", &hub->revision, &count, problem))
		return EXIT_OK;
	plain_line(stderr, "kedge: cannot connect to the hub: %s", problem);
	hub_client_close(hub);
	return EXIT_FAILED;
}

int hub_client_open(struct hub_client *hub, const struct invocation *call)
{
	int status;

	memset(hub, 0, sizeof(*hub));
	status = find_endpoints(hub, call);
	return status ? status : connect_client(hub, call);
}

static void describe_file(struct out *status, const char *name, const char *path)
{
	char directory[PATH_MAX];

	if (path && path[0] != '/' && getcwd(directory, sizeof(directory)))
		out_format(status, name, "%s/%s", directory, path);
	else if (path)
		out_format(status, name, "%s", path);
}

void hub_client_describe(const struct config *config, struct out *status)
{
	struct hub_client hub = {0};

	if (config->sync_etcd[0])
		use_etcd(&hub, config);
	else if (!use_client_port(&hub, config))
		return;
	out_begin(status, "twin-store");
	out_bytes(status, "endpoints", bytes_of_string(hub.endpoints));
	describe_file(status, "cacert", hub.access.ca_file);
	describe_file(status, "cert", hub.access.certificate_file);
	describe_file(status, "key", hub.access.key_file);
	out_end(status);
}

int hub_client_open_described(struct hub_client *hub, const struct invocation *call,
			      const json_t *status)
{
	const char *endpoints = "", *ca = "", *certificate = "", *key = "";

	if (invocation_has(call, "--endpoints"))
		return hub_client_open(hub, call);
	memset(hub, 0, sizeof(*hub));
	if (json_unpack(json_object_get(status, "twin-store"), "{ss s?s s?s s?s}", "endpoints",
			&endpoints, "cacert", &ca, "cert", &certificate, "key", &key)) {
		plain_line(stderr,
			   "kedge: cannot connect to the hub: no hub of this version answers in "
			   "%s. Start or restart it, or specify --endpoints.",
			   call->location.data_dir);
		return EXIT_FAILED;
	}
	snprintf(hub->endpoints, sizeof(hub->endpoints), "%s", endpoints);
	hub->access.ca_file = keep_path(hub->ca_file, ca, "");
	hub->access.certificate_file = keep_path(hub->certificate_file, certificate, "");
	hub->access.key_file = keep_path(hub->key_file, key, "");
	return connect_client(hub, call);
}

void hub_client_close(struct hub_client *hub)
{
	if (!hub)
		return;
	etcd_client_free(hub->etcd);
	hub->etcd = NULL;
}
