/* SPDX-License-Identifier: Apache-2.0 */
/* acquire.c - takes a site over.  The hub writes its name into the head, which makes pending
 * commits of other hubs fail.  It then creates the site's store from the contents of etcd at that
 * revision.
 *
 * The new store has states but no log, like a store whose log was pruned.  If a value differs from
 * the one that its key's record describes, an apiserver wrote it and no hub has imported it.  That
 * write is queued, and is imported when the engine is ready. */
#include "sync/mirror/audit.h"

#include "shim/base/problem.h"
#include "shim/store/scratch.h"
#include "sync/mirror/fill.h"
#include "sync/mirror/pieces.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST_REVISION 1000 /* of the store of a new site */

/* --- the head --------------------------------------------------------------------------------- */

/* Retries until no other hub changes the head in between. */
static enum err acquire_head(struct mirror *mirror, struct etcd_client *client,
			     int64_t *ret_revision, char *problem)
{
	char old[LAYOUT_HEAD_BYTES + 1] = "", next[LAYOUT_HEAD_BYTES + 1];
	struct etcd_condition condition = {.key = bytes_of_string(mirror->head_name)};
	struct kv put = {.key = condition.key}, found;
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = &put, .put_count = 1};
	struct etcd_txn_answer answer = {.is_done = false};

	mirror->head.number = 1;
	while (!answer.is_done) {
		commit_choose_head(mirror, mirror->head.number);
		snprintf(mirror->next.leader, sizeof(mirror->next.leader), "%s",
			 mirror->config.leader);
		put.value = head_encode(&mirror->next, next);
		if (etcd_txn(client, &txn, &found, &answer, problem) != STATUS_OK)
			return ERR_STOPPED;
		if (answer.is_done || bytes_equal(found.value, put.value))
			break; /* an earlier attempt had succeeded */
		if (!head_decode(found.value, &mirror->head))
			return problem_say(
				problem, ERR_MALFORMED,
				"cannot decode the head record of site %s in etcd. Check that only "
				"kedge hubs write below " LAYOUT_STATES,
				mirror->config.site);
		snprintf(old, sizeof(old), "%.*s", (int)found.value.size,
			 (const char *)found.value.data);
		condition.value = bytes_of_string(old);
		condition.has_value = true;
	}
	mirror->head = mirror->next;
	*ret_revision = answer.revision;
	return ERR_OK;
}

/* --- the store -------------------------------------------------------------------------------- */

static void on_commit(void *context, const struct store_commit *commit)
{
	struct mirror *mirror = context;

	store_commit_publish(commit);
	if (mirror->is_acquired)
		mirror->config.on_head(mirror->config.context);
}

static enum err folder_make(const char *path, char *problem)
{
	DIR *folder;
	const struct dirent *entry;

	if (mkdir(path, 0700) && errno != EEXIST)
		return problem_say(problem, ERR_STORAGE, "cannot create directory %s: %s", path,
				   strerror(errno));
	folder = opendir(path);
	if (!folder)
		return problem_say(problem, ERR_STORAGE, "cannot read directory %s: %s", path,
				   strerror(errno));
	while ((entry = readdir(folder)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
		    unlinkat(dirfd(folder), entry->d_name, 0))
			break;
	closedir(folder);
	return entry ? problem_say(problem, ERR_STORAGE, "cannot empty directory %s: %s", path,
				   strerror(errno))
		     : ERR_OK;
}

void acquire_remove_folder(const char *path)
{
	char problem[STORE_PROBLEM_BYTES];

	if (!folder_make(path, problem))
		rmdir(path);
}

static enum err store_make(struct mirror *mirror, char *problem)
{
	struct store_config config = {
		.quota_bytes = -1,
		.no_fsync = true, /* etcd provides durability */
		.clock = &clock_system,
		.listener = {.on_commit = on_commit, .context = mirror},
		.stamp = external_hook(mirror),
		.consent = {.before_commit = commit_before,
			    .after_commit = commit_after,
			    .context = mirror},
	};
	enum err e;

	if (asprintf(&mirror->folder, "%s/%s", mirror->config.folder, mirror->config.site) < 0) {
		mirror->folder = NULL;
		return fault(ERR_NOMEM, "a path");
	}
	config.data_dir = mirror->folder;
	(void)mkdir(mirror->config.folder, 0700); /* folder_make() reports a failure */
	e = folder_make(mirror->folder, problem);
	if (!e)
		e = store_open_scratch(&config, &mirror->store, problem);
	return e ? e : store_reader_new(mirror->store, &mirror->reader);
}

/* --- the sync state --------------------------------------------------------------------------- */

/* Revisions continue where the last hub stopped.  Loading also uses revisions, which must not be
 * mistaken for the site's log.  A new site therefore starts high enough.  If its revisions had to
 * continue after the loaded ones, the site would count writes as received that a restore of etcd
 * has lost. */
static enum err jump(struct mirror *mirror)
{
	int64_t filled = store_settled(mirror->store), number = mirror->head.number;
	struct op op = {.kind = OP_JUMP, .in.jump = {.revision = number}};

	if (number <= filled)
		op.in.jump.revision = number > 1 ? filled + 1 : FIRST_REVISION;
	return fill_run(mirror->store, &op);
}

static enum err on_key(void *context, const struct filled_key *filled)
{
	enum err e = known_set(context, filled->key, filled->is_live ? filled->version : 0,
			       filled->version, filled->value_bytes);

	if (!e)
		known_find(context, filled->key)->copy = filled->copy;
	return e;
}

/* Called before on_key() for the same key. */
static enum err on_gap(void *context, struct bytes key)
{
	enum err e = known_set(context, key, 0, 0, 0);

	if (!e)
		known_find(context, key)->is_gap = true;
	return e;
}

static enum err on_watermark(void *context, struct bytes watermark)
{
	struct mirror *mirror = context;

	return buffer_append(&mirror->watermark, watermark) ? ERR_OK
							    : fault(ERR_NOMEM, "the watermark");
}

static enum err on_pieces(void *context, const struct reference *reference, struct bytes record)
{
	return pieces_add(context, reference, record);
}

static enum err read_states(struct mirror *mirror, struct etcd_client *client, int64_t revision,
			    char *problem)
{
	const struct fill_config config = {
		.store = mirror->store,
		.site = mirror->config.site,
		.on_key = on_key,
		.on_gap = on_gap,
		.on_watermark = on_watermark,
		.on_pieces = on_pieces,
		.context = mirror,
	};
	enum err e = fill_store(&config, client, revision, problem);

	return e ? e : jump(mirror);
}

enum err mirror_acquire(struct mirror *mirror, struct etcd_client *client,
			char problem[STORE_PROBLEM_BYTES])
{
	int64_t revision = 0;
	enum err e;

	assert(!mirror->store);
	e = acquire_head(mirror, client, &revision, problem);
	if (!e)
		e = store_make(mirror, problem);
	if (!e)
		e = read_states(mirror, client, revision, problem);
	if (!e)
		e = audit_find_missed(mirror, client, revision, problem);
	mirror->is_acquired = !e;
	return e;
}
