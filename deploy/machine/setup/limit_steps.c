/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/limit_steps.h"

#include "deploy/machine/doctor/limit_check.h"
#include "deploy/machine/setup/programs.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/markers.h"
#include "sync/fleet/layout.h"

#include <glob.h>

#define RULE_FILE "/etc/kedge/hub-limit.yaml"
#define DROP_IN SERVICE_CONFIG_FILE ".d/50-hub-limit.yaml"
#define MANIFEST "%s/kedge-namespace-%.*s.yaml"

/* --- the gate --------------------------------------------------------------------------------- */

/* The names are quoted, because YAML gives words such as `null` a meaning. */
static void format_gate(const char *list, char ret_line[2 * HUB_LIMIT_BYTES])
{
	char *end = stpcpy(ret_line, "hub-manages: ['");

	for (; *list; list++)
		end = stpcpy(end, *list == ',' ? "', '" : (char[]){*list, 0});
	stpcpy(end, "']");
}

static bool check_own_rules(const struct config *config, const char *list, const char *gate)
{
	char found[HUB_LIMIT_BYTES];

	if (!limit_read(config, found) && list[0])
		return setup_fail(
			"cannot load the rule file. To see why, run `kedge rules check %s`",
			config->sync_rules);
	if (!strcmp(found, list))
		return true;
	if (!list[0])
		return setup_fail("kedge does not edit your rule file %s. Remove hub-manages from "
				  "it, and repeat the command",
				  config->sync_rules);
	return setup_fail("kedge does not edit your rule file %s. Set `%s` under `gates:` in it, "
			  "and repeat the command",
			  config->sync_rules, gate);
}

/* The order of the files ensures that the drop-in never names a missing rule file. */
static bool describe_gate(const char *list, struct managed_files *files)
{
	char gate[2 * HUB_LIMIT_BYTES];
	struct findings findings = {0};
	struct config own = {0};
	bool ok = (config_init(&own) && config_load_planned(&own, SERVICE_CONFIG_FILE, DROP_IN,
							    BYTES_LITERAL(""), &findings)) ||
		  setup_fail("cannot load the resulting configuration. Run `kedge config check`");

	format_gate(list, gate);
	if (ok && list[0] && own.origins[CONFIG_sync_rules].from != CONFIG_FROM_DEFAULT &&
	    !own.sync_rules[0])
		ok = setup_fail("the configuration has an empty sync-rules. Remove that line");
	if (ok && !strcmp(own.sync_rules, RULE_FILE))
		ok = setup_fail("only " DROP_IN " may name " RULE_FILE
				". Remove the other sync-rules from the configuration");
	if (ok && list[0] && !own.sync_rules[0]) {
		managed_file_print(managed_files_add(files, RULE_FILE, "kedge"), "gates:\n  %s\n",
				   gate);
		managed_file_print(managed_files_add(files, DROP_IN, "kedge"),
				   "sync-rules: " RULE_FILE "\n");
	} else if (ok) {
		managed_files_add(files, DROP_IN, "kedge");
		managed_files_add(files, RULE_FILE, NULL);
		ok = check_own_rules(&own, list, gate);
	}
	findings_fini(&findings);
	config_fini(&own);
	return ok;
}

/* --- the namespaces --------------------------------------------------------------------------- */

/* k3s deletes an object that disappears from a manifest, but not the objects of a manifest that
 * disappears.  Each namespace therefore has its own file.  The label for pruning covers a manifest
 * that is disabled.  `helm --create-namespace` sets the label `name`, which the hub cannot add. */
static void describe_namespace(const struct machine_plan *plan, struct bytes name,
			       struct managed_files *files)
{
	const char *text = (const char *)name.data;
	const int size = (int)name.size;
	char path[PATH_MAX];

	snprintf(path, sizeof(path), MANIFEST, plan->control_plane.manifest_dir, size, text);
	managed_file_print(managed_files_add(files, path, NULL),
			   "apiVersion: v1\n"
			   "kind: Namespace\n"
			   "metadata:\n"
			   "  name: '%.*s'\n"
			   "  labels:\n"
			   "    name: '%.*s'\n"
			   "    " POD_SECURITY_LABEL ": baseline\n"
			   "    objectset.rio.cattle.io/prune: 'false'\n",
			   size, text, size, text);
}

static void describe_namespaces(struct setup *setup, const struct machine_plan *plan,
				struct managed_files *files)
{
	struct bytes list = bytes_of_string(plan->options.hub_manages);
	char pattern[PATH_MAX];
	glob_t old = {0};
	size_t needed;

