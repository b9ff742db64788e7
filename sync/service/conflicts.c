/* SPDX-License-Identifier: Apache-2.0 */
/* conflicts.c - what waits for a person, of all engines together: for the status page explained and
 * without values, for who asks a hub and names no site as sync/inspect answers for each. */
#include "sync/hub/etcd/hub_peers.h"
#include "sync/inspect/question.h"
#include "sync/service/asks.h"
#include "sync/service/internal.h"
#include "sync/service/status.h"

#include <stdio.h>

static void take_answer(void *context, enum answer_status status, struct bytes answer)
{
	json_t **ret_answer = context;

	if (status == ANSWER_OK)
		*ret_answer = json_loadb((const char *)answer.data, answer.size, 0, NULL);
}

/* NULL: there is no answer. */
static json_t *ask(struct inspect *inspect, struct question question)
{
	json_t *answer = NULL;

	question.form = OUT_JSON;
	inspect_ask(inspect, &question, take_answer, &answer);
	return answer;
}

static json_t *explain(struct inspect *inspect, const json_t *conflict)
{
	const char *key = json_string_value(json_object_get(conflict, "key"));
	const struct question question = {QUESTION_EXPLAIN, key, .limit = INSPECT_LIMIT_DEFAULT};

	return key ? ask(inspect, question) : NULL;
}

static bool is_state(const json_t *conflict, const char *state)
{
	const char *found = json_string_value(json_object_get(conflict, "state"));

	return found && !strcmp(found, state);
}

/* What was closed needs nobody: it is left to `kedge conflicts list`. */
static size_t put_list(struct out *out, struct daemon_site *site, size_t max)
{
	struct inspect *inspect = site->site->inspect;
	json_t *answer, *conflict;
	size_t put = 0, i;

	answer = ask(inspect, (struct question){QUESTION_CONFLICTS, .limit = max});
	json_array_foreach(json_object_get(answer, "conflicts"), i, conflict)
	{
		json_t *why;

		if (is_state(conflict, "closed") || is_state(conflict, "resent"))
			continue;
		why = is_state(conflict, "open") ? explain(inspect, conflict) : NULL;
		if (why)
			json_object_set_new(conflict, "explained", why);
		json_object_set_new(conflict, "site", json_string(site->site->name));
		out_json(out, NULL, json_incref(conflict));
		put++;
	}
	json_decref(answer);
	return put;
}

static void count_elsewhere(struct sync_daemon *daemon, int64_t *open, int64_t *held)
{
	json_t *rows = hub_peers_sites(etcd_of(daemon)), *row;
	const char *name;

	json_object_foreach(rows, name, row)
	{
		*open += json_integer_value(json_object_get(row, "conflicts"));
		*held += json_integer_value(json_object_get(row, "held"));
	}
	json_decref(rows);
}

void status_put_conflicts(struct sync_daemon *daemon, struct out *out, size_t max)
{
	int64_t open = 0, held = 0;

	out_begin_list(out, "conflicts");
	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);
		const struct conflict_counts *counts = &site->site->counters.conflicts;

		open += counts->open;
		held += counts->held;
		if (max && counts->open + counts->held)
			max -= put_list(out, site, max);
	}
	out_end(out);
	count_elsewhere(daemon, &open, &held);
	out_number(out, "conflicts-open", open);
	out_number(out, "conflicts-held", held);
}

/* --- who names no site ------------------------------------------------------------------------ */

/* The same question, for a program. */
static json_t *ask_one(struct daemon_site *site, const struct question *question)
{
	inspect_set_warning(site->site->inspect, NULL); /* the combined answer has its own */
	return ask(site->site->inspect, *question);
}

/* The site first, then all that the other object has. */
static void put_members(struct out *out, const struct daemon_site *site, json_t *object)
{
	const char *name;
	json_t *value;

	out_format(out, "site", "%s", site->site->name);
	json_object_foreach(object, name, value) out_json(out, name, json_incref(value));
}

