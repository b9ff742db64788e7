/* SPDX-License-Identifier: Apache-2.0 */
/* config_check.c - options that are right by themselves and do not go together. */
#include "shim/app/config/config_internal.h"

#include "shim/app/config/feature_gates.h"
#include "shim/app/config/retention.h"
#include "shim/app/config/url_list.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/net/subnet.h"
#include "shim/net/url.h"
#include "shim/pair/promotion/presence.h"
#include "sync/core/rules/rules.h"
#include "sync/enrol/address_list.h"
#include "sync/link/proxy.h"
#include "sync/twin/access/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A complaint about an option that is set, or ought to be. */
#define complain(config, option, ...)                                                              \
	config_complain(                                                                           \
		(config),                                                                          \
		&(const struct written){config_flag(option), NULL, (config)->origins[option]},     \
		__VA_ARGS__)

/* --- one of a few words ----------------------------------------------------------------------- */

static const struct {
	enum config_option option;
	const char *words[4];
	const char *mend;
} choices[] = {
	{CONFIG_auto_compaction_mode, {"periodic", "revision"}, "use periodic or revision"},
	{CONFIG_log_format, {"json", "console"}, "use json or console"},
	{CONFIG_metrics, {"basic", "extensive"}, "use basic or extensive"},
	{CONFIG_pod_access, {"off", "logs", "all"}, "use off, logs or all"},
	{CONFIG_tls_min_version, {"TLS1.2", "TLS1.3", ""}, "use TLS1.2 or TLS1.3"},
	{CONFIG_tls_max_version, {"TLS1.2", "TLS1.3", ""}, "use TLS1.2 or TLS1.3"},
};

static void check_words(const struct config *config, struct findings *findings)
{
	struct retention retention;
	enum log_level level;
	char problem[256];

	for (size_t i = 0; i < sizeof(choices) / sizeof(*choices); i++) {
		bool is_one = false;
		char text[256];

		config_text(config, choices[i].option, text, sizeof(text));
		for (size_t j = 0; j < 4 && choices[i].words[j]; j++)
			is_one |= !strcmp(text, choices[i].words[j]);
		if (!is_one)
			complain(config, choices[i].option, findings, choices[i].mend,
				 "invalid value \"%s\"", text);
	}
	if (!feature_gates_check(config->feature_gates, problem, sizeof(problem)))
		complain(config, CONFIG_feature_gates, findings,
			 "use NAME=true or NAME=false with the name of an etcd feature gate", "%s",
			 problem);
	if (!log_level_parse(config->log_level, &level))
		complain(config, CONFIG_log_level, findings,
			 "use debug, info, warn, error, panic or fatal", "invalid log level \"%s\"",
			 config->log_level);
	if (!retention_is_off(config->auto_compaction_retention) &&
	    !retention_parse(config->auto_compaction_mode, config->auto_compaction_retention,
			     &retention))
		complain(config, CONFIG_auto_compaction_retention, findings,
			 !strcmp(config->auto_compaction_mode, "revision")
				 ? "use a number of revisions greater than 0"
				 : "use a duration such as 30m or 8h",
			 "invalid value \"%s\" for auto-compaction-mode %s",
			 config->auto_compaction_retention, config->auto_compaction_mode);
}

static void warn_of_log_outputs(const struct config *config, struct findings *findings)
{
	const struct written written = {config_flag(CONFIG_log_outputs), NULL,
					config->origins[CONFIG_log_outputs]};
	const char *outputs = config->log_outputs;

	if (outputs[0] && strcmp(outputs, "default") != 0 && strcmp(outputs, "stderr") != 0)
		config_warn(config, &written, findings, "redirect standard error instead",
			    "\"%.200s\" has no effect, because kedge always logs to standard error",
			    outputs);
}

/* --- addresses -------------------------------------------------------------------------------- */

struct listens {
	struct {
		struct listen_url url;
		enum config_option option;
	} list[5 * URL_LIST_MAX];
	size_t count;
};

