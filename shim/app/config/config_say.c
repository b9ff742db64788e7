/* SPDX-License-Identifier: Apache-2.0 */
/* config_say.c - what a start says of its configuration. */
#include "shim/app/config/config.h"

#include "shim/base/log.h"

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

void config_say_warnings(const struct config *config, const struct findings *findings)
{
	for (size_t i = 0; i < findings->count; i++) {
		const struct finding *finding = &findings->list[i];

		log_warn(or_empty(finding->text), LOG_STRING("where", or_empty(finding->where)),
			 LOG_STRING("option", or_empty(finding->subject)),
			 LOG_STRING("mend", or_empty(finding->mend)));
	}
	if (config->ignored[0])
		log_info("ignoring etcd flags that do not apply to kedge",
			 LOG_STRING("flags", config->ignored));
	if (config->unsafe_no_fsync)
		log_warn("--unsafe-no-fsync is set: a power failure can lose acknowledged writes");
	if (config->watch_progress_raised)
		log_warn("--watch-progress-notify-interval is below the minimum; using 100ms");
}
