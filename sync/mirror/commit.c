/* SPDX-License-Identifier: Apache-2.0 */
/* commit.c - sends one group of the store to etcd, as one transaction or several (pipeline.c).
 *
 * An etcd transaction may write each key once, and has at most TXN_OPS_MAX operations.  Only the
 * last row of each key is therefore sent.  Three things get transactions of their own:
 *
 *   - before the commit, the delete of an object that is replaced, which watchers must see
 *   - before the commit, data that is too long (overflow.c)
 *   - after the commit, deletes of records beyond the limit, which are harmless while they exist */
#include "sync/mirror/commit.h"

#include "sync/etcd/refusal.h"
#include "sync/mirror/pieces.h"

#include <assert.h>
#include <sys/random.h>

static enum err add_watermark(struct mirror_commit *commit)
{
	struct mirror *mirror = commit->mirror;
	struct kv *put = &commit->puts[commit->put_count];
	bool fits = true;

	pthread_mutex_lock(&mirror->lock);
	commit->watermark = mirror->watermark_number;
	if (mirror->watermark_number != mirror->watermark_stored) {
		fits = arena_copy(&commit->arena, buffer_bytes(&mirror->watermark), &put->value) &&
		       layout_key(mirror->config.site, LAYOUT_RECORDS, WATERMARK_RECORD,
				  &commit->arena, &put->key);
		commit->put_count += fits;
	}
	pthread_mutex_unlock(&mirror->lock);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the watermark");
}

/* --- sending ---------------------------------------------------------------------------------- */

struct etcd_condition commit_head_holds(const struct mirror *mirror,
					char text[LAYOUT_HEAD_BYTES + 1])
{
	return (struct etcd_condition){.key = bytes_of_string(mirror->head_name),
				       .has_value = true,
				       .value = head_encode(&mirror->head, text)};
}

void commit_choose_head(struct mirror *mirror, int64_t number)
{
	mirror->next = mirror->head;
	mirror->next.number = number;
	while (getrandom(&mirror->next.chance, sizeof(mirror->next.chance), 0) !=
	       sizeof(mirror->next.chance))
		;
}

/* A full etcd also refuses the writes of apiservers, until an operator compacts it. */
enum err commit_refused(struct mirror *mirror, enum status status)
{
	enum etcd_refusal refusal = etcd_refusal_of(status, mirror->problem);

	if (refusal == ETCD_UNREACHABLE || refusal == ETCD_OVERLOADED)
		return ERR_AGAIN;
	mirror->is_in_doubt = false;
	if (refusal == ETCD_FULL)
		return ERR_NO_SPACE;
	if (refusal ==
	    ETCD_DENIED) /* reloading the site would not help, and would hide the stall */
		return ERR_AUTH_DENIED;
	if (refusal == ETCD_TOO_LARGE)
		return ERR_REQUEST_TOO_LARGE;
	return mirror_lose(mirror, mirror->problem);
}

/* An apiserver wrote a key of the group first.  That write is imported before the op is retried. */
static enum err overtaken(const struct mirror_commit *commit, const struct etcd_txn_answer *answer)
{
	struct mirror *mirror = commit->mirror;

	for (size_t i = 1; i < commit->condition_count; i++) {
		const struct kv *found = &answer->found[i];
		int64_t version = found->mod_revision;
		struct external_write *external;

		if (version == commit->conditions[i].mod_revision)
			continue;
		external = external_write_new(commit->conditions[i].key,
					      version ? &found->value : NULL,
					      version ? version : answer->revision);
		if (!external)
			return fault(ERR_NOMEM, "a write of an apiserver");
		external_put_first(mirror, external);
	}
	return ERR_OVERTAKEN;
}

