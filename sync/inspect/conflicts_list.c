/* SPDX-License-Identifier: Apache-2.0 */
/* conflicts_list.c - which keys have siblings, which are held, which siblings were closed: from the
 * records, so that it costs what it shows.  A later page also reads the earlier journal entries. */
#include "sync/core/engine/gate/ignore.h"
#include "sync/inspect/internal.h"

#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/ledger/siblings.h"
#include "sync/inspect/journal_repeats.h"
#include "sync/inspect/pending_at_site.h"

#include <stdio.h>
#include <stdlib.h>

#define REVISION_BYTES 8 /* of a journal's entry's name, which begins with it */

struct listing {
	struct reply *reply;
	struct arena arena; /* of one entry */
	const char *mark;   /* what the section's place to go on begins with */
	bool is_full;
	size_t told;
	size_t looked_at;
	struct bytes ended; /* the key of the object whose end was told last, in the arena */
	uint8_t ended_at[REVISION_BYTES];
	struct journal_repeats repeats;
	struct bytes first_name; /* of the journal entry with which the page begins */
	struct lost_table lost;
};

/* --- what is wanted --------------------------------------------------------------------------- */

static void tell_place(const struct listing *listing, struct bytes place)
{
	struct reply *reply = listing->reply;
	struct buffer from = BUFFER_INIT(STATE_NAME_BYTES_MAX);

	if (buffer_append(&from, bytes_of_string(listing->mark)) && buffer_append(&from, place))
		out_format(&reply->out, "more", "--from %s",
			   reply_word(reply, PLAIN_QUOTED, buffer_bytes(&from)));
	else
		reply_error(reply, fault(ERR_NOMEM, "a key"));
	buffer_fini(&from);
}

/* Room for one more; else the answer says where to go on. */
static bool has_room(struct listing *listing, struct bytes place)
{
	struct reply *reply = listing->reply;

	if (reply_failed(reply))
		return false;
	if (listing->told < reply->question.limit && listing->looked_at < INSPECT_NAMES_MAX) {
		listing->looked_at++;
		return true;
	}
	listing->is_full = true;
	out_end(&reply->out);
	tell_place(listing, place);
	return false;
}

static void begin_entry(struct listing *listing)
{
	arena_fini(&listing->arena);
	arena_init(&listing->arena, KEY_ARENA_BYTES);
	listing->told++;
	out_begin(&listing->reply->out, NULL);
}

/* --- siblings --------------------------------------------------------------------------------- */

struct summary {
	json_t *columns;
	json_t *sites;
	json_t *shown;
	size_t siblings;
	hlc_stamp newest;
};

static void add_column(struct reply *reply, struct summary *summary, const struct choice *choice)
{
	struct buffer buffer = BUFFER_INIT(STATE_VALUE_BYTES_MAX);

	if (!decode_put_name(choice->id, &buffer) ||
	    json_array_append_new(summary->columns, out_json_text(buffer_bytes(&buffer))))
		reply_error(reply, fault(ERR_NOMEM, "a column's name"));
	buffer_fini(&buffer);
}

static void sum_up(struct reply *reply, const struct choice *choice, struct summary *summary)
{
	add_column(reply, summary, choice);
	summary->siblings += choice->count;
	for (size_t i = 0; i < choice->count; i++) {
		const struct sibling *sibling = choice->rivals[i].sibling;
		const char *name = reply_actor(reply, &sibling->dot.actor);

		reply_add_name(reply, summary->sites, name);
		if (choice->rivals[i].reason == CHOICE_SHOWN)
			reply_add_name(reply, summary->shown, name);
		if (sibling->stamp > summary->newest)
			summary->newest = sibling->stamp;
	}
}

