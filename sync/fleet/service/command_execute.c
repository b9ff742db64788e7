/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/command_execute.h"

#include "shim/base/plain.h"
#include "sync/fleet/commands.h"
#include "sync/fleet/recover.h"
#include "sync/fleet/service/etcd_store.h"
#include "sync/fleet/service/stored_rules.h"
#include "sync/fleet/service/time_zones.h"
#include "sync/hub/etcd/command_audit.h"

#define WORDS_BYTES_MAX 1024 /* in an audit entry; valid names are much shorter */

struct fleet_session {
	const struct invocation *call;
	const char *name; /* NULL: all Placements */
	const char *site; /* NULL: the command is about no particular site */
	struct etcd_store store;
	struct fleet_controller *controller;
	char message[FLEET_MESSAGE_BYTES];
};

static bool is_command(const struct invocation *call, const char *command)
{
	return !strcmp(call->command, command);
}

static json_t *report_status(struct fleet_session *session)
{
	json_t *list, *one;

	if (invocation_has(session->call, "--replaced"))
		return fleet_report_replaced(session->controller, session->name, session->message);
	if (session->site)
		return fleet_report_site(session->controller, session->name, session->message);
	list = fleet_report_placements(session->controller, session->name, session->message);
	if (!list || !session->name)
		return list ? json_pack("{so}", "placements", list) : NULL;
	one = json_incref(json_array_get(list, 0));
	json_decref(list);
	return one;
}

static json_t *recover(struct fleet_session *session)
{
	unsigned flags = (invocation_has(session->call, "--yes") ? RECOVER_DECIDES : 0U) |
			 (invocation_has(session->call, "--skip-hooks") ? RECOVER_SKIPS_HOOKS : 0U);

	return fleet_recover(session->controller, session->name, flags, session->message);
}

static bool approve(struct fleet_session *session)
{
	const struct invocation *call = session->call;
	enum fleet_approval approval = invocation_has(call, "--now")	     ? APPROVE_NOW
				       : invocation_has(call, "--skip-away") ? APPROVE_SKIP_AWAY
									     : APPROVE_NEXT;

	return fleet_approve(session->controller, session->name,
			     invocation_text(call, "--revision"), approval, session->message);
}

static bool reset(struct fleet_session *session)
{
	bool skips_hooks = invocation_has(session->call, "--skip-hooks");

	if (!fleet_request(session->controller, session->name,
			   skips_hooks ? REQUEST_SKIP_HOOKS : REQUEST_RESET, session->message))
		return false;
	message_set(session->message, "The objects of %s are reset when %s answers", session->name,
		    session->site);
	return true;
}

static bool remove_objects(struct fleet_session *session)
{
	if (!fleet_request(session->controller, session->name, REQUEST_REMOVE, session->message))
		return false;
	message_set(session->message,
		    "The objects of %s are deleted when %s answers. Namespaces, "
		    "CustomResourceDefinitions, claims, volumes and the ConfigMap site stay",
		    session->name, session->site);
	return true;
}

static json_t *run(struct fleet_session *session)
{
	const struct invocation *call = session->call;
	bool is_done;

	if (is_command(call, "fleet status"))
		return report_status(session);
	if (is_command(call, "fleet approve"))
		is_done = approve(session);
	else if (is_command(call, "fleet reset"))
		is_done = reset(session);
	else if (is_command(call, "fleet remove"))
		is_done = remove_objects(session);
	else if (invocation_has(call, "--hold"))
		is_done = fleet_hold(session->controller, session->name, session->message);
	else
		return recover(session);
	if (!is_done)
		return NULL;
	return json_pack("{ss* ss* ss}", "name", session->name, "site", session->site, "message",
			 session->message);
}

/* --- the audit entry -------------------------------------------------------------------------- */

static bool is_audited(const struct invocation *call, const char *user)
{
	if (is_command(call, "fleet status"))
		return user && invocation_has(call, "--replaced");
	return !is_command(call, "fleet recover") || invocation_has(call, "--yes") ||
	       invocation_has(call, "--hold");
}

static void add_word(struct buffer *words, const char *word)
{
	if (word && (!words->size || buffer_append(words, BYTES_LITERAL(" "))))
		plain_append(words, PLAIN_WORD, bytes_of_string(word));
}

static void audit(const struct fleet_session *session, const char *user,
		  const struct command_result *result)
{
	/* The other flags may contain credentials. */
	static const char *const flags[] = {"--site",	    "--revision", "--now",  "--skip-away",
					    "--skip-hooks", "--yes",	  "--hold", "--replaced"};
	struct audit_entry entry = {.verb = session->call->command,
				    .user = user,
				    .result = result->report ? NULL : result->problem,
				    .detail = object_json_text(result->report, "message")};
	struct buffer words = BUFFER_INIT(WORDS_BYTES_MAX);
	char problem[STORE_PROBLEM_BYTES];

	add_word(&words, session->name);
	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
		if (invocation_has(session->call, flags[i])) {
			add_word(&words, flags[i]);
			add_word(&words, invocation_text(session->call, flags[i]));
		}
	entry.object = buffer_bytes(&words);
	if (user)
		audit_put(&entry);
	else if (!command_audit_leave(session->store.client, &entry, problem))
		plain_line(stderr,
			   "kedge: warning: cannot record the command in the audit trail: %s",
			   problem);
	buffer_fini(&words);
}

/* --- the session ------------------------------------------------------------------------------ */

struct command_result command_execute(struct etcd_client *etcd, const struct invocation *call,
				      const char *user)
{
	struct fleet_session session = {
		.call = call, .name = call->argument, .site = invocation_text(call, "--site")};
	struct fleet_config config = {.store = &session.store.store,
				      .zones = time_zones_of_system(),
				      .only_site = session.site ? session.site : ""};
	struct command_result result = {.has_store_failed = true};
	struct rules *rules;

	if (stored_version_fetch(etcd, &config.kubernetes_minor, result.problem) ||
	    stored_rules_fetch(etcd, &rules, result.problem))
		return result;
	config.rules = rules;
	if (is_command(call, "fleet recover") && !invocation_has(call, "--hold"))
		config.only_site = NULL;
	etcd_store_init(&session.store, etcd);
	session.controller = fleet_controller_new(&config);
	result.report = session.controller ? run(&session) : NULL;
	result.has_store_failed = session.store.problem[0];
	if (result.report)
		TEXT_SET(result.problem, invocation_has(call, "--replaced") ? session.message : "");
	else if (result.has_store_failed)
		TEXT_SET(result.problem, session.store.problem);
	else
		TEXT_SET(result.problem, session.message[0] ? session.message : "out of memory");
	if (is_audited(call, user))
		audit(&session, user, &result);
	fleet_controller_free(session.controller);
	rules_free(rules);
	return result;
}
