/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/forward/pair_settings.h"

#include "shim/base/log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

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

void pair_settings_digest(struct bytes hash, char value[SETTING_VALUE_BYTES])
{
	uint64_t digest = 0;

	for (size_t i = 0; i < hash.size && i < DIGEST_BYTES; i++)
		digest = digest << 8 | hash.data[i];
	snprintf(value, SETTING_VALUE_BYTES, "hash %016" PRIx64, digest);
}

/* --- comparing -------------------------------------------------------------------------------- */

static struct setting_mismatch mismatch_of(const struct pair_settings *settings, size_t i)
{
	struct setting_mismatch mismatch = {settings->own[i].name, "(hidden)", "(hidden)"};

	if (strcmp(mismatch.name, SETTING_TOKEN_KEY) != 0) {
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

void pair_settings_set(struct pair_settings *settings, const char *name, const char *value)
{
	pthread_mutex_lock(&settings->lock);
	for (size_t i = 0; i < settings->count; i++) {
		if (strcmp(settings->own[i].name, name) != 0)
			continue;
		snprintf(settings->own[i].value, SETTING_VALUE_BYTES, "%s", value);
		compare(settings, i);
	}
	settings->version++;
	pthread_mutex_unlock(&settings->lock);
}

void pair_settings_set_rules(struct pair_settings *settings, struct bytes rules_hash)
{
	char value[SETTING_VALUE_BYTES];

	pair_settings_digest(rules_hash, value);
	pair_settings_set(settings, SETTING_RULES, value);
}

void pair_settings_receive(struct pair_settings *settings, const struct pair_setting *other,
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
