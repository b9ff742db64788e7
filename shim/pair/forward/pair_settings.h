/* SPDX-License-Identifier: Apache-2.0 */
/* pair_settings.h - compares the options that should be equal at both members of a pair.
 *
 * With different values, a request succeeds or fails depending on which member leads.  A mismatch
 * is logged and exported as a metric.  It never stops replication, because changing an option takes
 * a restart of one member after the other.  An option that only one member reports is not compared.
 * The last result stays while the other member is disconnected.
 *
 * Threads: any, after pair_settings_init() and pair_settings_load(). */
#ifndef SHIM_PAIR_FORWARD_PAIR_SETTINGS_H
#define SHIM_PAIR_FORWARD_PAIR_SETTINGS_H

#include "shim/base/buffer.h"

#include <pthread.h>

#define SETTING_TOKEN_KEY "auth-token-key"
#define SETTING_RULES "sync-rules"
#define PAIR_SETTINGS_MAX 32
#define SETTING_VALUE_BYTES 64 /* longer values are represented by a digest */

struct pair_setting {
	const char *name; /* static; the flag without dashes, or "auth-token-key" */
	char value[SETTING_VALUE_BYTES];
};

struct setting_mismatch {
	const char *name; /* static */
	char here[SETTING_VALUE_BYTES];
	char there[SETTING_VALUE_BYTES];
};

struct pair_settings {
	pthread_mutex_t lock; /* a leaf; guards all that follows */
	uint64_t version;     /* grows when a value of this member changes */
	size_t count;
	struct pair_setting own[PAIR_SETTINGS_MAX];
	struct {
		char value[SETTING_VALUE_BYTES]; /* "": not reported */
		bool differs;
	} other[PAIR_SETTINGS_MAX];
};

void pair_settings_init(struct pair_settings *settings);
void pair_settings_fini(struct pair_settings *settings);
/* Formats the first bytes of a hash as the value of a setting. */
void pair_settings_digest(struct bytes hash, char value[SETTING_VALUE_BYTES]);
void pair_settings_set(struct pair_settings *settings, const char *name, const char *value);
void pair_settings_set_rules(struct pair_settings *settings, struct bytes rules_hash);

uint64_t pair_settings_version(struct pair_settings *settings);
size_t pair_settings_own(struct pair_settings *settings,
			 struct pair_setting ret_own[PAIR_SETTINGS_MAX]);
/* Replaces all that is known of the other member.  The names need not be static. */
void pair_settings_receive(struct pair_settings *settings, const struct pair_setting *other,
			   size_t count);

/* Values that derive from a secret are given as "(hidden)". */
size_t pair_settings_mismatches(struct pair_settings *settings,
				struct setting_mismatch ret_mismatches[PAIR_SETTINGS_MAX]);
bool pair_settings_write_metrics(struct pair_settings *settings, struct buffer *out);

#endif
