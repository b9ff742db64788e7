/* SPDX-License-Identifier: Apache-2.0 */
/* ahead.c - what does not fit into a commit's transaction goes before it, in some of its own:
 * copies of long values, and many or long entries of the journal.
 *
 * Should the commit never come, nobody reads such a copy, and the journal has an entry too many.
 * Who has lost the site changes nothing here, and hears of it with what comes next; so does who had
 * asked for all of it before. */
#include "sync/mirror/commit.h"

enum err ahead_put(struct commit *commit, const struct kv *puts, size_t count)
{
	struct mirror *mirror = commit->mirror;
	char head[PLACE_HEAD_BYTES + 1];
	const struct etcd_condition condition = commit_head_holds(mirror, head);
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = puts, .put_count = count};
	struct etcd_txn_answer answer;
	struct kv found;
	enum status status;

	if (!mirror->is_asked)
		commit_draw(mirror, commit->group->head);
	mirror->is_asked = true;
	status = etcd_txn(mirror->client, &txn, &found, &answer, mirror->problem);
	return status == STATUS_OK ? ERR_OK : commit_refused(mirror, status);
}

/* --- copies ----------------------------------------------------------------------------------- */

/* It takes the place that does not count. */
static enum err send_copy(struct commit *commit, struct change *change)
{
	struct kv put = {.lease = 0};
	enum err e;

	change->copy = change->copy == PLACE_COPIES ? PLACE_OTHER_COPIES : PLACE_COPIES;
	e = content_name(commit, change->copy, change->key, &put.key);
	if (!e)
		e = key_copy_encode(change->shown.value, &commit->arena, &put.value);
	if (!e)
		e = ahead_put(commit, &put, 1);
	if (e != ERR_REQUEST_TOO_LARGE)
		return e;
	change->copy = 0; /* the value alone may fit */
	return ERR_OK;
}

static enum err send_copies(struct commit *commit)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < commit->change_count; i++) {
		struct change *change = &commit->changes[i];
		const struct known *known = known_find(commit->mirror, change->key);

		change->copy = known ? known->copy : 0;
		if (!change->is_shown)
			continue;
		if (!change->shown.tombstone && change->shown.value.size > PLACE_COPY_BYTES_MAX)
			e = send_copy(commit, change);
		else
			change->copy = 0;
	}
	return e;
}

/* --- the journal ------------------------------------------------------------------------------ */

/* An object has an entry for each of its columns.  A key takes its value, its record, and the end
 * of a gap. */
static bool has_room(const struct commit *commit)
{
	const struct part *part = &commit->part;
	size_t bytes = 0;

	for (size_t i = 0; i < commit->change_count; i++)
		bytes += commit->changes[i].shown.value.size + commit->changes[i].newest.meta.size;
	for (size_t i = part->state; i < part->state_end; i++)
		bytes += commit->group->states[i].value.size;
	return bytes <= PLACE_COPY_BYTES_MAX &&
	       3 * commit->change_count + part->state_end - part->state + OWN_OPS <= TXN_OPS_MAX;
}

static enum err send_journal(struct commit *commit)
{
	struct kv puts[TXN_OPS_MAX];
	size_t count = 0, bytes = 0;
	enum err e = ERR_OK;

	commit->is_journal_ahead = true;
	for (size_t i = commit->part.state; !e && i < commit->part.state_end; i++) {
		const struct group_state *state = &commit->group->states[i];

		if (!content_may_go_ahead(commit, state))
			continue;
		bytes += state->value.size;
		if (count == TXN_OPS_MAX || (count && bytes > PIECE_BYTES_MAX)) {
			e = ahead_put(commit, puts, count);
			count = 0;
			bytes = state->value.size;
		}
		puts[count] = (struct kv){.value = state->value};
		if (!e)
			e = content_record_name(commit, state->name, &puts[count++].key);
	}
	return e || !count ? e : ahead_put(commit, puts, count);
}

enum err ahead_send(struct commit *commit)
{
	enum err e = send_copies(commit);

	if (e || (has_room(commit) && !commit->mirror->is_splitting))
		return e;
	return send_journal(commit);
}
