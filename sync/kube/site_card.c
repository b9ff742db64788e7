/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/site_card.h"

#include <stdio.h>
#include <string.h>

#define MESSAGE_BYTES 384

const char *const card_states[CARD_STATES] = {
	[CARD_INVITED] = "Invited", [CARD_AWAY] = "Away",
	[CARD_PAUSED] = "Paused",   [CARD_CATCHING_UP] = "CatchingUp",
	[CARD_IN_SYNC] = "InSync",  [CARD_DELETES_HELD] = "DeletesHeld",
	[CARD_FAILED] = "Failed",   [CARD_REMOVED] = "Removed",
	[CARD_STALLED] = "Stalled", [CARD_OBJECTS_TOO_LARGE] = "ObjectsTooLarge",
	[CARD_UNKNOWN] = "Unknown", [CARD_MISMATCH] = "Mismatch",
};

/* What a state means, and the verb for a person at the hub who wants another. */
static const struct {
	const char *text;
	const char *verb;
} meanings[CARD_STATES] = {
	[CARD_INVITED] = {"The site has a token and has not joined yet", NULL},
	[CARD_AWAY] =
		{"The site is disconnected from its hub. While its server runs, it reconnects "
		 "automatically",
		 NULL},
	[CARD_PAUSED] = {"An operator paused sync with this site", "resume"},
	[CARD_CATCHING_UP] = {"The site is connected, and changes are still being replicated",
			      NULL},
	[CARD_IN_SYNC] = {"The site and the hub are in sync", NULL},
	[CARD_DELETES_HELD] = {"A mass deletion is pending approval", "pending list"},
	[CARD_FAILED] = {"Sync with this site failed and is retried automatically. The hub's log "
			 "gives the cause",
			 NULL},
	[CARD_REMOVED] = {"The site was removed from the hub. You can delete this object", NULL},
	[CARD_UNKNOWN] = {"No running hub has a current report about this site. Run kedge status "
			  "at the hubs",
			  NULL},
	[CARD_STALLED] = {"The site connects, but replication has made no progress for at "
			  "least a minute",
			  NULL},
	[CARD_OBJECTS_TOO_LARGE] = {"Some objects are too large for the hub's etcd and were set "
				    "aside. All other objects replicate",
				    "pending list"},
	[CARD_MISMATCH] = {"Some objects differ because the site's or the hub's database is "
			   "damaged. All other objects replicate",
			   "pending list"},
};

static void say(const struct site_card *card, char text[MESSAGE_BYTES])
{
	const char *verb = meanings[card->state].verb;

	if (card->cause)
		snprintf(text, MESSAGE_BYTES, "%s. The hub reports: %s", meanings[card->state].text,
			 card->cause);
	else if (verb)
		snprintf(text, MESSAGE_BYTES, "%s. At the hub, run: kedge %s --site %s",
			 meanings[card->state].text, verb, card->name);
	else
		snprintf(text, MESSAGE_BYTES, "%s.", meanings[card->state].text);
}

static int set_time(json_t *object, const char *name, int64_t wall_ms)
{
	char text[KUBE_TIME_BYTES];

	if (!wall_ms)
		return 0;
	kube_time(wall_ms, text);
	return json_object_set_new(object, name, json_string(text));
}

struct card_condition {
	const char *type, *status, *reason, *message;
};

/* The time stays while the status does. */
static json_t *make_condition(const struct card_condition *condition, const json_t *old,
			      int64_t now_ms)
{
	const char *old_status = json_string_value(json_object_get(old, "status"));
	const char *since = json_string_value(json_object_get(old, "lastTransitionTime"));
	char now[KUBE_TIME_BYTES];

	kube_time(now_ms, now);
	return json_pack(
		"{ss ss ss ss ss si}", "type", condition->type, "status", condition->status,
		"reason", condition->reason, "message", condition->message, "lastTransitionTime",
		since && old_status && !strcmp(old_status, condition->status) ? since : now,
		"observedGeneration", 1);
}

static const struct card_condition healths[] = {
	[CARD_NOT_CONNECTED] =
		{"Healthy", "Unknown", "NotConnected",
		 "The hub has no current report, because the site is not connected."},
	[CARD_NOT_REPORTED] =
		{"Healthy", "Unknown", "NotReported",
		 "The site has not reported its problems yet, or its release does not."},
	[CARD_NOT_CHECKED] = {"Healthy", "Unknown", "NotChecked",
			      "A check of one of the site's machines has no current result."},
	[CARD_PROBLEMS_REPORTED] = {"Healthy", "False", "ProblemsReported",
				    "The site has problems. status.problems names their alerts."},
	[CARD_NO_PROBLEMS] = {"Healthy", "True", "NoProblems", "The site reports no problem."},
};

