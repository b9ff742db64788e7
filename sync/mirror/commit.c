/* SPDX-License-Identifier: Apache-2.0 */
/* commit.c - one group of the store as a transaction of the etcd, or several (flight.c).
 *
 * An etcd takes each key once in a transaction, and TXN_OPS_MAX operations.  So of the rows of one
 * key the last one counts.  Three things go before or after it, in transactions of their own: the
 * delete of an object in whose place another one comes, which watchers must see; what is too long
 * (ahead.c); and deletes of records beyond that number, which harm nobody while they are there. */
#include "sync/mirror/commit.h"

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
	if (status == STATUS_UNAVAILABLE || status == STATUS_DEADLINE_EXCEEDED ||
	    strstr(mirror->problem, "too many requests"))
		return ERR_AGAIN;
	mirror->is_asked = false;
	if (strstr(mirror->problem, "space exceeded"))
		return ERR_NO_SPACE;
	if (strstr(mirror->problem, "too large") || strstr(mirror->problem, "larger than max") ||
	    strstr(mirror->problem, "too many operations"))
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
			return fault(ERR_NOMEM, "what an apiserver wrote");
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
			       : mirror_lose(mirror, "another hub has taken the site");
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
	return content_note(commit, revision);
}

enum err commit_part(struct mirror *mirror, const struct store_group *group,
		     const struct part *part)
{
	struct commit commit = {.mirror = mirror, .group = group, .part = *part};
	enum err e;

	arena_init(&commit.arena, CALL_ARENA_BYTES_MAX);
	e = run(&commit);
	arena_fini(&commit.arena);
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
			    "this hub's data folder could not be written (is its disk full?)"
			    " when the etcd had a commit already; the site is read anew");
	return committed;
}
