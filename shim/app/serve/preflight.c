/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/preflight.h"

#include "shim/app/config/token_config.h"
#include "shim/app/pair/divergence_merge.h"
#include "shim/app/runtime/sync_stop.h"
#include "shim/app/serve/internal.h"
#include "shim/app/serve/members.h"
#include "shim/app/serve/owner.h"
#include "shim/app/serve/preflight_internal.h"
#include "shim/auth/jwt.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/net/cert_dir.h"
#include "shim/net/tls_check.h"
#include "shim/store/files/saved_db.h"
#include "sync/enrol/hub.h"
#include "sync/host/rule_warnings.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

void preflight_refuse(const struct preflight *preflight, enum config_option option,
		      const char *format, ...)
{
	char text[2 * PROBLEM_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	config_report(preflight->config, option, FINDING_WRONG, text, preflight->findings);
}

/* The problems of other modules name a flag.  The finding gets the line of the first such flag
 * that is set, else that of the fallback. */
static void refuse_named(const struct preflight *preflight, enum config_option fallback,
			 const char *problem)
{
	for (const char *at = problem; (at = strstr(at, "--")); at += 2) {
		size_t length = strspn(at + 2, "abcdefghijklmnopqrstuvwxyz-");

		for (enum config_option option = 0; option < CONFIG_OPTION_COUNT; option++) {
			const char *flag = config_flag(option);

			if (preflight->config->origins[option].from && strlen(flag) == length &&
			    !strncmp(at + 2, flag, length)) {
				preflight_refuse(preflight, option, "%s", problem);
				return;
			}
		}
	}
	preflight_refuse(preflight, fallback, "%s", problem);
}

static bool has_data(const char *directory, const char *name)
{
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return !stat(path, &status) && status.st_size > 0;
}

/* False: the directory cannot be examined, so the checks that read from it are skipped. */
static bool check_data_dir(const struct preflight *preflight)
{
	const struct config *config = preflight->config;
	char why[PROBLEM_BYTES];

	if (!preflight_directory(preflight, CONFIG_data_dir, config->data_dir, true))
		return false;
	if (has_data(config->data_dir, "member/snap/db"))
		preflight_refuse(preflight, CONFIG_data_dir,
				 "%.400s contains etcd data, which kedge cannot use directly; "
				 "choose another directory and copy the data with `kedge import "
				 "FILE --data-dir DIR`",
				 config->data_dir);
	else if (!has_data(config->data_dir, STORE_DB_NAME) && !saved_db_is_due(config->data_dir) &&
		 members_refuse(config, why, sizeof(why)))
		preflight_refuse(preflight, CONFIG_data_dir, "%s", why);
	return true;
}

static bool is_in_cert_dir(const struct config *config, const char *path, const char *name)
{
	char own[PATH_MAX];

	snprintf(own, sizeof(own), "%s/%s", config->cert_dir, name);
	return config->cert_dir[0] && !strcmp(path, own);
}

/* False: the files of cert-dir cannot be examined or used. */
static bool check_cert_dir(const struct preflight *preflight, struct cert_dir_plan *plan)
{
	const struct config *config = preflight->config;
	char problem[PROBLEM_BYTES] = "out of memory";

	if (!preflight_directory(preflight, CONFIG_cert_dir, config->cert_dir, false))
		return false;
	if (serve_prepare_certificates(config, plan, problem)) {
		preflight_refuse(preflight, CONFIG_cert_dir, "%s", problem);
		return false;
	}
	return (!plan->ca && !plan->server && !plan->client) ||
	       preflight_directory(preflight, CONFIG_cert_dir, config->cert_dir, true);
}

static void check_tls(const struct preflight *preflight, bool is_used)
{
	const struct config *config = preflight->config;
	const struct tls_config tls = serve_tls_config(config);
	char problem[SERVER_PROBLEM_BYTES] = "out of memory";
	struct cert_dir_plan plan = {0};
	struct tls_generated generated;

	if (config->cert_dir[0] && !check_cert_dir(preflight, &plan))
		return;
	generated.certificate =
		plan.server && is_in_cert_dir(config, config->cert_file, CERT_DIR_CERT);
	generated.ca = plan.ca && is_in_cert_dir(config, config->trusted_ca_file, CERT_DIR_CA);
	if (is_used && tls_check(&tls, generated, problem))
		refuse_named(preflight, CONFIG_cert_file, problem);
}

static void check_tokens(const struct preflight *preflight)
{
	char problem[PROBLEM_BYTES] = "out of memory";
	struct rpc_config rpc = {0};

	if (tokens_configure(preflight->config, &rpc, problem, sizeof(problem)))
		preflight_refuse(preflight, CONFIG_auth_token, "%s", problem);
	jwt_free(rpc.jwt);
}

static void warn_about_rule(void *context, const char *text)
{
	const struct preflight *preflight = context;

	config_report(preflight->config, CONFIG_sync_rules, FINDING_WARNING, text,
		      preflight->findings);
}

/* Without sync, as before a site joins, the server starts even if its rule file is invalid. */
static void check_rule_file(struct preflight preflight, struct sync_daemon *daemon)
{
	const char *path = preflight.config->sync_rules;
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules = NULL;

	if (!path[0] || preflight.findings->wrong_count)
		return;
	if (daemon)
		rule_warnings_visit(daemon, warn_about_rule, &preflight);
	else if (small_file_take(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), &text))
		warn_about_rule(&preflight, "the rule file cannot be read");
	else if (rules_parse(buffer_bytes(&text), &rules, problem))
		warn_about_rule(&preflight, problem);
	else
		rules_warn(rules, NULL, warn_about_rule, &preflight);
	rules_free(rules);
	buffer_fini(&text);
}

