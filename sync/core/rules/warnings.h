/* SPDX-License-Identifier: Apache-2.0 */
/* warnings.h - the settings of a valid rule file that match nothing or have no effect.
 *
 * Pure; any thread. */
#ifndef SYNC_CORE_RULES_WARNINGS_H
#define SYNC_CORE_RULES_WARNINGS_H

#include "sync/core/rules/rules.h"

/* The sites that the reader of a rule file knows. */
struct known_sites {
	const struct bytes *names; /* ascending */
	size_t count;
	bool is_complete; /* No other site exists.  Only a hub can know that. */
};

/* The text is valid during the call.  It quotes the file, so escape it for a terminal. */
typedef void rules_warning_fn(void *context, const char *text);

/* Reports up to 32 warnings, and then that there are more.  `sites` may be NULL. */
void rules_warn(const struct rules *rules, const struct known_sites *sites, rules_warning_fn *fn,
		void *context);
bool rules_are_from_file(const struct rules *rules);
/* Whether the file was ignored because it has `profile: shared`.  A site must not sync then,
 * because it would send objects that the file keeps local. */
bool rules_are_for_shared(const struct rules *rules);

#endif