static bool same_place(const struct listen_url *a, const struct listen_url *b)
{
	if (a->is_unix != b->is_unix)
		return false;
	if (a->is_unix)
		return !strcmp(a->path, b->path);
	return a->port && a->port == b->port &&
	       (!strcasecmp(a->host, b->host) || !a->host[0] || !b->host[0] ||
		!strcmp(a->host, "0.0.0.0") || !strcmp(b->host, "0.0.0.0"));
}

/* Each listener needs a port of its own. */
static const char *const listen_mends[CONFIG_OPTION_COUNT] = {
	[CONFIG_listen_client_urls] = "use a URL such as http://127.0.0.1:2379",
	[CONFIG_listen_client_http_urls] = "use a URL such as http://127.0.0.1:2382",
	[CONFIG_listen_metrics_urls] = "use a URL such as http://127.0.0.1:2381",
	[CONFIG_listen_admin_urls] = "use a URL such as http://127.0.0.1:2391",
	[CONFIG_sync_listen] = "use HOST:PORT without a scheme, such as 0.0.0.0:2390 or [::]:2390",
};

static void add_listen(const struct config *config, enum config_option option, const char *text,
		       struct listens *listens, struct findings *findings)
{
	struct listen_url url;
	char problem[512];

	if (url_parse(text, &url, problem, sizeof(problem))) {
		if (option == CONFIG_sync_listen) /* The user did not write this URL. */
			snprintf(problem, sizeof(problem), "invalid address \"%.200s\"",
				 config->sync_listen);
		complain(config, option, findings, listen_mends[option], "%s", problem);
		return;
	}
	for (size_t i = 0; i < listens->count; i++) {
		if (!same_place(&listens->list[i].url, &url))
			continue;
		complain(config, option, findings, "list each address only once",
			 "%s is already used by %s",
			 option == CONFIG_sync_listen ? config->sync_listen : text,
			 config_flag(listens->list[i].option));
		return;
	}
	listens->list[listens->count].url = url;
	listens->list[listens->count++].option = option;
}

static void add_listens(const struct config *config, enum config_option option, const char *urls,
			struct listens *listens, struct findings *findings)
{
	struct url_list list;

	if (!url_list_init(&list, urls))
		complain(config, option, findings, "list fewer URLs", "more than %d URLs",
			 URL_LIST_MAX);
	else
		for (size_t i = 0; i < list.count; i++)
			add_listen(config, option, list.urls[i], listens, findings);
	url_list_fini(&list);
}

/* For URLs that are only advertised, and therefore not parsed. */
static void check_url_count(const struct config *config, enum config_option option,
			    const char *urls, struct findings *findings)
{
	struct url_list list;

	if (!url_list_init(&list, urls))
		complain(config, option, findings, "list fewer URLs", "more than %d URLs",
			 URL_LIST_MAX);
	url_list_fini(&list);
}

static bool is_of_this_machine(const struct listen_url *url)
{
	return url->is_unix || !strcasecmp(url->host, "localhost") ||
	       !strncmp(url->host, "127.", 4) || !strcmp(url->host, "::1");
}

/* Whoever may connect may read and write all; only certificates keep anybody out. */
static void warn_of_open(const struct config *config, const struct listens *listens,
			 struct findings *findings)
{
	const struct written written = {config_flag(CONFIG_listen_client_urls), NULL,
					config->origins[CONFIG_listen_client_urls]};
	bool asks = config->client_cert_auth || config->trusted_ca_file[0];

	for (size_t i = 0; i < listens->count; i++) {
		const struct listen_url *url = &listens->list[i].url;
		bool is_near = is_of_this_machine(url);

		if (listens->list[i].option != CONFIG_listen_client_urls || url->is_unix)
			continue;
		if (asks && !url->is_secure)
			config_warn(config, &written, findings, "use https, or remove the URL",
				    "client-cert-auth does not apply to http://%s:%u, so %s can "
				    "read and write all keys",
				    url->host, url->port,
				    is_near ? "any process on this machine"
					    : "anyone who can connect");
		else if (!asks && !is_near)
			config_warn(config, &written, findings,
				    "use https with client-cert-auth and trusted-ca-file, or "
				    "listen on 127.0.0.1",
				    "anyone who can connect to %s:%u can read and write all keys",
				    url->host, url->port);
	}
}

