/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/paired_report.h"

#include "shim/app/pair/hub_promotion.h"
#include "shim/app/pair/identity_sync.h"
#include "shim/app/pair/paired.h"
#include "shim/app/pair/paired_conditions.h"
#include "shim/app/status/server_problems.h"
#include "shim/base/clock.h"
#include "shim/base/thresholds.h"
#include "shim/base/user_path.h"
#include "shim/output/problems.h"
#include "shim/pair/transport/addresses.h"
#include "shim/repair/install.h"
#include "shim/store/files/set_aside.h"
#include "shim/store/replica.h"

#include <stdio.h>
#include <string.h>

static const struct role_words {
	const char *name;
	const char *released;	      /* JSON `role` and `other` of `kedge pair status` */
	const char *released_summary; /* JSON `pair` of `kedge status` */
} roles[] = {
	[PAIR_WAITING] = {"not serving", "waits", "waits for the other box"},
	[PAIR_DEGRADED] = {"leader (degraded)", "leads alone", "leads the pair alone"},
	[PAIR_LEADER] = {"leader", "leads", "leads the pair"},
	[PAIR_HANDING_OVER] = {"handing over", "hands over", "hands over to the other box"},
	[PAIR_FOLLOWER] = {"follower", "follows", "follows the other box"},
	[PAIR_CATCHING_UP] = {"catching up", "catches up", "catches up with the other box"},
};

const char *paired_role_name(enum pair_role role)
{
	return roles[role].name;
}

static const char *member_name(const struct pair_status *status)
{
	return status->member ? "second" : "first";
}

static const char *peer_role_name(const struct pair_status *status)
{
	return status->other.number ? roles[status->other.role].name : "disconnected";
}

static bool serves(const struct pair_status *status)
{
	return status->role != PAIR_WAITING && status->role != PAIR_CATCHING_UP;
}

static bool is_in_sync(const struct pair_status *status)
{
	return status->role == PAIR_LEADER || status->role == PAIR_HANDING_OVER ||
	       status->role == PAIR_FOLLOWER;
}

static const char *replication_state(const struct pair_status *status)
{
	if (is_in_sync(status))
		return "in sync";
	if (!status->other.number)
		return "disconnected";
	return status->role == PAIR_CATCHING_UP || status->other.role == PAIR_CATCHING_UP
		       ? "catching up"
		       : "not in sync";
}

static const char *witness_state(const struct pair_status *status)
{
	if (!status->witness[0])
		return "none";
	if (status->witness_problem[0])
		return "unavailable";
	return status->witness_ms ? "available" : "not contacted yet";
}

static long long witness_age_s(const struct pair_status *status)
{
	return (clock_now_ns(&clock_system) / NS_PER_MS - status->witness_ms) / MS_PER_SECOND;
}

/* --- conditions and kept files ---------------------------------------------------------------- */

static bool lacks_address(const struct pair_status *status)
{
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && status->addresses[i][0]; i++) {
		struct sockaddr_storage place;
		socklen_t size = addresses_to_socket(status->addresses[i], &place);

		if (size && addresses_is_local(&place, size))
			return false;
	}
	return status->addresses[0][0];
}

static void view_init(struct pair_view *view, const struct program *program,
		      const struct pair_status *status)
{
	bool is_stalled = stall_watch_ms(&program->stall_watch) >= TRANSPORT_STALLED_MS;

	*view = (struct pair_view){.status = *status,
				   .is_stalled = is_stalled,
				   .lacks_address = lacks_address(status),
				   .has_space = is_stalled || store_has_room(program->store),
				   .is_defragmenting = store_is_defragmenting(program->store)};
	view->mismatch_count = paired_mismatches(program, view->mismatches);
	hub_promotion_advise(program, status, view->promotion_advice);
	identity_sync_describe_error(program->identity, view->identity_error);
}

struct pair_reporting {
	struct pair_view view;
	struct out *out; /* for the list of kept files; may be NULL */
	struct problems *problems;
	const struct program *program;
	char first[CONDITION_TEXT_BYTES]; /* the condition that explains the role */
};

static void put_kept_file(void *context, const struct kept_file *file)
{
	struct pair_reporting *report = context;

	report->view.kept[file->kind].count++;
	snprintf(report->view.kept[file->kind].last_path, KEPT_PATH_BYTES, "%s", file->path);
	if (!report->out)
		return;
	out_begin(report->out, NULL);
	out_bytes(report->out, "path", bytes_of_string(file->path));
	out_format(report->out, "kind", file->kind == KEPT_DIVERGED ? "diverged" : "unconfirmed");
	out_number(report->out, "bytes", file->bytes);
	out_time(report->out, "saved", file->saved_ms);
	out_end(report->out);
}

/* A restart of a hub interrupts all its pairs, and a follower notices the end only at its next
 * poll. */
static bool hub_is_briefly_away(const struct pair_status *status)
{
	int64_t now_ms = clock_now_ns(&clock_system) / NS_PER_MS;

	return !strcmp(status->witness, PAIR_HUB) && status->unanswered_ms &&
	       now_ms - status->unanswered_ms < THRESHOLD_HUB_WITNESS_S * MS_PER_SECOND;
}