/* Sends one transaction that replaces the head.  ret_revision: the etcd revision of the commit. */
static enum err send(struct mirror_commit *commit, int64_t *ret_revision)
{
	struct mirror *mirror = commit->mirror;
	const struct etcd_txn txn = {commit->conditions, commit->condition_count,
				     commit->puts,	 commit->put_count,
				     commit->deletes,	 commit->delete_count};
	struct kv *found = arena_calloc(&commit->arena, commit->condition_count, sizeof(*found));
	char head[LAYOUT_HEAD_BYTES + 1], next[LAYOUT_HEAD_BYTES + 1];
	struct etcd_txn_answer answer;
	enum status status;

	if (!found)
		return fault(ERR_NOMEM, "an answer");
	commit->conditions[0] = commit_head_holds(mirror, head);
	commit->puts[0] = (struct kv){.key = commit->conditions[0].key,
				      .value = head_encode(&mirror->next, next)};
	mirror->is_in_doubt = true;
	commit_check(mirror, &txn);
	status = etcd_txn(mirror->client, &txn, found, &answer, mirror->problem);
	if (status != STATUS_OK)
		return commit_refused(mirror, status);
	mirror->is_in_doubt = false;
	if (!answer.is_done && !bytes_equal(found[0].value, bytes_of_string(next)))
		return bytes_equal(found[0].value, bytes_of_string(head))
			       ? overtaken(commit, &answer)
			       : mirror_lose(mirror, TAKEN_OVER);
	*ret_revision = answer.is_done ? answer.revision : found[0].mod_revision;
	/* Otherwise an earlier attempt succeeded, possibly with another watermark. */
	if (answer.is_done)
		mirror->watermark_stored = commit->watermark;
	mirror->head = mirror->next;
	return ERR_OK;
}

/* --- a commit --------------------------------------------------------------------------------- */

/* The head is the first condition and the first put.  send() fills in both. */
static enum err begin(struct mirror_commit *commit)
{
	enum err e = content_begin(commit);

	commit->condition_count = commit->put_count = 1;
	return e;
}

/* When an object is replaced, etcd's watchers must see the old object's delete.  If apiservers made
 * both writes, watchers have already seen it.
 *
 * The successor may never be written, because this hub stops or an apiserver takes the name.  The
 * key's next write then counts as a client write, and is this delete if there is no other.  A gap
 * is therefore recorded with the delete.  It says that the next write has not seen the object, so
 * the object goes into the journal. */
static enum err delete_first(struct mirror_commit *commit, const struct key_change *change)
{
	struct mirror *mirror = commit->mirror;
	int64_t version = known_version(mirror, change->key), revision = 0;
	enum err e;

	if (!change->needs_delete || !version || external_write_of(mirror, change->key))
		return ERR_OK;
	commit->watermark = mirror->watermark_stored;
	e = begin(commit);
	if (!e)
		e = content_name(commit, LAYOUT_GAPS, change->key,
				 &commit->puts[commit->put_count++].key);
	if (e)
		return e;
	if (!mirror->is_in_doubt)
		commit_choose_head(mirror, mirror->head.number);
	content_condition(commit, change->key, version);
	commit->deletes[commit->delete_count++] = change->key;
	e = send(commit, &revision);
	if (e)
		return e;
	known_find(mirror, change->key)->is_gap = true;
	/* The watch event of this delete counts as new until the group is committed. */
	return known_set(mirror, change->key, 0, revision - 1, 0);
}

/* Leftover records are harmless, so one attempt is enough. */
static void delete_late(struct mirror_commit *commit)
{
	char head[LAYOUT_HEAD_BYTES + 1], problem[STORE_PROBLEM_BYTES];
	struct etcd_txn_answer answer;

	commit->conditions[0] = commit_head_holds(commit->mirror, head);
	for (size_t i = 0; i < commit->late_count; i += TXN_OPS_MAX) {
		size_t left = commit->late_count - i;
		const struct etcd_txn txn = {.conditions = commit->conditions,
					     .condition_count = 1,
					     .deletes = commit->late + i,
					     .delete_count =
						     left < TXN_OPS_MAX ? left : TXN_OPS_MAX};

		commit_check(commit->mirror, &txn);
		(void)etcd_txn(commit->mirror->client, &txn, NULL, &answer, problem);
	}
}