static bool has_secure(const struct listens *listens)
{
	for (size_t i = 0; i < listens->count; i++)
		if (listens->list[i].url.is_secure)
			return true;
	return false;
}

static void check_addresses(const struct config *config, struct findings *findings)
{
	struct listens *listens = calloc(1, sizeof(*listens));
	char sync_url[URL_HOST_BYTES + 16];

	if (!listens) {
		complain(config, CONFIG_listen_client_urls, findings, NULL, "out of memory");
		return;
	}
	add_listens(config, CONFIG_listen_client_urls, config->listen_client_urls, listens,
		    findings);
	add_listens(config, CONFIG_listen_client_http_urls, config->listen_client_http_urls,
		    listens, findings);
	add_listens(config, CONFIG_listen_metrics_urls, config->listen_metrics_urls, listens,
		    findings);
	add_listens(config, CONFIG_listen_admin_urls, config->listen_admin_urls, listens, findings);
	warn_of_open(config, listens, findings);
	if (has_secure(listens) && !config->cert_file[0] && !config->auto_tls)
		complain(config, CONFIG_listen_client_urls, findings,
			 "set cert-file and key-file, or auto-tls",
			 "https needs a certificate (TLS key/cert must be provided)");
	if (config->sync_listen[0]) {
		snprintf(sync_url, sizeof(sync_url), "http://%s", config->sync_listen);
		add_listen(config, CONFIG_sync_listen, sync_url, listens, findings);
	}
	free(listens);
}

/* --- the data folder -------------------------------------------------------------------------- */

/* A folder called "/var/lib/kedge", with the quotes, would be made, and in a container be gone at
 * the next start.  One that is there is used: somebody's data are in it. */
static void check_data_dir(const struct config *config, struct findings *findings)
{
	struct text_oddity oddity;

	if (text_oddity(config->data_dir, &oddity) && oddity.is_outside &&
	    access(config->data_dir, F_OK))
		complain(config, CONFIG_data_dir, findings, oddity.mend,
			 "cannot create a directory whose name contains %s: %.400s", oddity.what,
			 config->data_dir);
}

static void check_advertise(const struct config *config, struct findings *findings)
{
	const char *example = "use a list such as hub-a.example.com:2390,hub-b.example.com:2390";
	struct address_list list;

	if (!address_list_parse(&list, bytes_of_string(config->sync_advertise),
				ENROL_ADDRESSES_MAX))
		complain(config, CONFIG_sync_advertise, findings, example,
			 "the value is not a list of at most %d addresses of the form HOST:PORT",
			 ENROL_ADDRESSES_MAX);
	for (size_t i = 0; i < list.count; i++)
		if (!strncmp(list.at[i], "0.0.0.0:", 8) || !strncmp(list.at[i], "[::]:", 5))
			complain(config, CONFIG_sync_advertise, findings, example,
				 "sites cannot connect to the wildcard address %s", list.at[i]);
}

static void check_proxies(const struct config *config, struct findings *findings)
{
	const char *fault = proxy_check_option(config->sync_proxy);

	if (fault)
		complain(config, CONFIG_sync_proxy, findings, "use http://HOST:PORT or none", "%s",
			 fault);
	if (!subnet_list_is_valid(config->sync_proxy_protocol_from))
		complain(config, CONFIG_sync_proxy_protocol_from, findings,
			 "use a list such as 10.0.0.0/8,192.0.2.7",
			 "the value is not a list of IP addresses and subnets");
}