/* kedge.db.former-N may be a deleted database that no start has used.  A stale member that has keys
 * may have got that database back already, and then only lacks a promotion.  After a restore, it is
 * the database that the operator has replaced. */
static void advise_former(const struct program *program, const struct pair_condition *condition,
			  char *remedy, size_t remedy_bytes)
{
	const char *data_dir = program->config.data_dir;
	const int number = set_aside_usage(data_dir, INSTALL_FORMER_KIND).newest;
	const bool is_restored = store_restored(program->store) && !store_moved(program->store);
	char name[NAME_MAX], first[256] = "";
	struct store_stats stats;

	snprintf(name, sizeof(name), STORE_DB_NAME "." INSTALL_FORMER_KIND "-%d", number);
	store_stats(program->store, &stats);
	if (number && condition->id == CONDITION_STALE && stats.key_count)
		snprintf(first, sizeof(first),
			 "If you have put back the database that this member saved, as in the"
			 " manual's how-to/repair-data.md, run `kedge pair promote --force`."
			 " Otherwise: ");
	else if (!is_restored && user_path_exists(PATH_IN(PATH_IN(data_dir, name), STORE_DB_NAME)))
		snprintf(first, sizeof(first),
			 "First check whether `%.40s` in the data directory is the lost database."
			 " The manual's how-to/repair-data.md says how to use it. ",
			 name);
	snprintf(remedy, remedy_bytes, "%s%s", first, condition->remedy);
}

static void add_condition(void *context, const struct pair_condition *condition)
{
	const struct condition_kind *kind = &condition_kinds[condition->id];
	struct problem problem = problem_of(kind->problem, condition->remedy);
	struct pair_reporting *report = context;
	char remedy[CONDITION_TEXT_BYTES + 256];

	if (condition->id == CONDITION_STALE || condition->id == CONDITION_WRITES_MISSING) {
		advise_former(report->program, condition, remedy, sizeof(remedy));
		problem.remedy = remedy;
	}
	problem.condition = kind->name;
	problem.cause = condition->cause;
	problem.is_cause = condition->id == CONDITION_ADDRESS_MISSING;
	if (condition->id == CONDITION_WITNESS_UNAVAILABLE &&
	    hub_is_briefly_away(&report->view.status))
		problem.severity = SEVERITY_INFO;
	problems_add(report->problems, &problem);
	if (!report->first[0])
		snprintf(report->first, sizeof(report->first), "%s %s", problem.cause,
			 problem.remedy);
}

static void collect(const struct program *program, const struct pair_status *status,
		    struct pair_reporting *report)
{
	view_init(&report->view, program, status);
	report->view.corrupt_count = set_aside_usage(program->config.data_dir, REPAIR_KIND).count;
	report->program = program;
	kept_files_list(program->config.data_dir, put_kept_file, report);
	pair_conditions(&report->view, add_condition, report);
}

void paired_report_problems(const struct program *program, struct problems *problems)
{
	struct pair_reporting report = {.problems = problems};
	struct pair_status status;

	pair_get_status(program->pair, &status);
	collect(program, &status, &report);
}

/* Text shows each condition as `kedge status` shows a problem, and omits empty lists. */
static void put_conditions_as_text(const struct problems *problems, struct out *out)
{
	json_t *answer = out->open[out->depth - 1];

	if (!json_array_size(json_object_get(answer, "kept-files")))
		json_object_del(answer, "kept-files");
	if (!problems->count)
		return;
	out_begin_list(out, "problems");
	for (size_t i = 0; i < problems->count; i++) {
		const struct problem *problem = &problems->list[i];

		out_begin(out, NULL);
		out_format(out, "text", "%s: %s\n%s", severity_name(problem->severity),
			   problem->cause, problem->remedy);
		out_end(out);
	}
	out_end(out);
}

static void put_conditions(struct program *program, const struct pair_status *status,
			   enum out_form form, struct out *out)
{
	struct problems problems;
	struct pair_reporting report = {.out = out, .problems = &problems};

	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	problems.rescue = server_problems_rescue(program);
	out_begin_list(out, "kept-files");
	collect(program, status, &report);
	out_end(out);
	if (form == OUT_JSON)
		problems_put(&problems, "conditions", out);
	else
		put_conditions_as_text(&problems, out);
	if (form == OUT_JSON && status->role == PAIR_WAITING)
		out_bytes(out, "because", bytes_of_string(report.first));
	out_truth(out, "needs-operator", severity_needs_operator(problems.worst));
	problems_fini(&problems);
}

/* --- fields ----------------------------------------------------------------------------------- */

static void put_released_witness(struct out *out, const struct pair_status *status)
{
	if (!status->witness[0])
		out_format(out, "witness", "the first box");
	else if (status->witness_problem[0])
		out_bytes(out, "witness", bytes_of_string(status->witness_problem));
	else if (status->witness_ms)
		out_format(out, "witness", "%s answered %lld s ago", status->witness,
			   witness_age_s(status));
	else
		out_format(out, "witness", "%s was not asked yet", status->witness);
}

