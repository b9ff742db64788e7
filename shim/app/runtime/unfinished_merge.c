/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/unfinished_merge.h"

#include "shim/base/log.h"
#include "shim/store/client_wait.h"

#define OR_RESTORE " Otherwise, restore a snapshot into a new data directory."

const char *unfinished_merge_remedy(const struct program *program)
{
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

	if (remedy)
		log_error("cannot finish the merge for which clients wait: sync or the pair is no"
			  " longer configured",
			  LOG_STRING("remedy", remedy));
}