static void sum_up_objects(struct reply *reply, const struct key_report *report,
			   const struct choices *choices, struct summary *summary)
{
	if (json_array_append_new(summary->columns, json_string("the object")))
		reply_error(reply, fault(ERR_NOMEM, "a name"));
	summary->siblings += choices->uids;
	for (size_t i = 0; i < report->state.count; i++)
		reply_add_name(reply, summary->sites,
			       reply_actor(reply, &report->state.births[i].dot.actor));
	reply_add_name(reply, summary->shown, reply_actor(reply, &choices->shown->dot.actor));
}

static void tell_siblings(struct listing *listing, const struct key_report *report,
			  const struct choices *choices)
{
	struct reply *reply = listing->reply;
	struct out *out = &reply->out;
	struct summary summary = {json_array(), json_array(), json_array(), 0, 0};
	bool open = choices_conflict(choices) && !lost_edits_release(report->key).size;

	if (choices->uids > 1)
		sum_up_objects(reply, report, choices, &summary);
	for (size_t i = 0; i < choices->count; i++)
		if (!open || !choices->list[i].quiet)
			sum_up(reply, &choices->list[i], &summary);
	begin_entry(listing);
	out_bytes(out, "state", open ? BYTES_LITERAL("open") : BYTES_LITERAL("quiet"));
	out_bytes(out, "key", reply_key_text(reply, report->key));
	out_json(out, "columns", summary.columns);
	out_number(out, "siblings", (int64_t)summary.siblings);
	out_json(out, "sites", summary.sites);
	out_time(out, "written", hlc_wall_ms(summary.newest));
	out_json(out, "shown", summary.shown);
	out_end(out);
}

static bool visit_siblings(void *context, struct bytes key, struct bytes value)
{
	struct listing *listing = context;
	struct reply *reply = listing->reply;
	struct choices choices;
	struct key_report report;

	if (!has_room(listing, reply_key_text(reply, key)))
		return false;
	if (!reply_wants(reply, key) ||
	    (!reply->question.all && value.size && value.data[0] == SIBLINGS_QUIET))
		return true;
	arena_fini(&listing->arena);
	arena_init(&listing->arena, KEY_ARENA_BYTES);
	if (!reply_report(reply, key, &listing->arena, &report))
		return false;
	if (!report.in_scope || !report.state.count)
		return true;
	if (reply_error(reply, state_choices(&report.state, &report.policy.policy, &listing->arena,
					     &choices)))
		return false;
	tell_siblings(listing, &report, &choices);
	return true;
}

/* --- Helm releases ---------------------------------------------------------------------------- */

/* The entry of a release stands for the conflicts and the superseded values of all its records. */
static bool is_of_listed_release(const struct listing *listing, struct bytes key)
{
	return lost_edits_release(key).size &&
	       lost_table_first(&listing->lost, lost_edits_key(key), LOST_ENDED);
}

static void tell_release(struct listing *listing, const struct lost_entry *entry)
{
	struct bytes release = lost_edits_release(entry->key);
	struct out *out = &listing->reply->out;

	begin_entry(listing);
	out_bytes(out, "state", BYTES_LITERAL("open"));
	out_bytes(out, "key", reply_key_text(listing->reply, entry->key));
	out_begin_list(out, "columns");
	out_format(out, NULL, "(Helm release %s)", reply_word(listing->reply, PLAIN_WORD, release));
	out_end(out);
	out_bytes(out, "release", release);
	out_time(out, "since", entry->since_ms);
	out_format(out, "why", "%s.", CONFLICTS_HELM_ADVICE);
	out_end(out);
}

/* They begin the first page, and do not count for its limit.  The table has few of them. */
static void list_releases(struct listing *listing)
{
	for (size_t i = 0; !listing->reply->question.from && i < listing->lost.count; i++) {
		const struct lost_entry *entry = &listing->lost.entries[i];

		if (lost_edits_release(entry->key).size &&
		    reply_wants(listing->reply, entry->key) &&
		    entry == lost_table_first(&listing->lost, entry->key, LOST_LISTED))
			tell_release(listing, entry);
	}
	listing->told = 0;
}

/* --- held, closed ----------------------------------------------------------------------------- */

