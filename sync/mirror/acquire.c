/* SPDX-License-Identifier: Apache-2.0 */
/* take.c - how a hub takes a site: it writes itself into the head, so that whatever others have
 * under way fails, and makes the site's store anew from what the etcd has at that moment.
 *
 * The store has states and no log, as one that pruned it.  Where a value is another than the one
 * that the record of its key is about, an apiserver has written and nobody has taken it in: that
 * comes as an event, when the engine is there. */
#include "sync/mirror/find.h"

#include "shim/store/schema.h"
#include "sync/mirror/fill.h"
#include "sync/mirror/pieces.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST_REVISION 1000 /* of a new site's store */

/* --- the head --------------------------------------------------------------------------------- */

/* Until nobody comes between. */
static enum err take_head(struct mirror *mirror, struct etcd_client *client, int64_t *ret_revision,
			  char *problem)
{
	char old[PLACE_HEAD_BYTES + 1] = "", next[PLACE_HEAD_BYTES + 1];
	struct etcd_condition condition = {.key = bytes_of_string(mirror->head_name)};
	struct kv put = {.key = condition.key}, found;
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = &put, .put_count = 1};
	struct etcd_txn_answer answer = {.is_done = false};

	mirror->head.number = 1;
	while (!answer.is_done) {
		commit_draw(mirror, mirror->head.number);
		snprintf(mirror->next.leader, sizeof(mirror->next.leader), "%s",
			 mirror->config.leader);
		put.value = head_encode(&mirror->next, next);
		if (etcd_txn(client, &txn, &found, &answer, problem) != STATUS_OK)
			return ERR_STOPPED;
		if (answer.is_done || bytes_equal(found.value, put.value))
			break; /* a try before had arrived */
		if (!head_decode(found.value, &mirror->head))
			return schema_problem(
				problem, ERR_MALFORMED,
				"cannot decode the head record of site %s in etcd. Check that only "
				"kedge hubs write below " PLACE_STATES,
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
	if (mirror->is_taken)
		mirror->config.on_head(mirror->config.context);
}

static enum err folder_make(const char *path, char *problem)
{
	DIR *folder;
	const struct dirent *entry;

	if (mkdir(path, 0700) && errno != EEXIST)
		return schema_problem(problem, ERR_STORAGE, "cannot create directory %s: %s", path,
				      strerror(errno));
	folder = opendir(path);
	if (!folder)
		return schema_problem(problem, ERR_STORAGE, "cannot read directory %s: %s", path,
				      strerror(errno));
	while ((entry = readdir(folder)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
		    unlinkat(dirfd(folder), entry->d_name, 0))
			break;
	closedir(folder);
	return entry ? schema_problem(problem, ERR_STORAGE, "cannot empty directory %s: %s", path,
				      strerror(errno))
		     : ERR_OK;
}

static enum err store_make(struct mirror *mirror, char *problem)
{
	struct store_config config = {
		.quota_bytes = -1,
		.no_fsync = true, /* the etcd has it */
		.clock = &clock_system,
		.listener = {.on_commit = on_commit, .context = mirror},
		.stamp = outside_hook(mirror),
		.consent = {.before_commit = commit_ask,
			    .after_commit = commit_end,
			    .context = mirror},
	};
	enum err e;

	if (asprintf(&mirror->folder, "%s/%s", mirror->config.folder, mirror->config.site) < 0) {
		mirror->folder = NULL;
		return fault(ERR_NOMEM, "a path");
	}
	config.data_dir = mirror->folder;
	(void)mkdir(mirror->config.folder, 0700); /* else the next one says why */
	e = folder_make(mirror->folder, problem);
	if (!e)
		e = store_open(&config, &mirror->store, problem);
	return e ? e : store_reader_new(mirror->store, &mirror->reader);
}

/* --- what sync knows -------------------------------------------------------------------------- */

/* Revisions go on where the last hub stopped.  What is filled in takes some, too, and must not pass
 * for the site's log.  So those of a new site begin high enough: had they to go on behind what was
 * filled in, the site would count writes as taken in that its etcd has lost with a restore. */
static enum err jump(struct mirror *mirror)
{
	int64_t filled = store_settled(mirror->store), number = mirror->head.number;
	struct op op = {.kind = OP_JUMP, .in.jump = {.revision = number}};

	if (number <= filled)
		op.in.jump.revision = number > 1 ? filled + 1 : FIRST_REVISION;
	return fill_run(mirror->store, &op);
}

static enum err on_key(void *context, struct bytes key, int64_t version, bool is_live,
		       enum place_part copy)
{
	enum err e = known_set(context, key, is_live ? version : 0, version);

	if (!e)
		known_find(context, key)->copy = copy;
	return e;
}

/* Before on_key() of the same key. */
static enum err on_gap(void *context, struct bytes key)
{
	enum err e = known_set(context, key, 0, 0);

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

enum err mirror_take(struct mirror *mirror, struct etcd_client *client,
		     char problem[STORE_PROBLEM_BYTES])
{
	int64_t revision = 0;
	enum err e = take_head(mirror, client, &revision, problem);

	if (!e)
		e = store_make(mirror, problem);
	if (!e)
		e = read_states(mirror, client, revision, problem);
	if (!e)
		e = find_missed(mirror, client, revision, problem);
	mirror->is_taken = !e;
	return e;
}
