/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/replacement.h"

#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "sync/core/engine/key_report.h"
#include "sync/enrol/markers.h"
#include "sync/host/internal.h"

const char *replacement_why_incomplete(const char *data_dir, struct bytes key)
{
	if (!slice_skip(&key, "/bootstrap") || !markers_is_replacing(data_dir))
		return NULL;
	return "kedge: this machine replaces a site, and has not restored the k3s bootstrap data "
	       "from the hub yet. Check `kedge status` and `kedge pending list`. To start k3s with "
	       "new keys, delete sync/" MARKER_REPLACING " in the data directory";
}

static bool note_bootstrap(void *context, struct bytes key, struct bytes record)
{
	(void)record;
	*(bool *)context = slice_skip(&key, K3S_BOOTSTRAP_PREFIX);
	return false;
}

static bool is_bootstrap_pending(struct sync_daemon *daemon, const struct sync_site *site)
{
	struct space_reader reader = engine_reader(site->engine, daemon->reader);
	bool is_pending = false;

	return engine_records(&reader, RECORD_HELD, BYTES_LITERAL(K3S_BOOTSTRAP_PREFIX),
			      note_bootstrap, &is_pending) ||
	       is_pending;
}

void replacement_tick(struct sync_daemon *daemon)
{
	const struct daemon_site *site = daemon_only_site(daemon);
	char problem[ENROL_PROBLEM_BYTES];

	if (!site || !site->site->counters.even_ms || !markers_is_replacing(daemon->data_dir) ||
	    is_bootstrap_pending(daemon, site->site))
		return;
	if (markers_end_replacing(daemon->data_dir, problem))
		log_warn("sync: cannot record that the site's data is restored; will retry",
			 LOG_STRING("error", problem));
	else
		log_info("sync: this replacement machine has received the site's data");
}
