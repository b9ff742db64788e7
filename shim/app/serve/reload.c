/* SPDX-License-Identifier: Apache-2.0 */
/* reload.c - what a server takes over of its configuration while it runs.  Certificates need none
 * of this: they are read whenever their files change. */
#include "shim/app/pair/paired.h"
#include "shim/app/serve/internal.h"
#include "shim/app/serve/pods.h"
#include "shim/base/log.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void log_mistakes(const struct findings *findings)
{
	char line[4096];

	for (size_t i = 0; i < findings->count; i++) {
		if (findings->list[i].level != FINDING_WRONG)
			continue;
		finding_line(&findings->list[i], line, sizeof(line));
		log_error("cannot reload the configuration: it is invalid; keeping the previous "
			  "configuration",
			  LOG_STRING("error", line));
	}
}

/* Returns whether the option has changed. */
static bool take_text(char **option, const char *fresh)
{
	char *copy = strcmp(*option, fresh) != 0 ? strdup(fresh) : NULL;

	if (!copy)
		return false;
	free(*option);
	*option = copy;
	return true;
}

static void take_pod_access(struct program *program, const struct config *fresh)
{
	struct config *config = &program->config;
	bool has_changed;

	if (pods_configure(program, fresh))
		return;
	config->sync_api_credential = fresh->sync_api_credential;
	has_changed = take_text(&config->pod_access, fresh->pod_access);
	has_changed |= take_text(&config->pod_access_namespaces, fresh->pod_access_namespaces);
	has_changed |= take_text(&config->pod_access_server, fresh->pod_access_server);
	has_changed |= take_text(&config->pod_access_token_dir, fresh->pod_access_token_dir);
	if (has_changed)
		log_info("changed pod access", LOG_STRING("pod-access", fresh->pod_access),
			 LOG_STRING("namespaces", fresh->pod_access_namespaces));
}

static void take_log_level(struct program *program, const struct config *fresh)
{
	enum log_level level = LOG_INFO;

	if (!log_level_parse(fresh->log_level, &level) ||
	    !take_text(&program->config.log_level, fresh->log_level))
		return;
	log_set_level(level);
	log_info("changed the log level", LOG_STRING("log-level", fresh->log_level));
}

/* Of the rest people should know that it was heard, and not done. */
static void name_the_rest(const struct config *now, const struct config *fresh)
{
	char names[2048] = "", before[4096], after[4096];
	size_t used = 0;

	for (int i = 0; i < CONFIG_OPTION_COUNT; i++) {
		config_text(now, (enum config_option)i, before, sizeof(before));
		config_text(fresh, (enum config_option)i, after, sizeof(after));
		if (strcmp(before, after) != 0 && used < sizeof(names))
			used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s",
						 used ? "," : "",
						 config_flag((enum config_option)i));
	}
	if (used)
		log_warn("changed options take effect only after a restart",
			 LOG_STRING("options", names));
}

void program_reload(struct program *program)
{
	struct findings findings = {0};
	struct config fresh;

	if (!config_init(&fresh))
		return;
	if (config_load(&fresh, program->arg_count, program->args, environ, &findings)) {
		take_log_level(program, &fresh);
		config_say_warnings(&fresh, &findings);
		take_pod_access(program, &fresh);
		name_the_rest(&program->config, &fresh);
		if (program->sync)
			sync_daemon_reload(program->sync);
		paired_reload(program);
		log_info("reloaded");
	} else {
		log_mistakes(&findings);
	}
	config_fini(&fresh);
	findings_fini(&findings);
}
