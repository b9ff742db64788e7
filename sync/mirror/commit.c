/* SPDX-License-Identifier: Apache-2.0 */
/* commit.c - one group of the store as a transaction of the etcd, or several (flight.c).
 *
 * An etcd takes each key once in a transaction, and TXN_OPS_MAX operations.  So of the rows of one
 * key the last one counts.  Three things go before or after it, in transactions of their own: the
 * delete of an object in whose place another one comes, which watchers must see; what is too long
 * (ahead.c); and deletes of records beyond that number, which harm nobody while they are there. */
#include "sync/mirror/commit.h"

#include "sync/etcd/refusal.h"
#include "sync/mirror/pieces.h"

#include <sys/random.h>

static enum err add_watermark(struct commit *commit)
{
	struct mirror *mirror = commit->mirror;
	struct kv *put = &commit->puts[commit->put_count];
	bool fits = true;

	pthread_mutex_lock(&mirror->lock);
	commit->watermark = mirror->watermark_number;
	if (mirror->watermark_number != mirror->watermark_stored) {
		fits = arena_copy(&commit->arena, buffer_bytes(&mirror->watermark), &put->value) &&
		       place_name(mirror->config.site, PLACE_RECORDS, WATERMARK_RECORD,
				  &commit->arena, &put->key);
		commit->put_count += fits;
	}
	pthread_mutex_unlock(&mirror->lock);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the watermark");
}

/* --- sending ---------------------------------------------------------------------------------- */

struct etcd_condition commit_head_holds(const struct mirror *mirror,
					char text[PLACE_HEAD_BYTES + 1])
{
	return (struct etcd_condition){.key = bytes_of_string(mirror->head_name),
				       .has_value = true,
				       .value = head_encode(&mirror->head, text)};
}

void commit_draw(struct mirror *mirror, int64_t number)
{
	mirror->next = mirror->head;
	mirror->next.number = number;
	while (getrandom(&mirror->next.chance, sizeof(mirror->next.chance), 0) !=
	       sizeof(mirror->next.chance))
		;
}

/* An etcd that has no room takes nothing from apiservers either, until somebody compacts it. */
enum err commit_refused(struct mirror *mirror, enum status status)
{
	enum etcd_refusal refusal = etcd_refusal_of(status, mirror->problem);

	if (refusal == ETCD_UNREACHABLE || refusal == ETCD_OVERLOADED)
		return ERR_AGAIN;
	mirror->is_asked = false;
	if (refusal == ETCD_FULL)
		return ERR_NO_SPACE;
	if (refusal ==
	    ETCD_DENIED) /* reloading the site would not help, and would hide the stall */
		return ERR_AUTH_DENIED;
	if (refusal == ETCD_TOO_LARGE)
		return ERR_REQUEST_TOO_LARGE;
	return mirror_lose(mirror, mirror->problem);
}

/* Somebody else wrote a key of the group first: that is taken in before it is tried again. */
static enum err overtaken(const struct commit *commit, const struct etcd_txn_answer *answer)
{
	struct mirror *mirror = commit->mirror;

	for (size_t i = 1; i < commit->condition_count; i++) {
		const struct kv *found = &answer->found[i];
		int64_t version = found->mod_revision;
		struct outside *outside;

		if (version == commit->conditions[i].mod_revision)
			continue;
		outside = outside_new(commit->conditions[i].key, version ? &found->value : NULL,
				      version ? version : answer->revision);
		if (!outside)
			return fault(ERR_NOMEM, "a write of an apiserver");
		outside_put_first(mirror, outside);
	}
	return ERR_OVERTAKEN;
}

/* One transaction that replaces the head; ret_revision: the etcd's. */
static enum err send(struct commit *commit, int64_t *ret_revision)
{
	struct mirror *mirror = commit->mirror;
	const struct etcd_txn txn = {commit->conditions, commit->condition_count,
				     commit->puts,	 commit->put_count,
				     commit->deletes,	 commit->delete_count};
	struct kv *found = arena_calloc(&commit->arena, commit->condition_count, sizeof(*found));
	char head[PLACE_HEAD_BYTES + 1], next[PLACE_HEAD_BYTES + 1];
	struct etcd_txn_answer answer;
	enum status status;

	if (!found)
		return fault(ERR_NOMEM, "an answer");
	commit->conditions[0] = commit_head_holds(mirror, head);
	commit->puts[0] = (struct kv){.key = commit->conditions[0].key,
				      .value = head_encode(&mirror->next, next)};
	mirror->is_asked = true;
	status = etcd_txn(mirror->client, &txn, found, &answer, mirror->problem);
	if (status != STATUS_OK)
		return commit_refused(mirror, status);
	mirror->is_asked = false;
	if (!answer.is_done && !bytes_equal(found[0].value, bytes_of_string(next)))
		return bytes_equal(found[0].value, bytes_of_string(head))
			       ? overtaken(commit, &answer)
			       : mirror_lose(mirror, TAKEN_OVER);
	*ret_revision = answer.is_done ? answer.revision : found[0].mod_revision;
	if (answer.is_done) /* else what arrived was a try before, maybe with another one */
		mirror->watermark_stored = commit->watermark;
	mirror->head = mirror->next;
	return ERR_OK;
}

