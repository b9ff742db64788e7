/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.c - checks what a site entrusts to its hub: credentials, k3s keys and control. */
#include "deploy/machine/doctor/doctor.h"

#include "shim/base/small_file.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/gates.h"
#include "sync/enrol/join.h"
#include "sync/enrol/markers.h"

#include <fcntl.h>

#define IN_RULE_FILE "under `gates:` in this site's rule file (sync-rules), and restart kedge"

/* Returns NULL if the file cannot be loaded, which the check of the configuration reports. */
struct rules *doctor_configured_rules(const struct config *config)
{
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules = NULL;
	bool has_failed =
		config->sync_rules[0] &&
		(small_file_take(open(config->sync_rules, O_RDONLY | O_CLOEXEC | O_NONBLOCK),
				 &text) ||
		 rules_parse(buffer_bytes(&text), &rules, problem));

	buffer_fini(&text);
	return has_failed || rules || !rules_builtin(&rules) ? rules : NULL;
}

/* A setting in the rule file is the operator's decision, and gets no warning. */
static void check_settings(struct doctor *doctor, struct rules *rules)
{
	bool would_keep, would_back_up;

	rules_set_role(rules, RULES_ROLE_SITE);
	would_keep = rules_keep_credentials(rules);
	would_back_up = rules_replicate_bootstrap(rules);
	rules_set_role(rules, markers_site_role(doctor->config->data_dir));
	if (would_keep && !rules_keep_credentials(rules) && rules_replicate_secrets(rules))
		findings_say(doctor->findings, FINDING_WARNING, "credentials",
			     "Set `credentials: keep` " IN_RULE_FILE,
			     "this site sends credentials that only it needs to the hub, such as "
			     "service account tokens and bootstrap tokens");
	if (would_back_up && !rules_replicate_bootstrap(rules))
		findings_say(doctor->findings, FINDING_WARNING, "k3s-bootstrap",
			     "Set `k3s-bootstrap: backup` " IN_RULE_FILE,
			     "if this site runs k3s, the hub has no backup of its keys, so `kedge "
			     "site replace NAME` cannot restore the cluster");
}

/* A server that syncs may have loaded other rules than the file now contains. */
static void describe_limit(struct doctor *doctor, struct bytes configured, const json_t *status)
{
	const struct bytes list = object_json_is(status, "role", "site")
					  ? bytes_of_string(object_json_text(status, "hub-manages"))
					  : configured;

	if (configured.size && !bytes_equal(configured, list))
		findings_say(doctor->findings, FINDING_WARNING, "hub-manages", "Restart kedge",
			     "the rule file limits the hub to the namespaces %.*s, but the running "
			     "server does not apply that list",
			     (int)configured.size, (const char *)configured.data);
	else if (list.size)
		findings_say(doctor->findings, FINDING_OK, "hub-manages", NULL,
			     "the hub manages only applications in the namespaces %.*s",
			     (int)list.size, (const char *)list.data);
	else
		findings_say(doctor->findings, FINDING_NOTE, "hub-manages",
			     "To limit the hub, run `kedge setup k3s --hub-manages "
			     "NAMESPACES`, or the same for kubeadm",
			     "the hub is not limited to applications, so whoever controls it can "
			     "become root on this site's nodes");
}

struct rules *doctor_twin_rules(const struct config *config)
{
	struct enrol_identity identity = {.is_shared = false};
	char problem[ENROL_PROBLEM_BYTES];
	struct enrol_self *self = NULL;

	if (enrol_self_open(config->data_dir, &self, problem))
		return NULL;
	if (self)
		enrol_self_identity(self, &identity);
	enrol_self_close(self);
	return identity.is_shared ? NULL : doctor_configured_rules(config);
}

void doctor_credentials(struct doctor *doctor, const struct enrol_identity *identity,
			const json_t *status)
{
	struct rules *rules = identity->is_shared ? NULL : doctor_configured_rules(doctor->config);

	if (rules) {
		check_settings(doctor, rules);
		describe_limit(doctor, rules_gates_at(rules, 0)->hub_manages, status);
	}
	rules_free(rules);
	if (markers_is_replacing(doctor->config->data_dir))
		findings_say(doctor->findings, FINDING_WARNING, "replacement",
			     "Wait until `kedge status` shows that the site is in sync, and check "
			     "`kedge pending list`",
			     "this machine has not received the data of the site that it replaces, "
			     "so Kubernetes must not start yet");
}
