/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/sync_stop.h"

#include "shim/app/runtime/program.h"
#include "shim/app/runtime/stop_signals.h"
#include "shim/base/log.h"
#include "shim/base/problem_table.h"
#include "shim/base/small_file.h"
#include "shim/store/files/data_files.h"
#include "sync/core/engine/engine.h"
#include "sync/core/limits.h"
#include "sync/core/rules/warnings.h"
#include "sync/enrol/identity_damage.h"
#include "sync/enrol/join.h"
#include "sync/host/pair_role.h"
#include "sync/host/rule_record.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#define RULES_REMEDY \
	"Review the rules in that file, and write `profile: twin`. kedge then restarts and " \
	"resumes sync by itself."

/* --- the rule file ---------------------------------------------------------------------------- */

/* Only sync itself may read a pipe, and it reports a file that cannot be loaded. */
static bool read_rules(const char *path, struct buffer *text)
{
	struct stat status;

	return !stat(path, &status) && S_ISREG(status.st_mode) &&
	       !small_file_take(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), text);
}

/* Returns false if the file cannot be loaded. */
static bool examine_rules(const char *path, bool *ret_is_shared)
{
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules = NULL;
	bool ok = read_rules(path, &text) && !rules_parse(buffer_bytes(&text), &rules, problem);

	if (ok)
		*ret_is_shared = rules_are_for_shared(rules);
	rules_free(rules);
	buffer_fini(&text);
	return ok;
}

static bool has_lost_rules(const struct config *config, char problem[PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	bool has = read_rules(config->sync_rules, &text) &&
		   (config->sync_listen[0] || data_roles_of(config->data_dir).is_site) &&
		   rule_record_recall(config->data_dir, &text) == RULES_LOST;

	buffer_fini(&text);
	if (has)
		snprintf(problem, PROBLEM_BYTES, "cannot load %.300s: " RULES_LOST_TEXT,
			 config->sync_rules);
	return has;
}

/* --- the removed profile shared --------------------------------------------------------------- */

static struct sync_stop find_shared(const struct config *config, char problem[PROBLEM_BYTES])
{
	struct enrol_identity identity;
	char why[ENROL_PROBLEM_BYTES];
	struct enrol_self *self = NULL;
	bool is_shared = false;

	if (enrol_self_open(config->data_dir, &self, why) || !self)
		return (struct sync_stop){0};
	enrol_self_identity(self, &identity);
	enrol_self_close(self);
	if (identity.is_shared) {
		snprintf(problem, PROBLEM_BYTES,
			 "this site has the profile shared, which was removed");
		return (struct sync_stop){"site.pem", SHARED_SITE_REMEDY};
	}
	if (!examine_rules(config->sync_rules, &is_shared) || !is_shared)
		return (struct sync_stop){0};
	snprintf(problem, PROBLEM_BYTES,
		 "the rule file %.300s has the profile shared, which was removed",
		 config->sync_rules);
	return (struct sync_stop){SYNC_STOP_RULES, RULES_REMEDY};
}

/* --- the stop --------------------------------------------------------------------------------- */

struct sync_stop sync_stop_cause(const struct config *config, char problem[PROBLEM_BYTES])
{
	const char *damaged;

	if (config->sync_etcd[0])
		return (struct sync_stop){0};
	damaged = identity_damage_find(config->data_dir, problem);
	if (!damaged && has_lost_rules(config, problem))
		damaged = SYNC_STOP_RULES;
	return damaged ? (struct sync_stop){.file = damaged} : find_shared(config, problem);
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
	log_error(program->shared_remedy ? "sync is stopped because a profile was removed"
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
	name = sync_stop_cause(&program->config, problem).file;
	if (name && !strcmp(name, program->damaged_sync_file))
		return;
	/* The server would not start again with a rule file that is missing or half written. */
	if (!strcmp(program->damaged_sync_file, SYNC_STOP_RULES) &&
	    !examine_rules(program->config.sync_rules, &(bool){false}))
		return;
	atomic_store(&program->hands_over, true);
	if (atomic_exchange(&program->restarts, true))
		return;
	log_info("restarting kedge to resume sync");
	stop_signals_end_run();
}
