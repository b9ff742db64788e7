/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/fleet_roles.h"

#include "shim/app/cli/verb.h"
#include "shim/app/config/embedded_files.h"
#include "shim/base/crc32c.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/edit/stored.h"
#include "sync/fleet/objects/role_rules.h"
#include "sync/twin/apiserver/apiserver_request.h"
#include "sync/twin/client/stored_object.h"

#define RBAC_VERSION "rbac.authorization.k8s.io/v1"
#define CLUSTER_ROLES "/apis/" RBAC_VERSION "/clusterroles"
#define ROLE_KEYS FLEET_OBJECTS "clusterroles/"
#define DOCUMENT_START "\n---\n# "
#define NAMES_PLACEHOLDER "@PLACEMENTS@"
#define NAMES_BYTES_MAX 90000 /* CEL accepts 100,000; further Placements count as absent */

struct roles_round {
	const struct apiserver *server;
	struct workspace work;
	bool is_on, is_off; /* neither: the fleet is older than the roles */
	uint32_t checksum;
	struct buffer names; /* of the Placements, with a space before each */
	json_t *response;    /* to the last request */
	char problem[STORE_PROBLEM_BYTES];
};

/* --- the setting ------------------------------------------------------------------------------ */

static enum err make_setting(void *context, const struct kube_birth *birth, struct bytes old,
			     struct buffer *value)
{
	const char *given = context;

	(void)birth;
	if (!given && old.size)
		return ERR_OK;
	return buffer_append(value, bytes_of_string(given ? given : "on")) ? ERR_OK : ERR_NOMEM;
}

/* A fleet is new until an API server has created its ClusterRoles; Site objects can be older.  The
 * key is stored before that, so neither a crash nor a second server makes a new fleet look old. */
int fleet_roles_decide(const struct apiserver *server)
{
	const char *given = invocation_text(server->call, "--roles");
	char problem[STORE_PROBLEM_BYTES];
	int64_t revision, count = 0;

	if (given && strcmp(given, "on") != 0 && strcmp(given, "off") != 0)
		return verb_usage_error(server->call, "--roles must be on or off.");
	if (!given && keys_count(server->hub.etcd, ROLE_KEYS, &revision, &count, problem))
		return verb_cannot(problem, "read the fleet");
	if (!count && stored_object_update(server->hub.etcd, FLEET_ROLES, make_setting,
					   (void *)given, problem))
		return verb_cannot(problem, "store the setting of --roles");
	return EXIT_OK;
}

/* --- the objects ------------------------------------------------------------------------------ */

static enum err note_key(void *context, const struct kv *kv, char *problem)
{
	struct roles_round *round = context;
	struct bytes name = kv->key;

	(void)problem;
	round->checksum = crc32c(round->checksum, kv->key);
	if (slice_skip(&name, FLEET_OBJECTS PLACEMENT_KEYS))
		(void)buffer_append(&round->names,
				    WORKSPACE_JOIN(&round->work, BYTES_LITERAL(" "), name));
	else
		round->checksum = crc32c(round->checksum,
					 bytes_of(&kv->mod_revision, sizeof(kv->mod_revision)));
	return ERR_OK;
}

static bool read_inputs(struct roles_round *round)
{
	static const char *const prefixes[] = {
		ROLE_KEYS,
		FLEET_OBJECTS "validatingadmissionpolicies/kedge-roles",
		FLEET_OBJECTS "validatingadmissionpolicybindings/kedge-roles",
		FLEET_OBJECTS PLACEMENT_KEYS,
	};
	const struct keys_taker taker = {.key = note_key, .context = round};

	for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
		if (keys_list(round->server->hub.etcd, prefixes[i], 0, &taker, round->problem))
			return false;
	return true;
}

/* Returns the HTTP status, or 0.  `problem` describes the response, in case that is a failure. */
static int request(struct roles_round *round, const char *method, struct bytes target,
		   struct bytes body)
{
	const struct apiserver_call call = {method, (const char *)target.data, body};
	struct buffer response = BUFFER_INIT(FLEET_READ_BYTES_MAX);
	int status = round->work.failed
			     ? 0
			     : apiserver_request(&round->server->port, &round->server->files, &call,
						 &response);

	json_decref(round->response);
	round->response = status ? stored_json_parse(https_response_body(&response)) : NULL;
	buffer_fini(&response);
	problem_say(round->problem, ERR_AGAIN, "%s %s: %s", method, call.target,
		    round->response ? object_json_text(round->response, "message")
				    : "the API server sent no valid response");
	return status;
}

/* Applies the policy, and applies or deletes the roles.  Kubernetes before 1.30 answers 404 for a
 * policy. */