static bool visit_held(void *context, struct bytes key, struct bytes record)
{
	struct listing *listing = context;
	struct reply *reply = listing->reply;
	struct out *out = &reply->out;
	struct held_record held;

	if (ignore_is_record(record))
		return true;
	if (!has_room(listing, reply_key_text(reply, key)) || !held_record_decode(record, &held))
		return false;
	if (!reply_wants(reply, key) || ignore_is_momentary(&held))
		return true;
	begin_entry(listing);
	out_bytes(out, "state", BYTES_LITERAL("held"));
	out_bytes(out, "key", reply_key_text(reply, key));
	out_time(out, "since", held.since_ms);
	if (mismatch_of(&held))
		out_format(out, "approve", "%s",
			   objects_change((struct shown[]){
				   {.present = mismatch_of(&held) != MISMATCH_ONLY_AT_PEER},
				   mismatch_peer_version(&held)}));
	else if (held.cause != HELD_UNFIT)
		out_bytes(out, "approve",
			  held.deletes	   ? BYTES_LITERAL("deletes it")
			  : held.view.size ? BYTES_LITERAL("changes it")
					   : BYTES_LITERAL("creates it"));
	out_bytes(out, "why", held.why);
	out_end(out);
	return true;
}

/* An object that was ended is in the journal with all its columns, the type first: one line for
 * all of them. */
static bool is_told(const struct listing *listing, struct bytes name,
		    const struct journal_entry *closed)
{
	return listing->ended.size && !listing->reply->question.all &&
	       !journal_entry_is_resent(closed) && bytes_equal(listing->ended, closed->key) &&
	       !memcmp(listing->ended_at, name.data, REVISION_BYTES);
}

static bool note_end(struct listing *listing, struct bytes name, const struct journal_entry *closed)
{
	if (closed->id.part != PART_TYPE || listing->reply->question.all ||
	    !arena_copy(&listing->arena, closed->key, &listing->ended))
		return false;
	memcpy(listing->ended_at, name.data, REVISION_BYTES);
	return true;
}

static void tell_closed(struct listing *listing, struct bytes name, const char *id,
			const struct journal_entry *closed)
{
	struct reply *reply = listing->reply;
	struct out *out = &reply->out;
	bool is_resent = journal_entry_is_resent(closed);

	begin_entry(listing);
	listing->ended = bytes_of(NULL, 0);
	out_bytes(out, "state", bytes_of_string(is_resent ? "resent" : "closed"));
	out_bytes(out, "key", reply_key_text(reply, closed->key));
	out_begin_list(out, "columns");
	if (is_resent ? closed->id.part == PART_TYPE : note_end(listing, name, closed))
		out_bytes(out, NULL, BYTES_LITERAL("the object"));
	else
		reply_out_column(reply, NULL, &closed->id);
	out_end(out);
	out_begin_list(out, "sites");
	out_bytes(out, NULL, bytes_of_string(reply_actor(reply, &closed->sibling.dot.actor)));
	out_end(out);
	out_time(out, "written", hlc_wall_ms(closed->sibling.stamp));
	if (is_resent) {
		out_time(out, "since", hlc_wall_ms(closed->at));
	} else {
		out_bytes(out, "id", bytes_of_string(id));
		out_bytes(out, "by", bytes_of_string(reply_actor(reply, &closed->by.actor)));
		out_time(out, "closed", hlc_wall_ms(closed->at));
	}
	out_end(out);
}

static bool is_repeat(struct listing *listing, struct bytes name,
		      const struct journal_entry *closed)
{
	return reply_wants(listing->reply, closed->key) &&
	       journal_repeats_add(&listing->repeats, listing->reply, name, closed);
}

/* Collects the values of earlier pages.  Those pages report their damaged entries. */
static bool visit_earlier(void *context, struct bytes name, struct bytes value)
{
	struct listing *listing = context;
	struct journal_entry closed;

	if (bytes_compare(name, listing->first_name) >= 0)
		return false;
	if (name.size == listing->first_name.size && journal_decode(value, &closed))
		(void)is_repeat(listing, name, &closed);
	return !reply_failed(listing->reply);
}

