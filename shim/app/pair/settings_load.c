/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/settings_load.h"

#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/system/host_settings.h"
#include "shim/app/cli/location.h"
#include "shim/app/config/retention.h"
#include "shim/app/config/token_config.h"
#include "shim/base/crc32c.h"
#include "shim/base/limits.h"
#include "shim/net/host_port.h"
#include "shim/pair/promotion/presence.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static __attribute__((format(printf, 3, 4))) void add(struct pair_settings *settings,
						      const char *name, const char *format, ...)
{
	struct pair_setting *setting;
	va_list arguments;

	assert(settings->count < PAIR_SETTINGS_MAX);
	setting = &settings->own[settings->count++];
	setting->name = name;
	va_start(arguments, format);
	vsnprintf(setting->value, sizeof(setting->value), format, arguments);
	va_end(arguments);
}

static void add_switch(struct pair_settings *settings, const char *name, bool is_on)
{
	add(settings, name, "%s", is_on ? "on" : "off");
}

/* The order of a comma-separated list does not matter. */
static const char *describe_list(const char *list, char text[SETTING_VALUE_BYTES])
{
	uint32_t sum = 0;
	size_t count = 0;

	while (*list) {
		size_t size = strcspn(list, ",");

		if (size)
			sum += crc32c(0, bytes_of(list, size));
		count += size > 0;
		list += size + (list[size] == ',');
	}
	snprintf(text, SETTING_VALUE_BYTES, "list of %zu, checksum %08" PRIx32, count, sum);
	return count ? text : "none";
}

static void add_list(struct pair_settings *settings, const char *name, const char *list)
{
	char text[SETTING_VALUE_BYTES];

	add(settings, name, "%s", describe_list(list, text));
}

static void add_tokens(struct pair_settings *settings, const struct config *config)
{
	char digest[SETTING_VALUE_BYTES];
	struct tokens_summary tokens;

	if (!tokens_summarize(config, &tokens))
		return;
	add(settings, "auth-token", "%s%s", tokens.is_jwt ? "jwt " : "", tokens.method);
	add(settings, "auth-token-ttl", "%" PRId64 "s", (int64_t)(tokens.ttl_ns / NS_PER_SECOND));
	if (!tokens.is_jwt)
		return;
	pair_settings_digest(bytes_of(tokens.key_digest, sizeof(tokens.key_digest)), digest);
	add(settings, SETTING_TOKEN_KEY, "%s", digest);
}

static void add_compaction(struct pair_settings *settings, const struct config *config)
{
	const char *name = "auto-compaction-retention", *text = config->auto_compaction_retention;
	struct retention retention;

	if (retention_is_off(text) ||
	    !retention_parse(config->auto_compaction_mode, text, &retention))
		add(settings, name, "off");
	else if (retention.is_periodic)
		add(settings, name, "%" PRIu64 "s",
		    retention.period_ms * (retention.samples - 1) / 1000);
	else
		add(settings, name, "%" PRId64 " revisions", retention.revisions);
}

void pair_settings_load(struct pair_settings *settings, const struct config *config)
{
	int64_t quota =
		config->quota_backend_bytes ? config->quota_backend_bytes : QUOTA_BYTES_DEFAULT;

	if (quota < 0)
		add(settings, "quota-backend-bytes", "unlimited");
	else
		add(settings, "quota-backend-bytes", "%" PRId64, quota);
	add(settings, "max-request-bytes", "%" PRIu64, (uint64_t)config->max_request_bytes);
	add(settings, "max-txn-ops", "%" PRIu64, (uint64_t)config->max_txn_ops);
	add_compaction(settings, config);
	add_tokens(settings, config);
	add(settings, "bcrypt-cost", "%" PRIu64, (uint64_t)config->bcrypt_cost);
	add_switch(settings, "client-cert-auth", config->client_cert_auth);
	add_list(settings, "client-cert-allowed-cn", config->client_cert_allowed_cn);
	add_list(settings, "client-cert-read-only-cn", config->client_cert_read_only_cn);
	add_switch(settings, "audit-writes", config->audit_writes);
	add_switch(settings, "unsafe-no-fsync", config->unsafe_no_fsync);
	add_switch(settings, "pair-light-writes", config->pair_light_writes);
	add_switch(settings, "light-leases", config->light_leases);
	add_switch(settings, "sync-listen", config->sync_listen[0]);
	add_list(settings, "sync-advertise", config->sync_advertise);
	add_switch(settings, "sync-etcd", config->sync_etcd[0]);
	add_switch(settings, "sync-events", config->sync_events);
	add_switch(settings, "sync-hub-promotion", config->sync_hub_promotion);
	add(settings, "pod-access", "%s", config->pod_access);
	add_list(settings, "pod-access-namespaces", config->pod_access_namespaces);
	add(settings, SETTING_RULES, "%s", "");
	/* Release 0.7.0 reads only the first 24 settings. */
	add(settings, "keep-volumes", "%" PRId64 "s",
	    (int64_t)(config->keep_volumes_ns / NS_PER_SECOND));
	add(settings, "keep-deleted", "%" PRId64 "s",
	    (int64_t)(config->keep_deleted_ns / NS_PER_SECOND));
	add_switch(settings, "sync-api-credential", config->sync_api_credential);
}

void pair_settings_reload(struct pair_settings *settings, const struct config *config)
{
	char text[SETTING_VALUE_BYTES];

	pair_settings_set(settings, "sync-api-credential",
			  config->sync_api_credential ? "on" : "off");
	pair_settings_set(settings, "pod-access", config->pod_access);
	pair_settings_set(settings, "pod-access-namespaces",
			  describe_list(config->pod_access_namespaces, text));
}

/* `kedge setup k3s` does not set pair-virtual-ip for this purpose, because release 0.5.0 would
 * refuse that option after a downgrade. */
void pair_settings_virtual_ip(const struct config *config, char ret_ip[INET6_ADDRSTRLEN])
{
	const char *text = config->pair_virtual_ip;
	struct sockaddr_storage address;
	char saved[HOST_VALUE_BYTES];

	if (!text[0] && config->file && !strcmp(config->file, SERVICE_CONFIG_FILE) &&
	    host_setting_find(SITE_OPTIONS_FILE, "virtual-ip", saved))
		text = saved;
	if (presence_parse_virtual_ip(text, &address))
		host_port_of_socket(&address, ret_ip);
}
