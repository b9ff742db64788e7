/* SPDX-License-Identifier: Apache-2.0 */
/* overflow.c - sends what does not fit into a commit's transaction in earlier transactions: copies
 * of long values, and journal entries and deleted objects if they are many or long.
 *
 * If the commit never follows, nothing reads such a copy, and the journal has an extra entry.  A
 * hub that has lost the site changes nothing here, and learns of the loss from the commit that
 * follows.  The same holds for a retry of a commit that etcd has already applied. */
#include "sync/mirror/commit.h"

#include <assert.h>

enum err overflow_put(struct mirror_commit *commit, const struct kv *puts, size_t count)
{
	struct mirror *mirror = commit->mirror;
	char head[LAYOUT_HEAD_BYTES + 1];
	const struct etcd_condition condition = commit_head_holds(mirror, head);
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = puts, .put_count = count};
	struct etcd_txn_answer answer;
	struct kv found;
	enum status status;

	if (!mirror->is_in_doubt)
		commit_choose_head(mirror, commit->group->head);
	mirror->is_in_doubt = true;
	commit_check(mirror, &txn);
	status = etcd_txn(mirror->client, &txn, &found, &answer, mirror->problem);
	return status == STATUS_OK ? ERR_OK : commit_refused(mirror, status);
}

/* --- copies ----------------------------------------------------------------------------------- */

/* Writes to the slot that does not hold the valid copy. */
static enum err send_copy(struct mirror_commit *commit, struct key_change *change)
{
	const struct known_key *known = known_find(commit->mirror, change->key);
	struct kv put = {.lease = 0};
	enum err e;

	change->copy = change->copy == LAYOUT_COPIES ? LAYOUT_OTHER_COPIES : LAYOUT_COPIES;
	assert(!known || known->copy != change->copy);
	e = content_name(commit, change->copy, change->key, &put.key);
	if (!e)
		e = key_copy_encode(change->shown.value, &commit->arena, &put.value);
	if (!e)
		e = overflow_put(commit, &put, 1);
	if (e != ERR_REQUEST_TOO_LARGE)
		return e;
	change->copy = 0; /* the value alone may fit */
	return ERR_OK;
}

static enum err send_copies(struct mirror_commit *commit)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < commit->change_count; i++) {
		struct key_change *change = &commit->changes[i];
		const struct known_key *known = known_find(commit->mirror, change->key);

		change->copy = known ? known->copy : 0;
		if (!change->is_shown)
			continue;
		if (!change->shown.tombstone && change->shown.value.size > LAYOUT_COPY_BYTES_MAX)
			e = send_copy(commit, change);
		else
			change->copy = 0;
	}
	return e;
}

/* --- the journal ------------------------------------------------------------------------------ */

/* An object can have a journal entry for each of its fields.  A key needs up to three operations:
 * its value, its record, and the delete of a gap. */
static bool has_room(const struct mirror_commit *commit)
{
	const struct group_part *part = &commit->part;
	size_t bytes = 0;

	for (size_t i = 0; i < commit->change_count; i++)
		bytes += commit->changes[i].shown.value.size + commit->changes[i].newest.meta.size;
	for (size_t i = part->state; i < part->state_end; i++)
		bytes += commit->group->states[i].value.size;
	return bytes <= LAYOUT_COPY_BYTES_MAX &&
	       3 * commit->change_count + part->state_end - part->state + OWN_OPS <= TXN_OPS_MAX;
}

static enum err send_journal(struct mirror_commit *commit)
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
			e = overflow_put(commit, puts, count);
			count = 0;
			bytes = state->value.size;
		}
		puts[count] = (struct kv){.value = state->value};
		if (!e)
			e = content_record_name(commit, state->name, &puts[count++].key);
	}
	return e || !count ? e : overflow_put(commit, puts, count);
}

enum err overflow_send(struct mirror_commit *commit)
{
	enum err e = send_copies(commit);

	if (e || (has_room(commit) && !commit->mirror->is_splitting))
		return e;
	return send_journal(commit);
}