/* --- a commit --------------------------------------------------------------------------------- */

/* The head comes first, among conditions and puts: send() fills it in. */
static enum err begin(struct commit *commit)
{
	enum err e = content_begin(commit);

	commit->condition_count = commit->put_count = 1;
	return e;
}

/* Watchers of the etcd must see the old object go; where apiservers did both, they have.  The rest
 * may never come, for this hub ends or an apiserver takes the name.  Then the key's next write is a
 * client's, this delete if there is no other.  So a gap is noted with it: that write has not seen
 * the object, which goes into the journal. */
static enum err delete_first(struct commit *commit, const struct change *change)
{
	struct mirror *mirror = commit->mirror;
	int64_t version = known_version(mirror, change->key), revision;
	enum err e;

	if (!change->goes_first || !version || outside_of(mirror, change->key))
		return ERR_OK;
	commit->watermark = mirror->watermark_stored;
	e = begin(commit);
	if (!e)
		e = content_name(commit, PLACE_GAPS, change->key,
				 &commit->puts[commit->put_count++].key);
	if (e)
		return e;
	if (!mirror->is_asked)
		commit_draw(mirror, mirror->head.number);
	content_condition(commit, change->key, version);
	commit->deletes[commit->delete_count++] = change->key;
	e = send(commit, &revision);
	if (e)
		return e;
	known_find(mirror, change->key)->is_gap = true;
	/* The event of it is news until the group is there. */
	return known_set(mirror, change->key, 0, revision - 1);
}

/* Nobody misses them, so one try will do. */
static void delete_late(struct commit *commit)
{
	char head[PLACE_HEAD_BYTES + 1], problem[STORE_PROBLEM_BYTES];
	struct etcd_txn_answer answer;

	commit->conditions[0] = commit_head_holds(commit->mirror, head);
	for (size_t i = 0; i < commit->late_count; i += TXN_OPS_MAX) {
		size_t left = commit->late_count - i;
		const struct etcd_txn txn = {.conditions = commit->conditions,
					     .condition_count = 1,
					     .deletes = commit->late + i,
					     .delete_count =
						     left < TXN_OPS_MAX ? left : TXN_OPS_MAX};

		(void)etcd_txn(commit->mirror->client, &txn, NULL, &answer, problem);
	}
}

static enum err run(struct commit *commit)
{
	struct mirror *mirror = commit->mirror;
	int64_t revision;
	enum err e = content_gather(commit);

	for (size_t i = 0; !e && i < commit->change_count; i++)
		e = delete_first(commit, &commit->changes[i]);
	if (!e)
		e = ahead_send(commit);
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
	if (!mirror->is_asked)
		commit_draw(mirror, commit->group->head);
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
static bool may_split(const struct commit *commit)
{
	size_t shown = 0;

	for (size_t i = 0; i < commit->change_count; i++)
		shown += commit->changes[i].is_shown;
	return shown <= 1 && !commit->mirror->is_splitting;
}

/* The old object was deleted, and its successor will not follow.  The delete must be taken in
 * before the engine sets the successor aside, or it would count as a delete of the successor. */
static enum err close_gaps(const struct commit *commit)
{
	for (size_t i = 0; i < commit->change_count; i++) {
		const struct change *change = &commit->changes[i];
		const struct known *known = known_find(commit->mirror, change->key);
		struct outside *outside;

		if (!change->goes_first || !known || !known->is_gap || known->mod_revision ||
		    outside_of(commit->mirror, change->key))
			continue;
		outside = outside_new(change->key, NULL, known->as_of + 1);
		if (!outside)
			return fault(ERR_NOMEM, "a delete event");
		outside_put_first(commit->mirror, outside);
	}
	return ERR_REQUEST_TOO_LARGE;
}

enum err commit_part(struct mirror *mirror, const struct store_group *group,
		     const struct part *part)
{
	bool tries_again;
	enum err e;

	do {
		struct commit commit = {.mirror = mirror, .group = group, .part = *part};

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

enum err commit_ask(void *context, const struct store_group *group)
{
	struct mirror *mirror = context;
	struct part *parts;
	struct arena arena;
	size_t count;
	enum err e;

	if (mirror->is_lost)
		return ERR_BUSY;
	if (!mirror->is_taken ||
	    (group->head == group->before && !group->state_count && !group->row_count))
		return ERR_OK;
	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	e = flight_cut(mirror, group, &arena, &parts, &count);
	if (!e)
		e = count > 1 ? flight_run(mirror, group, parts, count)
			      : commit_part(mirror, group, parts);
	arena_fini(&arena);
	return e;
}

/* What the etcd has, and the store had no room for, would be named once more by the same revision:
 * the next group would have it. */
enum err commit_end(void *context, enum err committed)
{
	struct mirror *mirror = context;

	if (committed && mirror->is_taken)
		mirror_lose(mirror,
			    "cannot write to the hub's data directory after etcd accepted a "
			    "commit. The hub reloads the site. Check the free space on its disk");
	return committed;
}