	if (list.size)
		describe_namespace(plan, BYTES_LITERAL(RECEIPT_NAMESPACE), files);
	while (list.size)
		describe_namespace(plan, slice_cut(&list, ','), files);
	needed = files->count;
	snprintf(pattern, sizeof(pattern), MANIFEST, plan->control_plane.manifest_dir, 1, "*");
	(void)glob(pattern, 0, NULL, &old);
	for (size_t i = 0; i < old.gl_pathc && files->count < MANAGED_FILES_MAX; i++)
		if (!managed_files_text(files, old.gl_pathv[i]).size)
			managed_files_add(files, old.gl_pathv[i], NULL);
	globfree(&old);
	if (files->count > needed)
		setup_say(setup, SETUP_CHOICES,
			  "The namespaces that are no longer listed keep their objects and their "
			  "label " POD_SECURITY_LABEL ".");
}

/* --- the plan --------------------------------------------------------------------------------- */

static bool needs_twin(const struct setup *setup, const struct machine_plan *plan)
{
	return plan->options.hub_manages[0] && plan->replaces_site &&
	       (!setup->site[0] || markers_is_replacing(setup->config.data_dir));
}

static void describe_pod_access(struct setup *setup, const struct site_options *options)
{
	const bool is_chosen = json_object_get(options->json, "pod-access");
	const char *level = is_chosen ? options->pod_access : setup->config.pod_access;
	struct bytes open = bytes_of_string(is_chosen ? options->pod_access_namespaces
						      : setup->config.pod_access_namespaces);
	bool is_inside = true;

	while (open.size)
		is_inside &= rules_lists_namespace(bytes_of_string(options->hub_manages),
						   slice_cut(&open, ','));
	if (options->hub_manages[0] && level && !strcmp(level, "all") && !is_inside)
		setup_say(setup, SETUP_CHOICES,
			  "Pod access defeats this limit, because the hub can run commands in the "
			  "Pods of other namespaces, which may be privileged. Shorten "
			  "--pod-access-namespaces.");
}

bool limit_steps_describe(struct setup *setup, const struct machine_plan *plan,
			  struct managed_files *files)
{
	const char *list = plan->options.hub_manages;

	if (needs_twin(setup, plan) && !invocation_has(setup->call, "--trust-twin"))
		return setup_fail(
			"a machine that replaces a site takes all objects from the twin, including "
			"those that --hub-manages would hold. Whoever controls the hub now can "
			"thus become root on it. To accept that, add --trust-twin");
	if (list[0])
		setup_say(setup, SETUP_CHOICES,
			  "The hub manages only applications in the namespaces \"%s\". They get "
			  "the Pod Security level baseline, which refuses privileged Pods, "
			  "including your own. Other changes, such as roles and definitions, need "
			  "approval at the site. The hub still reads all that replicates.",
			  list);
	else
		setup_say(setup, SETUP_CHOICES,
			  "A hub manages everything at this site, so whoever controls it is root "
			  "on these machines. To limit it to applications, add `--hub-manages "
			  "NAMESPACES`.");
	describe_pod_access(setup, &plan->options);
	if (!describe_gate(list, files))
		return false;
	describe_namespaces(setup, plan, files);
	return managed_files_check(files);
}

/* The keys of k3s come last, because k3s cannot start without them. */
bool limit_steps_restore(struct setup *setup, const struct machine_plan *plan)
{
	struct kedge_step approve = {.words = {"pending", "approve", "--all"}};
	const struct kedge_step list = {.words = {"pending", "list"}};
	json_t *output, *pending;
	bool ok;

	if (!needs_twin(setup, plan))
		return true;
	setup_say(setup, SETUP_CHANGES, "Approve all objects that the twin has now.");
	if (setup->is_dry_run)
		return true;
	output = kedge_step_run(setup, &approve) ? kedge_step_output(setup, &list) : NULL;
	pending = json_object_get(output, "pending");
	ok = output != NULL;
	for (size_t i = 0; ok && i < json_array_size(pending); i++) {
		approve.words[2] = object_json_text(json_array_get(pending, i), "key");
		if (!strncmp(approve.words[2], K3S_BOOTSTRAP_PREFIX, strlen(K3S_BOOTSTRAP_PREFIX)))
			ok = kedge_step_run(setup, &approve);
	}
	json_decref(output);
	return ok;
}