static enum err run(struct mirror_commit *commit)
{
	struct mirror *mirror = commit->mirror;
	int64_t revision = 0;
	enum err e = content_gather(commit);

	for (size_t i = 0; !e && i < commit->change_count; i++)
		e = delete_first(commit, &commit->changes[i]);
	if (!e)
		e = overflow_send(commit);
	if (!e)
		e = begin(commit);
	if (!e)
		e = content_add(commit);
	if (!e && mirror->is_splitting)
		e = pieces_send(commit);
	if (!e)
		e = add_watermark(commit);
	if (e)
		return e;
	if (!mirror->is_in_doubt)
		commit_choose_head(mirror, commit->group->head);
	e = send(commit, &revision);
	if (e)
		return e;
	delete_late(commit);
	e = content_note(commit, revision);
	if (!e)
		pieces_sweep(mirror);
	return e;
}

/* A commit of several objects is not split: its sender tries them one by one instead. */
static bool may_split(const struct mirror_commit *commit)
{
	size_t shown = 0;

	for (size_t i = 0; i < commit->change_count; i++)
		shown += commit->changes[i].is_shown;
	return shown <= 1 && !commit->mirror->is_splitting;
}

/* The old object was deleted, and its successor will not follow.  The delete must be imported
 * before the engine sets the successor aside, or it would count as a delete of the successor. */
static enum err close_gaps(const struct mirror_commit *commit)
{
	for (size_t i = 0; i < commit->change_count; i++) {
		const struct key_change *change = &commit->changes[i];
		const struct known_key *known = known_find(commit->mirror, change->key);
		struct external_write *external;

		if (!change->needs_delete || !known || !known->is_gap || known->mod_revision ||
		    external_write_of(commit->mirror, change->key))
			continue;
		external = external_write_new(change->key, NULL, known->as_of + 1);
		if (!external)
			return fault(ERR_NOMEM, "a delete event");
		external_put_first(commit->mirror, external);
	}
	return ERR_REQUEST_TOO_LARGE;
}

enum err commit_part(struct mirror *mirror, const struct store_group *group,
		     const struct group_part *part)
{
	bool tries_again;
	enum err e;

	do {
		struct mirror_commit commit = {.mirror = mirror, .group = group, .part = *part};

		arena_init(&commit.arena, CALL_ARENA_BYTES_MAX);
		e = run(&commit);
		tries_again = e == ERR_REQUEST_TOO_LARGE && may_split(&commit);
		if (e == ERR_REQUEST_TOO_LARGE && !tries_again)
			e = close_gaps(&commit);
		arena_fini(&commit.arena);
		if (e != ERR_AGAIN) /* a commit that may have arrived is sent again unchanged */
			mirror->is_splitting = tries_again;
	} while (tries_again);
	return e;
}

enum err commit_before(void *context, const struct store_group *group)
{
	struct mirror *mirror = context;
	struct group_part *parts;
	struct arena arena;
	size_t count;
	enum err e;

	if (mirror->is_lost)
		return ERR_BUSY;
	if (!mirror->is_acquired ||
	    (group->head == group->before && !group->state_count && !group->row_count))
		return ERR_OK;
	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	e = pipeline_split(mirror, group, &arena, &parts, &count);
	if (!e)
		e = count > 1 ? pipeline_run(mirror, group, parts, count)
			      : commit_part(mirror, group, parts);
	arena_fini(&arena);
	/* The store commits a group only after etcd has confirmed a head that covers the group. */
	assert(e || (!mirror->is_in_doubt && mirror->head.number >= group->head));
	return e;
}

/* If etcd has a commit that the local store could not write, the next group would reuse its
 * revision.  The site is therefore reloaded. */
enum err commit_after(void *context, enum err committed)
{
	struct mirror *mirror = context;

	if (committed && mirror->is_acquired)
		mirror_lose(mirror,
			    "cannot write to the hub's data directory after etcd accepted a "
			    "commit. The hub reloads the site. Check the free space on its disk");
	return committed;
}
