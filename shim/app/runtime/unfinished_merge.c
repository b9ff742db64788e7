/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/unfinished_merge.h"

#include "shim/base/log.h"
#include "shim/store/client_wait.h"

#define RESTORE "`kedge snapshot restore SNAPSHOT --replace"
#define OR_RESTORE " Otherwise, stop the server, and run " RESTORE "`."

static const char recovery_remedy[] =
	"Connect the site to its hub, resume sync if it is paused, and approve the "
	"changes in `kedge pending list`. "
	"That keeps all intact data. If the site cannot wait, stop the server. "
	"`kedge repair --accept-loss` keeps the intact changes that the hub lacks, but "
	"may serve an empty cluster, and Kubernetes stops the Pods that are "
	"missing. After that command, clients wait for about 20 more seconds. "
	"A snapshot is consistent, but drops all later changes that the hub "
	"lacks. Restore it with " RESTORE "`, and keep the old "
	"database, which has the only copy of those changes.";

const char *unfinished_merge_remedy(const struct program *program)
{
	if (client_wait_has(program->store, CLIENT_WAIT_RECOVERY) && program->pair)
		return "Connect the site to its hub, and approve the changes in `kedge pending"
		       " list`. Without the hub, stop both members, and run " RESTORE
		       " --peer-is-stopped` on one. Start that member, and then the other.";
	if (client_wait_has(program->store, CLIENT_WAIT_RECOVERY))
		return recovery_remedy;
	if (client_wait_has(program->store, CLIENT_WAIT_RESYNC) && !program->sync)
		return "Start the server with its previous sync configuration and identity; the hub"
		       " does not have to be reachable." OR_RESTORE;
	if (client_wait_has(program->store, CLIENT_WAIT_SPLIT_BRAIN) && !program->pair)
		return "Run `kedge pair create --address HOST:PORT` and restart the server; no"
		       " second member has to join." OR_RESTORE;
	return NULL;
}

void unfinished_merge_log(const struct program *program)
{
	const char *remedy = unfinished_merge_remedy(program);

	if (remedy && client_wait_has(program->store, CLIENT_WAIT_RECOVERY))
		log_warn("clients wait until the site has recovered lost data from its hub",
			 LOG_STRING("remedy", remedy));
	else if (remedy)
		log_error("cannot finish the merge for which clients wait: sync or the pair is no"
			  " longer configured",
			  LOG_STRING("remedy", remedy));
}
