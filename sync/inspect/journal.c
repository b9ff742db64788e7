/* SPDX-License-Identifier: Apache-2.0 */
/* journal.c - entries of the journal: their names, and those of one key. */
#include "sync/inspect/internal.h"

#include "sync/core/merge/removal.h"
#include "sync/inspect/journal_repeats.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NAME_BYTES 12 /* a revision of 8 and a number of 4 */

static uint64_t number_of(const uint8_t *bytes, size_t size)
{
	uint64_t number = 0;

	for (size_t i = 0; i < size; i++)
		number = number << 8 | bytes[i];
	return number;
}

bool journal_entry_read(struct reply *reply, struct bytes name, struct bytes value, char id[40],
			struct journal_entry *ret_closed)
{
	if (name.size != NAME_BYTES || !journal_decode(value, ret_closed)) {
		reply_error(reply, fault(ERR_DAMAGED, "an entry of the conflict journal"));
		return false;
	}
	snprintf(id, 40, "%" PRIu64 ".%" PRIu64, number_of(name.data, 8),
		 number_of(name.data + 8, 4));
	return true;
}

bool journal_entry_name(const char *id, struct bytes *ret_name, uint8_t name[NAME_BYTES])
{
	unsigned long long revision, number;
	char *end;

	if (*id < '0' || *id > '9')
		return false;
	revision = strtoull(id, &end, 10);
	if (*end != '.' || end[1] < '0' || end[1] > '9')
		return false;
	number = strtoull(end + 1, &end, 10);
	if (*end || revision > (unsigned long long)REV_MAIN_MAX || number > UINT32_MAX)
		return false;
	for (size_t i = 0; i < 8; i++)
		name[i] = (uint8_t)(revision >> (8 * (7 - i)));
	for (size_t i = 0; i < 4; i++)
		name[8 + i] = (uint8_t)(number >> (8 * (3 - i)));
	*ret_name = bytes_of(name, NAME_BYTES);
	return true;
}

/* --- those of one key ------------------------------------------------------------------------- */

struct listing {
	struct reply *reply;
	struct bytes key;
	const struct state *state;
	struct journal_repeats repeats;
	size_t told;
	bool is_full;
	bool is_resent;
};

static void tell(struct listing *listing, const char *id, const struct journal_entry *closed)
{
	struct reply *reply = listing->reply;
	struct column column = {closed->id, closed->sibling.value};
	struct out *out = &reply->out;
	struct object_type type = type_of_column(listing->state, &closed->id);
	json_t *tree = removal_is_marker(&closed->id)
			       ? json_string("(removed)")
			       : values_tree(reply, closed->key, &column, &type);

	if (!listing->told++)
		out_begin_list(out, "closed");
	out_begin(out, NULL);
	out_bytes(out, "id", bytes_of_string(id));
	reply_out_column(reply, "column", &closed->id);
	out_bytes(out, "site", bytes_of_string(reply_actor(reply, &closed->sibling.dot.actor)));
	out_time(out, "written", hlc_wall_ms(closed->sibling.stamp));
	out_bytes(out, "by", bytes_of_string(reply_actor(reply, &closed->by.actor)));
	out_time(out, "closed", hlc_wall_ms(closed->at));
	if (reply->question.full || !json_is_object(tree))
		out_json(out, "value", tree);
	else
		json_decref(tree);
	out_end(out);
}

static bool visit(void *context, struct bytes name, struct bytes value)
{
	struct listing *listing = context;
	struct journal_entry closed;
	char id[40];

	if (!journal_entry_read(listing->reply, name, value, id, &closed))
		return false;
	if (!bytes_equal(closed.key, listing->key) || journal_entry_is_void(&closed) ||
	    (column_is_account(&closed.id) && !listing->reply->question.full))
		return true;
	if (journal_repeats_add(&listing->repeats, listing->reply, name, &closed))
		return !reply_failed(listing->reply);
	if (journal_entry_is_resent(&closed)) {
		listing->is_resent = true;
		return true;
	}
	if (listing->told == listing->reply->question.limit) {
		out_end(&listing->reply->out);
		out_format(&listing->reply->out, "more",
			   "kedge conflicts list --from 'closed:%s'%s", id,
			   reply_site_flag(listing->reply));
		listing->is_full = true;
		return false;
	}
	tell(listing, id, &closed);
	return !reply_failed(listing->reply);
}

size_t journal_entry_list(struct reply *reply, struct bytes key, const struct state *state)
{
	struct listing listing = {.reply = reply, .key = key, .state = state};
	enum err e = engine_records(&reply->inspect->reader, RECORD_JOURNAL, bytes_of(NULL, 0),
				    visit, &listing);

	journal_repeats_fini(&listing.repeats);
	if (listing.told && !listing.is_full)
		out_end(&reply->out);
	if (listing.is_resent)
		out_format(&reply->out, "resent",
			   "a machine that was rolled back or promoted sent a write that may be "
			   "old. If you had deleted the object or a field, delete it again");
	reply_error(reply, e);
	return listing.told + listing.is_resent;
}
