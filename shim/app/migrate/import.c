/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/import.h"

#include "shim/app/cli/stopped_server.h"
#include "shim/app/migrate/progress.h"
#include "shim/base/plain.h"
#include "shim/base/problem.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/snapshot/intake.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/seen.h"

#include <stdio.h>

struct import {
	struct source *source;
	struct new_data data;
	struct progress progress;
	struct tally theirs; /* read a second time */
	struct tally ours;   /* read back from the disk */
	int64_t leases;
};

static enum err copy_key(void *context, const struct kv *kv, char *problem)
{
	struct import *import = context;

	progress_step(&import->progress, kv);
	return intake_key(&import->data, kv, problem);
}

static enum err copy_lease(void *context, int64_t id, int64_t ttl_seconds, char *problem)
{
	struct import *import = context;

	return intake_lease(&import->data, id, ttl_seconds, problem);
}

static enum err count_theirs(void *context, const struct kv *kv, char *problem)
{
	struct import *import = context;

	(void)problem;
	progress_step(&import->progress, kv);
	tally_add(&import->theirs, kv);
	return ERR_OK;
}

static void count_ours(void *context, const struct kv *kv)
{
	tally_add(&((struct import *)context)->ours, kv);
}

static enum err copy(struct import *import, char *problem)
{
	const struct sink sink = {.key = copy_key, .lease = copy_lease, .context = import};
	struct source *source = import->source;
	enum err e;

	progress_begin(&import->progress, "reading", source->keys);
	e = source->read(source, &sink, problem);
	progress_end(&import->progress);
	if (!e && !import->progress.keys && source->prefix[0])
		return prefix_unknown(source->name, source->prefix, problem);
	if (!e && !import->progress.keys)
		source_remark(source, EXTENT_UNSURE,
			      "%s contains no keys. Check that it is the datastore that the API "
			      "servers use.",
			      source->name);
	return e ? e
		 : intake_settle_leases(&import->data, source->prefix[0] != 0, &import->leases,
					problem);
}

static enum err compare(struct import *import, char *problem)
{
	const struct sink sink = {.key = count_theirs, .context = import};
	struct source *source = import->source;
	enum err e = intake_read_back(&import->data, count_ours, import, problem);

	if (e)
		return e;
	progress_begin(&import->progress, "comparing", source->keys);
	e = source->read_again(source, &sink, problem);
	progress_end(&import->progress);
	if (e || tally_equal(&import->ours, &import->theirs))
		return e;
	return problem_say(problem, ERR_DAMAGED,
			   "cannot verify the import: the written data differs from %s (%lld of "
			   "%lld keys, %lld of %lld bytes). Check the memory and disks of both "
			   "machines, and import again",
			   source->name, (long long)import->ours.keys,
			   (long long)import->theirs.keys, (long long)import->ours.bytes,
			   (long long)import->theirs.bytes);
}

enum err import_remove_unused(const char *data_dir, char problem[STORE_PROBLEM_BYTES])
{
	const struct data_roles roles = data_roles_of(data_dir);
	int lock_fd = -1;
	enum err e;

	if (roles.is_site || roles.is_hub || roles.is_member || seen_read(data_dir).revision > 1 ||
	    !unused_store_is_in(data_dir))
		return ERR_OK;
	e = stopped_server_lock(data_dir, &lock_fd, problem);
	if (!e && unused_store_is_in(data_dir))
		unused_store_remove(data_dir);
	datadir_unlock(lock_fd);
	return e;
}

enum err import_run(struct source *source, const char *data_dir, int64_t bump_revision,
		    struct imported *ret_imported, char problem[STORE_PROBLEM_BYTES])
{
	struct import import = {.source = source};
	int64_t head = 0;
	enum err e = intake_open(&import.data, data_dir, problem);

	if (e)
		return e;
	if (import.data.found_part)
		plain_line(stderr, "an earlier import into %s was interrupted; starting over",
			   data_dir);
	if (source->read_users)
		source->read_users(source, data_dir);
	e = copy(&import, problem);
	if (!e)
		e = compare(&import, problem);
	if (!e && source->users.size)
		e = intake_users(&import.data, buffer_bytes(&source->users), problem);
	if (!e)
		e = intake_finish(&import.data, source->revision, bump_revision, &head, problem);
	new_data_fini(&import.data);
	tally_fini(&import.ours);
	tally_fini(&import.theirs);
	if (!e)
		*ret_imported = (struct imported){import.ours, import.leases, head};
	return e;
}
