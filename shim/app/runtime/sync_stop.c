/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/sync_stop.h"

#include "shim/app/runtime/program.h"
#include "shim/app/runtime/stop_signals.h"
#include "shim/base/log.h"
#include "sync/core/engine/engine.h"
#include "sync/core/limits.h"
#include "sync/enrol/identity_damage.h"
#include "sync/enrol/join.h"
#include "sync/host/pair_role.h"

#include <stdio.h>

bool sync_stop_is_shared_site(const struct config *config)
{
	struct enrol_identity identity = {.is_shared = false};
	char problem[ENROL_PROBLEM_BYTES];
	struct enrol_self *self = NULL;

	if (!enrol_self_open(config->data_dir, &self, problem) && self)
		enrol_self_identity(self, &identity);
	enrol_self_close(self);
	return identity.is_shared;
}

const char *sync_stop_cause(const struct config *config, char problem[PROBLEM_BYTES])
{
	const char *damaged;

	if (config->sync_etcd[0])
		return NULL;
	damaged = identity_damage_find(config->data_dir, problem);
	if (damaged || !sync_stop_is_shared_site(config))
		return damaged;
	snprintf(problem, PROBLEM_BYTES, "this site has the profile shared, which was removed");
	return "site.pem";
}

/* Keeps the log as an engine does for an absent peer, and within the same limits.  If the database
 * is damaged too, only these rows prove the deletions that no peer has received. */
static void hold_log(const struct program *program)
{
	int64_t swept = store_swept(program->store);
	bool holds = store_settled(program->store) - swept <= LOG_HOLD_REVISIONS_MAX &&
		     engine_may_hold_log(program->store);

	store_hold_prefer(program->unsent_rows, holds ? swept : INT64_MAX);
}

/* A member without sync would keep its watermarks in an unfenced promotion, and later send its
 * writes with dots that the other member has used too. */
enum err sync_stop_begin(struct program *program)
{
	enum err e = store_hold_open(program->store, &program->unsent_rows);

	if (e)
		return e;
	hold_log(program);
	log_error(program->is_shared_site ? "sync is stopped until this site joins again"
					  : "sync is stopped because a file is damaged",
		  LOG_STRING("error", program->sync_damage));
	return program->pair ? pair_duty_forget_watermarks(program->config.data_dir) : ERR_OK;
}

/* If another file is damaged now, the restart brings the report up to date. */
void sync_stop_check(void *context)
{
	struct program *program = context;
	char problem[PROBLEM_BYTES] = "";
	const char *name;

	if (!program->damaged_sync_file)
		return;
	hold_log(program);
	name = sync_stop_cause(&program->config, problem);
	if (name && !strcmp(name, program->damaged_sync_file))
		return;
	atomic_store(&program->hands_over, true);
	if (atomic_exchange(&program->restarts, true))
		return;
	log_info("restarting kedge to resume sync");
	stop_signals_end_run();
}