static void check_pod_access(const struct config *config, struct findings *findings)
{
	const struct written written = {config_flag(CONFIG_pod_access), NULL,
					config->origins[CONFIG_pod_access]};
	const char *namespaces = config->pod_access_namespaces;
	struct api_server server;

	if (!rules_is_cover(bytes_of_string(namespaces)))
		complain(config, CONFIG_pod_access_namespaces, findings,
			 "use a list without spaces, such as shop,team-*, or \"*\" for all",
			 "\"%.100s\" is not a list of namespaces of at most %d bytes", namespaces,
			 COVER_BYTES_MAX);
	if (!api_server_parse(config->pod_access_server, &server))
		complain(config, CONFIG_pod_access_server, findings,
			 "use a URL such as https://127.0.0.1:6443",
			 "the value is not an https URL with an IP address and a port");
	if (access_level_parse(config->pod_access) == ACCESS_LEVEL_OFF)
		return;
	if (config->sync_listen[0])
		config_warn(config, &written, findings, "set it at each site instead",
			    "has no effect at a hub");
	else if (!namespaces[0])
		config_warn(config, &written, findings,
			    "set pod-access-namespaces to a list, or to \"*\" for all",
			    "allows nothing, because no namespace is listed");
}

static void check_promotion(const struct config *config, struct findings *findings)
{
	const char *remedy = "set pair-virtual-ip to an address such as 10.0.0.10, or to none";
	const char *text = config->pair_virtual_ip;
	struct sockaddr_storage address;

	if (config->sync_hub_promotion && !text[0])
		complain(config, CONFIG_sync_hub_promotion, findings, remedy,
			 "--sync-hub-promotion requires --pair-virtual-ip");
	if (text[0] && strcmp(text, NO_VIRTUAL_IP) != 0 &&
	    !presence_parse_virtual_ip(text, &address))
		complain(config, CONFIG_pair_virtual_ip, findings, remedy,
			 "invalid address \"%.80s\"", text);
}

/* --- all of it -------------------------------------------------------------------------------- */

void config_check(const struct config *config, struct findings *findings)
{
	if (config->origins[CONFIG_listen_client_urls].from &&
	    !config->origins[CONFIG_advertise_client_urls].from)
		complain(config, CONFIG_listen_client_urls, findings,
			 "set advertise-client-urls to URLs that clients can reach",
			 "--advertise-client-urls is required when --listen-client-urls is set"
			 " explicitly");
	if (!config->listen_client_urls[0])
		complain(config, CONFIG_listen_client_urls, findings, "list at least one URL",
			 "is empty");
	if (!config->max_txn_ops)
		complain(config, CONFIG_max_txn_ops, findings, "the default is 128",
			 "must be greater than 0");
	if (!config->max_request_bytes)
		complain(config, CONFIG_max_request_bytes, findings, "the default is 1572864",
			 "must be greater than 0");
	if (config->commit_delay_ns < 0 || config->commit_delay_ns > COMMIT_DELAY_NS_MAX)
		complain(config, CONFIG_commit_delay_ns, findings,
			 "100ms is enough even for slow disks", "must be between 0 and 1s");
	if (config->cert_file[0] && !config->key_file[0])
		complain(config, CONFIG_cert_file, findings, "set both or neither",
			 "--cert-file requires --key-file");
	if (!config->cert_file[0] && config->key_file[0])
		complain(config, CONFIG_key_file, findings, "set both or neither",
			 "--key-file requires --cert-file");
	if (!strcmp(config->tls_min_version, "TLS1.3") &&
	    !strcmp(config->tls_max_version, "TLS1.2"))
		complain(config, CONFIG_tls_min_version, findings,
			 "lower tls-min-version or raise tls-max-version",
			 "is higher than tls-max-version");
	check_words(config, findings);
	warn_of_log_outputs(config, findings);
	check_addresses(config, findings);
	check_url_count(config, CONFIG_advertise_client_urls, config->advertise_client_urls,
			findings);
	check_url_count(config, CONFIG_initial_advertise_peer_urls,
			config->initial_advertise_peer_urls, findings);
	check_data_dir(config, findings);
	check_advertise(config, findings);
	check_proxies(config, findings);
	check_pod_access(config, findings);
	check_promotion(config, findings);
}