/* sync_daemon_new() only reads: the rule file, and whether the data directory belongs to a site. */
static void check_sync(const struct preflight *preflight)
{
	const struct config *config = preflight->config;
	const struct sync_options options = {
		.data_dir = config->data_dir,
		.listen = config->sync_listen,
		.rules_file = config->sync_rules,
	};
	char problem[PROBLEM_BYTES] = "out of memory";
	struct sync_daemon *daemon = NULL;
	struct divergence_merge *merge = NULL;

	if (sync_stop_cause(config, problem).file) { /* the server starts without sync */
		config_report(config, CONFIG_data_dir, FINDING_WARNING, problem,
			      preflight->findings);
		return;
	}
	if (sync_daemon_new(&options, &daemon, problem))
		refuse_named(preflight, CONFIG_data_dir, problem);
	else if (pair_is_configured(config->data_dir) &&
		 divergence_merge_new(config, &merge, problem))
		refuse_named(preflight, CONFIG_sync_rules, problem);
	check_rule_file(*preflight, daemon);
	divergence_merge_free(merge);
	sync_daemon_free(daemon);
	if (config->sync_ca[0] && enrol_hub_check_ca(config->data_dir, config->sync_ca, problem))
		preflight_refuse(preflight, CONFIG_sync_ca, "%s", problem);
}

void preflight_check(const struct config *config, struct findings *findings)
{
	const struct preflight preflight = {config, findings};
	char problem[PROBLEM_BYTES] = "out of memory";

	log_configure(LOG_ERROR, true);
	if (config->run_as_owner)
		owner_become(config->data_dir);
	if (check_data_dir(&preflight))
		check_sync(&preflight);
	else
		check_rule_file(preflight, NULL);
	if (config->sync_etcd[0] && hosting_check(config, problem))
		preflight_refuse(&preflight, CONFIG_sync_etcd, "%s", problem);
	if (config->audit_log_path[0] && strcmp(config->audit_log_path, "-") != 0)
		preflight_log_file(&preflight, CONFIG_audit_log_path, config->audit_log_path);
	check_tokens(&preflight);
	check_tls(&preflight, preflight_listeners(&preflight));
}
