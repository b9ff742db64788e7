/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/kine_export.h"

#include "shim/app/migrate/heartbeat.h"
#include "shim/app/migrate/kine_rows.h"
#include "shim/app/migrate/leases.h"
#include "shim/app/migrate/progress.h"
#include "shim/app/migrate/source.h"
#include "shim/base/problem.h"
#include "shim/store/files/new_data.h"

struct kine_export {
	const struct kine_order *order;
	struct live *live;
	struct leases leases;
	struct kine_rows rows;
	struct heartbeat heartbeat;
	struct progress progress;
	struct tally theirs; /* read back from the file */
	struct kine_exported result;
};

/* --- writing ---------------------------------------------------------------------------------- */

static bool is_wanted(const struct kine_export *export, struct bytes key)
{
	return prefix_has(export->order->prefix, key) && !kine_rows_is_own(key);
}

static enum err on_key(void *context, const struct kv *kv, char *problem)
{
	struct kine_export *export = context;
	struct kv row = *kv;
	enum err e;

	if (!is_wanted(export, kv->key))
		return ERR_OK;
	heartbeat_key(&export->heartbeat, kv->key);
	row.lease = leases_ttl(&export->leases, kv->lease);
	e = kine_rows_add(&export->rows, &row, problem);
	if (e)
		return e;
	export->result.moved += row.mod_revision != kv->mod_revision;
	tally_add(&export->result.tally, &row);
	progress_step(&export->progress, kv);
	return ERR_OK;
}

static enum err write_all(struct kine_export *export, char *problem)
{
	struct kine_exported *result = &export->result;
	int64_t newest;
	enum err e = kine_rows_open(&export->rows, export->order->path, problem);

	if (e)
		return e;
	progress_begin(&export->progress, "writing", live_count(export->live));
	e = live_keys(export->live, on_key, export, problem);
	progress_end(&export->progress);
	if (!e && !result->tally.keys && export->order->prefix[0])
		return prefix_unknown(export->order->data_dir, export->order->prefix, problem);
	newest =
		export->rows.revision > result->revision ? export->rows.revision : result->revision;
	if (!e)
		e = new_data_head(newest, export->order->bump_revision, &result->head, problem);
	return e ? e : kine_rows_end(&export->rows, result->head, problem);
}

/* --- comparing -------------------------------------------------------------------------------- */

static enum err on_theirs(void *context, const struct kv *kv, char *problem)
{
	struct kine_export *export = context;

	(void)problem;
	progress_step(&export->progress, kv);
	tally_add(&export->theirs, kv);
	return ERR_OK;
}

/* As an import would read it. */
static enum err compare(struct kine_export *export, char *problem)
{
	const struct sink sink = {.key = on_theirs, .context = export};
	struct source *source = NULL;
	enum err e = source_open_kine(export->rows.part.path, "", &source, problem);

	if (e)
		return e;
	progress_begin(&export->progress, "comparing", source->keys);
	e = source->read_again(source, &sink, problem);
	progress_end(&export->progress);
	source->close(source);
	if (e || tally_equal(&export->theirs, &export->result.tally))
		return e;
	return problem_say(problem, ERR_DAMAGED,
			   "cannot verify the export: %s differs from %s (%lld of %lld keys). "
			   "Check this machine's memory and disk, and export again",
			   export->order->path, export->order->data_dir,
			   (long long)export->theirs.keys, (long long)export->result.tally.keys);
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum err run(struct kine_export *export, char *problem)
{
	enum err e = live_open(export->order->data_dir, &export->live, problem);

	if (e)
		return e;
	heartbeat_begin(&export->heartbeat);
	export->result.revision = live_revision(export->live);
	e = leases_load(&export->leases, export->live, NULL, problem);
	if (!e)
		e = write_all(export, problem);
	if (!e)
		e = compare(export, problem);
	if (!e)
		e = kine_rows_finish(&export->rows, problem);
	return e ? e
		 : heartbeat_look(&export->heartbeat, export->live, &export->result.written,
				  problem);
}

enum err kine_export_run(const struct kine_order *order, struct kine_exported *ret_exported,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct kine_export export = {.order = order};
	enum err e = run(&export, problem);

	kine_rows_close(&export.rows);
	leases_fini(&export.leases);
	live_close(export.live);
	tally_fini(&export.theirs);
	tally_fini(&export.result.tally);
	if (!e)
		*ret_exported = export.result;
	return e;
}
