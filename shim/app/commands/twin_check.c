/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/twin_check.h"

#include "shim/app/commands/server_status.h"
#include "shim/base/plain.h"
#include "sync/core/object/object_json.h"

#include <stdio.h>

#define PARTIAL \
	"the twin has only a part of the site's last changes, so an object may lack its owner, " \
	"and Kubernetes would delete it on the new machine. "

static const json_t *find_row(const json_t *status, const char *name)
{
	const json_t *rows = json_object_get(status, "sites");

	for (size_t i = 0; i < json_array_size(rows); i++)
		if (object_json_is(json_array_get(rows, i), "site", name))
			return json_array_get(rows, i);
	return NULL;
}

static const char *warning_for(const json_t *status, const json_t *row)
{
	if (json_object_get(row, "partial-twin"))
		return PARTIAL "Check the twin before you start Kubernetes there.";
	if (json_object_get(row, "never-synced"))
		return "the site has never completed a sync, so the new machine receives none of "
		       "its objects. Restore a backup of the site if you have one.";
	if (!status || (row && !object_json_is(row, "engine", "ready")))
		return "no hub reports on this twin now, so it may be incomplete. Check `kedge "
		       "status` before the new machine joins.";
	if (object_json_integer(row, "site-holds.count") ||
	    object_json_integer(row, "held-at-site"))
		return "the site holds changes, which `kedge pending list` shows. The new machine "
		       "starts from the twin, where these changes and deletions have already "
		       "happened. Before the machine joins, set the volumes that you need to "
		       "Retain in the twin.";
	return NULL;
}

const char *twin_check_for_replacement(const struct invocation *call)
{
	json_t *status = server_status_read(&call->location);
	const json_t *row = find_row(status, call->argument);
	const char *warning = warning_for(status, row);
	bool is_partial = json_object_get(row, "partial-twin");

	json_decref(status);
	if (is_partial && !invocation_has(call, "--accept-partial-twin"))
		return PARTIAL
			"Let the old machine finish its sync. If it is lost, check the twin, "
			"and add --accept-partial-twin";
	if (warning)
		plain_line(stderr, "kedge: warning: %s", warning);
	return NULL;
}