/* Collects what the sites themselves hold.  Returns false if a list is full. */
static bool collect_site_holds(json_t *lists, const json_t *answer)
{
	static const char *const names[] = {"held-at-sites", "decisions"};
	bool fits = true;

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		json_t *rows = json_object_get(answer, names[i]);
		json_t *list = json_object_get(lists, names[i]);

		if (rows && list)
			fits &= json_array_size(list) < INSPECT_LIMIT_MAX &&
				!json_array_extend(list, rows);
		else if (rows)
			fits &= !json_object_set(lists, names[i], rows);
	}
	return fits;
}

static void list_all(struct sync_daemon *daemon, const struct question *question, struct out *out)
{
	const char *name = question->action == QUESTION_PENDING ? "pending" : "conflicts";
	json_t *more = json_array(), *failed = json_array(), *holds = json_object();

	out_begin_list(out, name);
	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);
		json_t *answer = ask_one(site, question), *row;
		const char *from = json_string_value(json_object_get(answer, "more"));
		size_t i;

		json_array_foreach(json_object_get(answer, name), i, row)
		{
			out_begin(out, NULL);
			put_members(out, site, row);
			out_end(out);
		}
		if (!collect_site_holds(holds, answer))
			json_array_append_new(more, json_sprintf("--site %s", site->site->name));
		if (!answer)
			json_array_append_new(failed, json_string(site->site->name));
		if (from)
			json_array_append_new(more,
					      json_sprintf("--site %s %s", site->site->name, from));
		json_decref(answer);
	}
	out_end(out);
	if (json_object_update_new(out->open[0], holds))
		out->err = fault(ERR_NOMEM, "the changes that sites hold");
	list_for_each (node, &daemon->missing)
		json_array_append_new(
			failed,
			json_string(container_of(node, struct missing_site, node)->enrolled.name));
	if (json_array_size(more))
		out_json(out, "more", json_incref(more));
	hub_peers_put_coverage(etcd_of(daemon), out);
	if (json_array_size(failed)) {
		out_truth(out, "complete", false);
		if (!json_object_get(out->open[0], "warning"))
			out_format(out, "warning",
				   "this answer is incomplete: some sites could not be read. "
				   "`kedge status` shows why");
		out_json(out, "unreadable-sites", json_incref(failed));
	}
	json_decref(more);
	json_decref(failed);
}

/* Of the one site that has the key; of several, their names. */
static bool find_one(struct sync_daemon *daemon, const struct question *question, struct out *out,
		     char problem[SYNC_PROBLEM_BYTES])
{
	size_t found = 0, used = 0;

	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);
		json_t *answer = ask_one(site, question);

		if (answer && !found)
			put_members(out, site, answer);
		if (answer && used < SYNC_PROBLEM_BYTES / 2)
			used += (size_t)snprintf(problem + used, SYNC_PROBLEM_BYTES - used, "%s%s",
						 found ? ", " : "", site->site->name);
		found += answer != NULL;
		json_decref(answer);
	}
	if (found > 1)
		snprintf(problem + used, SYNC_PROBLEM_BYTES - used,
			 " each have this key. Choose one with --site NAME");
	else if (!found && hub_peers_count(etcd_of(daemon)))
		daemon_say(problem,
			   "cannot find the key at the sites that this hub serves, and other"
			   " sites were not searched. Add --site NAME to learn which hub to"
			   " ask");
	else if (!found)
		daemon_say(problem,
			   "cannot find the key at any site. Write it as"
			   " resource/namespace/name, as `kedge %s list` does",
			   question->action == QUESTION_PENDING_DIFF ? "pending" : "conflicts");
	else
		hub_peers_put_coverage(etcd_of(daemon), out);
	return found == 1;
}

bool sync_daemon_ask_all(struct sync_daemon *daemon, const struct question *question,
			 struct out *out, char problem[SYNC_PROBLEM_BYTES])
{
	enum question_action action = question->action;

	if (action == QUESTION_CONFLICTS || action == QUESTION_PENDING) {
		list_all(daemon, question, out);
	} else if (action == QUESTION_SHOW || action == QUESTION_EXPLAIN ||
		   action == QUESTION_PENDING_DIFF) {
		if (!find_one(daemon, question, out, problem))
			return false;
	} else {
		sync_daemon_explain_site(daemon, NULL, problem);
		return false;
	}
	if (question->form == OUT_TEXT)
		inspect_to_text(out, true);
	return true;
}
