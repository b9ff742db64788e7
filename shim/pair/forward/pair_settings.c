/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/pair_settings.h"

#include "shim/base/crc32c.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/config/retention.h"
#include "shim/serve/tokens_of.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define TOKEN_KEY "auth-token-key"
#define RULES "sync-rules"
#define DIGEST_BYTES 8 /* of a hash, enough to tell two configurations apart */

void pair_settings_init(struct pair_settings *settings)
{
	*settings = (struct pair_settings){0};
	pthread_mutex_init(&settings->lock, NULL);
}

void pair_settings_fini(struct pair_settings *settings)
{
	pthread_mutex_destroy(&settings->lock);
}

/* --- this member's values --------------------------------------------------------------------- *
 *
 * Names and values are part of the protocol: another spelling in a later release would be reported
 * as a mismatch.  Equivalent options, such as a quota of 0 and of 2 GiB, have the same value. */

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
static void add_list(struct pair_settings *settings, const char *name, const char *list)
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
	if (count)
		add(settings, name, "list of %zu, checksum %08" PRIx32, count, sum);
	else
		add(settings, name, "none");
}

static void print_digest(struct bytes hash, char value[SETTING_VALUE_BYTES])
{
	uint64_t digest = 0;

	for (size_t i = 0; i < hash.size && i < DIGEST_BYTES; i++)
		digest = digest << 8 | hash.data[i];
	snprintf(value, SETTING_VALUE_BYTES, "hash %016" PRIx64, digest);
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
	print_digest(bytes_of(tokens.key_digest, sizeof(tokens.key_digest)), digest);
	add(settings, TOKEN_KEY, "%s", digest);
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
	add_switch(settings, "sync-listen", config->sync_listen[0]);
	add_switch(settings, "sync-etcd", config->sync_etcd[0]);
	add_switch(settings, "sync-events", config->sync_events);
	add(settings, RULES, "%s", "");
}

/* --- comparing -------------------------------------------------------------------------------- */

static struct setting_mismatch mismatch_of(const struct pair_settings *settings, size_t i)
{
	struct setting_mismatch mismatch = {settings->own[i].name, "(hidden)", "(hidden)"};

	if (strcmp(mismatch.name, TOKEN_KEY) != 0) {
		memcpy(mismatch.here, settings->own[i].value, sizeof(mismatch.here));
		memcpy(mismatch.there, settings->other[i].value, sizeof(mismatch.there));
	}
	return mismatch;
}

/* Under the lock.  Logs only changes, so a link that flaps does not repeat the warning. */
static void compare(struct pair_settings *settings, size_t i)
{
	const char *here = settings->own[i].value, *there = settings->other[i].value;
	const struct setting_mismatch mismatch = mismatch_of(settings, i);
	bool differs = here[0] && there[0] && strcmp(here, there) != 0;

	if (differs && !settings->other[i].differs)
		log_warn("pair: a setting differs between the members, so behavior will change at a"
			 " failover. Configure the same value on both",
			 LOG_STRING("setting", mismatch.name),
			 LOG_STRING("this-member", mismatch.here),
			 LOG_STRING("other-member", mismatch.there));
	else if (!differs && there[0] && settings->other[i].differs)
		log_info("pair: a setting is now equal on both members",
			 LOG_STRING("setting", mismatch.name));
	settings->other[i].differs = differs;
}

void pair_settings_set_rules(struct pair_settings *settings, struct bytes rules_hash)
{
	pthread_mutex_lock(&settings->lock);
	for (size_t i = 0; i < settings->count; i++) {
		if (strcmp(settings->own[i].name, RULES) != 0)
			continue;
		print_digest(rules_hash, settings->own[i].value);
		compare(settings, i);
	}
	settings->version++;
	pthread_mutex_unlock(&settings->lock);
}

void pair_settings_hear(struct pair_settings *settings, const struct pair_setting *other,
			size_t count)
{
	pthread_mutex_lock(&settings->lock);
	for (size_t i = 0; i < settings->count; i++) {
		settings->other[i].value[0] = 0;
		for (size_t k = 0; k < count; k++)
			if (!strcmp(other[k].name, settings->own[i].name))
				memcpy(settings->other[i].value, other[k].value,
				       SETTING_VALUE_BYTES);
		compare(settings, i);
	}
	pthread_mutex_unlock(&settings->lock);
}

/* --- results ---------------------------------------------------------------------------------- */

uint64_t pair_settings_version(struct pair_settings *settings)
{
	uint64_t version;

	pthread_mutex_lock(&settings->lock);
	version = settings->version;
	pthread_mutex_unlock(&settings->lock);
	return version;
}

size_t pair_settings_own(struct pair_settings *settings,
			 struct pair_setting ret_own[PAIR_SETTINGS_MAX])
{
	size_t count;

	pthread_mutex_lock(&settings->lock);
	count = settings->count;
	memcpy(ret_own, settings->own, count * sizeof(*ret_own));
	pthread_mutex_unlock(&settings->lock);
	return count;
}

size_t pair_settings_mismatches(struct pair_settings *settings,
				struct setting_mismatch ret_mismatches[PAIR_SETTINGS_MAX])
{
	size_t count = 0;

	pthread_mutex_lock(&settings->lock);
	for (size_t i = 0; i < settings->count; i++)
		if (settings->other[i].differs)
			ret_mismatches[count++] = mismatch_of(settings, i);
	pthread_mutex_unlock(&settings->lock);
	return count;
}

bool pair_settings_write_metrics(struct pair_settings *settings, struct buffer *out)
{
	bool ok = buffer_append_format(
		out, "# HELP kedge_pair_setting_mismatch Whether a setting that should be equal"
		     " differs between the members.\n# TYPE kedge_pair_setting_mismatch gauge\n");

	pthread_mutex_lock(&settings->lock);
	for (size_t i = 0; ok && i < settings->count; i++)
		ok = buffer_append_format(out, "kedge_pair_setting_mismatch{setting=\"%s\"} %d\n",
					  settings->own[i].name, settings->other[i].differs);
	pthread_mutex_unlock(&settings->lock);
	return ok;
}