/* Scripts depend on these names and values, which release 0.3.0 introduced. */
static void put_released_fields(struct out *out, const struct pair_status *status)
{
	out_format(out, "box", "%s", member_name(status));
	out_format(out, "role", "%s", roles[status->role].released);
	out_truth(out, "serves", serves(status));
	out_format(out, "other", "%s",
		   status->other.number	       ? roles[status->other.role].released
		   : status->transport.session ? "is here"
					       : "silent");
	if (status->transport.session) {
		out_bytes(out, "other-address", bytes_of_string(status->transport.address));
		out_number(out, "paths", status->transport.connections);
		out_number(out, "round-trip-us", status->transport.round_trip_us);
	} else if (status->transport.problem[0]) {
		out_bytes(out, "connection", bytes_of_string(status->transport.problem));
	}
	out_number(out, "turn", (int64_t)status->facts.epoch);
	put_released_witness(out, status);
	if (status->problem[0])
		out_bytes(out, "problem", bytes_of_string(status->problem));
}

static void put_json_fields(struct out *out, const struct pair_status *status)
{
	const struct replication_status *stream = &status->stream;

	put_released_fields(out, status);
	out_format(out, "member", "%s", member_name(status));
	out_format(out, "state", "%s", roles[status->role].name);
	out_format(out, "peer-state", "%s", peer_role_name(status));
	out_truth(out, "behind", status->is_behind);
	out_format(out, "witness-state", "%s", witness_state(status));
	if (status->witness[0])
		out_bytes(out, "witness-address", bytes_of_string(status->witness));
	if (status->witness_epoch)
		out_number(out, "witness-epoch", (int64_t)status->witness_epoch);
	if (status->role == PAIR_LEADER && stream->other >= 0)
		out_number(out, "lag-revisions",
			   stream->head > stream->other ? stream->head - stream->other : 0);
}

static void put_text_fields(struct out *out, const struct pair_status *status)
{
	out_format(out, "member", "%s", member_name(status));
	out_format(out, "role", "%s", roles[status->role].name);
	out_format(out, "other-member", "%s", peer_role_name(status));
	if (status->transport.session)
		out_format(out, "link", "%s (connections: %u, round trip: %.1f ms)",
			   status->transport.address, status->transport.connections,
			   (double)status->transport.round_trip_us / 1000);
	if (!status->witness[0])
		out_format(out, "witness", "none (only the first member takes over automatically)");
	else if (status->witness_ms && !status->witness_problem[0])
		out_format(out, "witness", "%s, answered %lld s ago", status->witness,
			   witness_age_s(status));
	else
		out_format(out, "witness", "%s, %s", status->witness, witness_state(status));
}

void paired_report(struct program *program, const struct pair_status *status, enum out_form form,
		   struct out *out)
{
	if (form == OUT_JSON)
		put_json_fields(out, status);
	else
		put_text_fields(out, status);
	out_format(out, "replication", "%s", replication_state(status));
	out_number(out, "revision", status->stream.head);
	if (status->stream.copied_rows)
		out_number(out, "copied-rows", status->stream.copied_rows);
	out_number(out, "epoch", (int64_t)status->facts.epoch);
	out_format(out, "policy", "%s", status->is_available ? "available" : "safe");
	if (status->event[0]) {
		out_format(out, "last-event", "%s", status->event);
		out_time(out, "last-event-at", status->event_ms);
	}
	if (form == OUT_JSON)
		hub_promotion_put(program, status, out);
	put_conditions(program, status, form, out);
}

void paired_report_summary(struct program *program, enum out_form form, struct out *out)
{
	struct pair_status status;

	pair_get_status(program->pair, &status);
	if (form == OUT_TEXT) {
		out_format(out, "pair", "%s; other member: %s%s", roles[status.role].name,
			   peer_role_name(&status), is_in_sync(&status) ? "; in sync" : "");
		return;
	}
	out_format(out, "pair", "%s", roles[pair_role(program->pair)].released_summary);
	out_begin(out, "pair-status");
	paired_report(program, &status, form, out);
	out_end(out);
}

/* --- metrics ---------------------------------------------------------------------------------- */

static void mark_condition(void *context, const struct pair_condition *condition)
{
	bool *holds = context;

	holds[condition->id] = true;
}

bool paired_report_metrics(const struct program *program, const struct pair_status *status,
			   struct buffer *out)
{
	bool holds[CONDITION_COUNT] = {0};
	struct pair_view view;
	bool ok = buffer_append_format(
		out, "# HELP kedge_pair_condition Whether the condition holds; `kedge pair status`"
		     " explains it.\n# TYPE kedge_pair_condition gauge\n");

	view_init(&view, program, status);
	pair_conditions(&view, mark_condition, holds);
	for (int id = 0; ok && id < CONDITION_DIVERGED_FILE; id++)
		ok = buffer_append_format(out, "kedge_pair_condition{condition=\"%s\"} %d\n",
					  condition_kinds[id].name, holds[id]);
	return ok;
}