static bool send_manifest(struct roles_round *round)
{
	const char *text = embedded_file_text("fleet-roles.yaml");
	const char *gap = strstr(text, NAMES_PLACEHOLDER), *next;
	struct workspace *work = &round->work;

	text = (const char *)workspace_format(work, "%.*s%.*s %s", (int)(gap - text), text,
					      BYTES_ARGS(buffer_bytes(&round->names)),
					      gap + strlen(NAMES_PLACEHOLDER))
		       .data;
	for (text = strstr(text, DOCUMENT_START); text; text = next) {
		const char *path = text + strlen(DOCUMENT_START);
		bool applies =
			round->is_on || !key_starts_with(bytes_of_string(path), CLUSTER_ROLES);
		struct bytes target =
			workspace_format(work, "%.*s%s", (int)strcspn(path, "\n"), path,
					 applies ? "?fieldManager=kedge&force=true" : "");
		int status;

		next = strstr(path, DOCUMENT_START);
		if (!applies && !round->is_off)
			continue;
		status = applies ? request(round, "PATCH", target,
					   bytes_of(text,
						    next ? (size_t)(next - text) : strlen(text)))
				 : request(round, "DELETE", target, BYTES_LITERAL(""));
		if (status / 100 != 2 && status != 404)
			return false;
	}
	return !work->failed;
}

/* The policy refuses this name.  Returns false if the result is not known. */
static bool probe_policy(struct roles_round *round, bool *ret_is_enforced)
{
	int status = request(round, "POST", BYTES_LITERAL(CLUSTER_ROLES "?dryRun=All"),
			     BYTES_LITERAL("{\"metadata\":{\"name\":\"kedge:probe\"}}"));

	if (status != 201 &&
	    !strstr(object_json_text(round->response, "message"), "kedge:probe is reserved"))
		return false;
	*ret_is_enforced = status != 201;
	return true;
}

/* A chart's own aggregated role is left alone, because a change would start a rollout. */
static bool is_maintained(const json_t *role)
{
	static const char *const names[] = {"view",	    "edit",	      "admin",
					    "kedge:viewer", "kedge:deployer", "kedge:approver"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (object_json_is(role, "metadata.name", names[i]))
			return json_object_get(role, "aggregationRule") != NULL;
	return false;
}

/* Applying an object without rules removes only rules that this field manager has written. */
static bool write_rules(struct roles_round *round, const json_t *roles, const json_t *role,
			bool grants)
{
	const char *name = object_json_text(role, "metadata.name");
	json_t *object = json_pack("{ss ss s{ss} so*}", "apiVersion", RBAC_VERSION, "kind",
				   "ClusterRole", "metadata", "name", name, "rules",
				   grants ? role_rules_aggregate(roles, role) : NULL);
	struct bytes target = workspace_format(
		&round->work, CLUSTER_ROLES "/%s?fieldManager=kedge-rules&force=true", name);
	int status = request(round, "PATCH", target, stored_json_print(&round->work, object));

	json_decref(object);
	return status / 100 == 2;
}

static bool aggregate(struct roles_round *round, bool grants)
{
	int status = request(round, "GET", BYTES_LITERAL(CLUSTER_ROLES), BYTES_LITERAL(""));
	json_t *roles = json_incref(json_object_get(round->response, "items"));
	bool is_done = status == 200 && roles;

	for (size_t i = 0; is_done && i < json_array_size(roles); i++)
		if (is_maintained(json_array_get(roles, i)))
			is_done = write_rules(round, roles, json_array_get(roles, i), grants);
	json_decref(roles);
	return is_done;
}

/* --- a round ---------------------------------------------------------------------------------- */

/* The policy comes before the rules. */
static bool reconcile(struct fleet_roles *roles, struct roles_round *round)
{
	bool is_first = !roles->installed, is_enforced = false;
	bool is_current = roles->probed == round->checksum;

	if (roles->installed != round->checksum &&
	    (!send_manifest(round) || (round->is_off && !aggregate(round, false))))
		return false;
	roles->installed = round->checksum;
	/* The API servers of the other hubs also need a second to load a new policy. */
	if (is_first || (is_current && roles->is_enforced))
		return true;
	if (!probe_policy(round, &is_enforced) ||
	    (round->is_on && (is_enforced || !is_current) && !aggregate(round, is_enforced)))
		return false;
	roles->probed = round->checksum;
	roles->is_enforced = is_enforced;
	TEXT_SET(
		round->problem,
		"the API server does not enforce the policy kedge-roles, so Placements are not "
		"separated and the roles grant nothing. The policy needs Kubernetes 1.30 or later, "
		"and the admission plugin ValidatingAdmissionPolicy");
	return is_enforced;
}

static bool run_round(struct fleet_roles *roles, struct roles_round *round)
{
	struct kv setting;

	if (keys_get(round->server->hub.etcd, BYTES_LITERAL(FLEET_ROLES), 0, &setting,
		     round->problem) != STATUS_OK)
		return false;
	round->is_on = setting.mod_revision && slice_is(setting.value, "on");
	round->is_off = setting.mod_revision && !round->is_on;
	round->checksum = crc32c(0, setting.mod_revision ? setting.value : BYTES_LITERAL("unset"));
	return read_inputs(round) && reconcile(roles, round);
}

void fleet_roles_update(struct fleet_roles *roles, const struct apiserver *server)
{
	struct roles_round round = {.server = server, .names = BUFFER_INIT(NAMES_BYTES_MAX)};
	bool has_failed;

	workspace_init(&round.work);
	has_failed = !run_round(roles, &round);
	if (has_failed && !roles->is_failing)
		log_warn("fleet: cannot update the roles", LOG_STRING("why", round.problem));
	else if (!has_failed && roles->is_failing)
		log_info("fleet: the roles are current again");
	roles->is_failing = has_failed;
	json_decref(round.response);
	buffer_fini(&round.names);
	workspace_fini(&round.work);
}