static bool visit_closed(void *context, struct bytes name, struct bytes value)
{
	struct listing *listing = context;
	struct reply *reply = listing->reply;
	struct journal_entry closed;
	char id[40];

	if (!journal_entry_read(reply, name, value, id, &closed))
		return false;
	if (is_repeat(listing, name, &closed) || is_told(listing, name, &closed) ||
	    journal_entry_is_void(&closed))
		return !reply_failed(reply);
	if (!has_room(listing, bytes_of_string(id)))
		return false;
	if (reply_wants(reply, closed.key) &&
	    (reply->question.all ||
	     (!column_is_account(&closed.id) && !is_of_listed_release(listing, closed.key))))
		tell_closed(listing, name, id, &closed);
	return true;
}

/* --- sections --------------------------------------------------------------------------------- */

/* Where in a section to begin; false: behind it.  The sections follow each other in this order. */
static bool starts_in(struct listing *listing, const char *mark, const char **ret_from)
{
	static const char *const marks[] = {"", "held:", "closed:"};
	const char *from = listing->reply->question.from ? listing->reply->question.from : "";
	size_t at = 0, wanted = 0;

	for (size_t i = 0; i < 3; i++) {
		if (!strncmp(from, marks[i], strlen(marks[i])))
			wanted = i;
		if (!strcmp(mark, marks[i]))
			at = i;
	}
	*ret_from = at == wanted ? from + strlen(mark) : "";
	listing->mark = mark;
	return at >= wanted && !listing->is_full && !reply_failed(listing->reply);
}

static void list_keys(struct listing *listing, enum record_kind kind, const char *mark,
		      record_visit_fn *fn)
{
	struct reply *reply = listing->reply;
	const char *from;

	if (starts_in(listing, mark, &from))
		reply_error(reply,
			    engine_records(&reply->inspect->reader, kind,
					   *from ? reply_key(reply, from) : bytes_of(NULL, 0), fn,
					   listing));
}

static void list_closed(struct listing *listing)
{
	struct reply *reply = listing->reply;
	struct bytes name = bytes_of(NULL, 0);
	uint8_t bytes[12];
	const char *from;

	if (!starts_in(listing, "closed:", &from))
		return;
	if (*from && !journal_entry_name(from, &name, bytes)) {
		reply_fail(reply, "Use the --from value that the previous page printed",
			   "\"%.64s\" is not the ID of a journal entry", from);
		return;
	}
	listing->first_name = name;
	listing->repeats.wants_only_edits = !reply->question.all;
	if (name.size)
		reply_error(reply, engine_records(&reply->inspect->reader, RECORD_JOURNAL,
						  bytes_of(NULL, 0), visit_earlier, listing));
	if (!reply_failed(reply))
		reply_error(reply, engine_records(&reply->inspect->reader, RECORD_JOURNAL, name,
						  visit_closed, listing));
	journal_repeats_fini(&listing->repeats);
}

static void list(struct reply *reply, const char *name, bool held_only)
{
	struct listing listing = {.reply = reply};

	arena_init(&listing.arena, KEY_ARENA_BYTES);
	out_begin_list(&reply->out, name);
	if (!held_only && !reply_error(reply, lost_table_read(&reply->inspect->reader,
							      &reply->arena, &listing.lost)))
		list_releases(&listing);
	if (!held_only)
		list_keys(&listing, RECORD_SIBLINGS, "", visit_siblings);
	list_keys(&listing, RECORD_HELD, "held:", visit_held);
	if (!held_only)
		list_closed(&listing);
	if (!listing.is_full && !reply_failed(reply))
		out_end(&reply->out);
	arena_fini(&listing.arena);
}

void conflicts_list(struct reply *reply)
{
	list(reply, "conflicts", false);
}

void pending_list(struct reply *reply)
{
	list(reply, "pending", true);
	pending_at_site_list(reply);
}