static json_t *make_conditions(const struct site_card *card, const json_t *old, int64_t now_ms)
{
	const json_t *before = json_object_get(old, "conditions");
	char message[MESSAGE_BYTES];
	const struct card_condition healthy = healths[card->health];
	const struct card_condition ready = {"Ready",
					     card->state == CARD_IN_SYNC ? "True" : "False",
					     card_states[card->state], message};

	say(card, message);
	return json_pack("[oo]", make_condition(&ready, json_array_get(before, 0), now_ms),
			 make_condition(&healthy, json_array_get(before, 1), now_ms));
}

static json_t *make_problems(const struct site_card *card)
{
	json_t *names = json_array();
	struct listed_problem problem;

	for (size_t at = 0; problem_list_next(&card->problems, &at, &problem);)
		if (severity_needs_operator(problem.severity))
			json_array_append_new(names, json_string(problem.name));
	return names;
}

/* The last report outlasts a restart of the hub. */
static json_t *make_hub_manages(const struct site_card *card, const json_t *old)
{
	const char *text = card->hub_manages.text;

	if (!text[0])
		text = json_string_value(json_object_get(old, "hubManages"));
	return json_string(text ? text : "unknown");
}

static json_t *make_status(const struct site_card *card, const json_t *old, int64_t now_ms)
{
	char message[MESSAGE_BYTES];
	json_t *status;
	int failed;

	say(card, message);
	status = json_pack("{ss ss sI sI sI sI}", "state", card_states[card->state], "message",
			   message, "lagSeconds", (json_int_t)card->lag_s, "lagRevisions",
			   (json_int_t)card->lag_revisions, "conflicts",
			   (json_int_t)card->conflicts, "held", (json_int_t)card->held);
	failed = !status;
	failed |= set_time(status, "linkedSince", card->linked_since_ms);
	failed |= set_time(status, "lastSyncTime", card->last_sync_ms);
	failed |= json_object_set_new(status, "hubManages", make_hub_manages(card, old));
	if (card->is_partial)
		failed |= json_object_set_new(status, "partialTwin", json_true());
	if (card->held_at_site)
		failed |=
			json_object_set_new(status, "heldAtSite", json_integer(card->held_at_site));
	if (problem_list_has_any(&card->problems))
		failed |= json_object_set_new(status, "problems", make_problems(card));
	if (card->namespaces && card->namespaces[0])
		failed |= json_object_set_new(status, "namespaces", json_string(card->namespaces));
	if (card->hub_addresses)
		failed |= json_object_set_new(status, "hubAddresses",
					      json_string(card->hub_addresses));
	if (card->service_ranges.text[0])
		failed |= json_object_set_new(status, "serviceRanges",
					      json_string(card->service_ranges.text));
	if (card->version[0])
		failed |= json_object_set_new(status, "kedgeVersion", json_string(card->version));
	else if (json_object_get(old, "kedgeVersion"))
		failed |= json_object_set(status, "kedgeVersion",
					  json_object_get(old, "kedgeVersion"));
	if (card->root_ms) {
		failed |= set_time(status, "stateRootTime", card->root_ms);
		failed |= json_object_set_new(status, "stateRoot", json_string(card->root));
		failed |= json_object_set_new(status, "stateRootEqual",
					      json_boolean(card->root_is_equal));
	}
	failed |= json_object_set_new(status, "conditions", make_conditions(card, old, now_ms));
	if (!failed)
		return status;
	json_decref(status);
	return NULL;
}

bool site_card_set_unknown(json_t *status, int64_t now_ms)
{
	const struct site_card card = {.state = CARD_UNKNOWN};
	char message[MESSAGE_BYTES];

	say(&card, message);
	json_object_del(status, "linkedSince");
	return !json_object_set_new(status, "state", json_string(card_states[card.state])) &&
	       !json_object_set_new(status, "message", json_string(message)) &&
	       !json_object_set_new(status, "conditions", make_conditions(&card, status, now_ms));
}

enum err site_card_write(const struct site_card *card, const struct kube_birth *birth,
			 struct bytes old, struct buffer *value)
{
	json_t *object = kube_object(old, card->name, birth);
	json_t *status = make_status(card, json_object_get(object, "status"), birth->now_ms);
	enum err e = ERR_OK;

	value->size = 0;
	if (json_object_set_new(object, "apiVersion", json_string("kedge.dev/v1alpha1")) ||
	    json_object_set_new(object, "kind", json_string("Site")) ||
	    json_object_set_new(object, "spec", json_pack("{ss}", "profile", card->profile)))
		e = fault(ERR_NOMEM, "a Site");
	if (!e && !json_equal(status, json_object_get(object, "status"))) {
		json_object_set(object, "status", status);
		e = status ? kube_print(object, value) : fault(ERR_NOMEM, "a Site");
	}
	json_decref(status);
	json_decref(object);
	return e;
}
