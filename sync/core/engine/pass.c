/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/pass.h"

#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/scan_slice.h"

#include <assert.h>
#include <stdlib.h>

struct page {
	struct job job;
	struct pass *pass;
	struct bytes *keys; /* in the job's arena */
	size_t count;
	bool is_end; /* this page has no keys, and runs the step `end` */
	bool is_last;
};

struct range_scan { /* a job that writes nothing, and only keeps the place of its pages */
	struct job job;
	struct pass *pass;
	pass_wants_fn *wants;
	int64_t after;
	struct log_op log; /* the rows that are left */
	struct log_hold *hold;
	log_visit_fn *visit;
	struct list pages;
};

static void pass_unref(struct pass *pass)
{
	assert(pass->owners > 0);
	if (--pass->owners)
		return;
	if (pass->steps->fini)
		pass->steps->fini(pass);
	scope_free(pass->spent);
	free(pass);
}

void *pass_new(struct engine *engine, const struct pass_steps *steps, size_t size)
{
	struct pass *pass = calloc(1, size);

	if (!pass) {
		engine_die(engine, fault(ERR_NOMEM, "a pass through keys"));
		return NULL;
	}
	*pass = (struct pass){.steps = steps, .engine = engine, .owners = 1};
	return pass;
}

/* --- pages ------------------------------------------------------------------------------------ */

static enum err prepare_page(struct job *base)
{
	const struct page *page = container_of(base, struct page, job);
	struct pass *pass = page->pass;

	if (pass->steps->prepare)
		pass->steps->prepare(pass);
	return page->is_end ? pass->failed : held_index_load(pass->engine);
}

static enum err run_page(struct job *base, struct space_apply *apply)
{
	const struct page *page = container_of(base, struct page, job);
	struct pass *pass = page->pass;
	enum err e = ERR_OK;

	/* The step `end` has its own op, which follows those of all keys. */
	assert(!page->is_end || (page->is_last && !page->count));
	for (size_t i = 0; !e && i < page->count; i++) {
		struct open_key open;

		e = key_open(pass->engine->stamper, apply, page->keys[i], &open);
		if (!e && !open.row.is_lost)
			e = pass->steps->key(pass, &open);
		key_close(&open);
	}
	return page->is_end ? pass->steps->end(pass, apply) : e;
}

static void page_done(struct job *base, enum err e)
{
	const struct page *page = container_of(base, struct page, job);
	struct pass *pass = page->pass;

	if (!pass->failed)
		pass->failed = e;
	if (page->is_last && pass->steps->done)
		pass->steps->done(pass, pass->failed);
}

static void page_fini(struct job *base)
{
	pass_unref(container_of(base, struct page, job)->pass);
}

static bool page_new(struct pass *pass)
{
	static const struct job_steps steps = {
		.prepare = prepare_page, .run = run_page, .done = page_done, .fini = page_fini};

	assert(!pass->page);
	pass->page = job_new(pass->engine, &steps, sizeof(*pass->page));
	if (!pass->page)
		return false;
	pass->owners++;
	pass->page->pass = pass;
	return true;
}

static void send_page(struct pass *pass)
{
	struct page *page = pass->page;

	pass->page = NULL;
	if (pass->scan)
		list_append(&pass->scan->pages, &page->job.node);
	else
		job_add(&page->job);
}

/* --- keys ------------------------------------------------------------------------------------- */

bool pass_add(struct pass *pass, struct bytes key)
{
	const struct engine_config *config = &pass->engine->config;
	size_t page_keys = config->one_change ? 1 : config->page_keys;
	struct page *page;

	if (pass->page && pass->page->count == page_keys)
		send_page(pass);
	if (!pass->page && !page_new(pass))
		return false;
	page = pass->page;
	assert(page->count < page_keys);
	if (!page->keys)
		page->keys = arena_calloc(&page->job.arena, page_keys, sizeof(*page->keys));
	return page->keys && arena_copy(&page->job.arena, key, &page->keys[page->count++]);
}

static void send_last_pages(struct pass *pass, enum err e)
{
	if (!e && pass->steps->end) {
		if (pass->page)
			send_page(pass);
		e = page_new(pass) ? ERR_OK : ERR_NOMEM;
		if (!e)
			pass->page->is_end = true;
	}
	if (e)
		engine_die(pass->engine, e);
	if (pass->page && e) {
		job_free(&pass->page->job);
		pass->page = NULL;
	} else if (pass->page) {
		pass->page->is_last = true;
		send_page(pass);
	}
}

/* --- ranges ----------------------------------------------------------------------------------- */

static enum err take_key(struct key_scan *keys, const struct keys_row *row)
{
	const struct range_scan *scan = keys->context;

	return row->newest_revision <= scan->after || !scan->wants(scan->pass, row) ||
			       pass_add(scan->pass, row->key)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "the keys of a pass");
}

static enum err read_log(struct range_scan *scan)
{
	struct scan_slice slice = scan_slice_begin(scan->job.engine);
	enum err e = ERR_OK;

	while (!e && scan->log.from < scan->log.to && scan_slice_allows_read(&slice)) {
		const struct log_op op = scan->log;

		e = space_log(&scan->job.engine->reader, &op, scan->visit, scan->pass,
			      &scan->log.from);
	}
	return e;
}

/* Returns BUSY at the end of the scan, so that the job never goes to the writer. */
static enum err prepare_scan(struct job *job)
{
	struct range_scan *scan = container_of(job, struct range_scan, job);
	enum err e = read_log(scan);

	job->needs_slice = !e && scan->log.from < scan->log.to;
	if (job->needs_slice)
		return ERR_OK;
	send_last_pages(scan->pass, e);
	jobs_add_first(job->engine, &scan->pages);
	return ERR_BUSY;
}

static void scan_done(struct job *job, enum err e)
{
	if (e != ERR_BUSY)
		engine_die(job->engine, e);
}

static void scan_fini(struct job *job)
{
	struct range_scan *scan = container_of(job, struct range_scan, job);
	struct pass *pass = scan->pass;

	store_hold_close(scan->hold);
	jobs_free(&scan->pages);
	if (pass->page)
		job_free(&pass->page->job);
	pass->page = NULL;
	pass->scan = NULL;
	pass_unref(pass);
}

static struct range_scan *scan_new(struct pass *pass)
{
	static const struct job_steps steps = {
		.prepare = prepare_scan, .done = scan_done, .fini = scan_fini};
	struct range_scan *scan = job_new(pass->engine, &steps, sizeof(*scan));

	assert(!pass->scan);
	if (!scan)
		return NULL;
	scan->pass = pass;
	list_init(&scan->pages);
	pass->scan = scan;
	pass->owners++;
	return scan;
}

struct job *pass_scan_job(struct pass *pass)
{
	struct range_scan *scan = pass->scan ? pass->scan : scan_new(pass);

	return scan ? &scan->job : NULL;
}

static enum err add_keys(struct pass *pass, const struct keys_op *op, pass_wants_fn *wants)
{
	struct range_scan *scan = scan_new(pass);
	struct key_scan how = {.visit = take_key, .context = scan};
	int64_t revision;
	enum err e =
		scan ? space_keys_open(&pass->engine->reader, op, &how.keys, &revision) : ERR_NOMEM;

	if (e)
		return e;
	scan->wants = wants;
	scan->after = op->meta_after;
	return key_scan_add(&scan->job, bytes_of(NULL, 0), how);
}

enum err pass_add_range(struct pass *pass, struct bytes from, struct bytes end,
			pass_wants_fn *wants)
{
	return add_keys(pass, &(struct keys_op){.key = from, .end = end}, wants);
}

enum err pass_add_changed(struct pass *pass, int64_t after, pass_wants_fn *wants)
{
	const struct keys_op op = {.key = PASS_ALL, .end = PASS_ALL, .meta_after = after};

	return add_keys(pass, &op, wants);
}

enum err pass_add_log(struct pass *pass, int64_t from, int64_t to, log_visit_fn *visit)
{
	struct range_scan *scan = scan_new(pass);
	enum err e = scan ? store_hold_open(pass->engine->store, &scan->hold) : ERR_NOMEM;

	if (e)
		return e;
	store_hold_move(scan->hold, from);
	scan->visit = visit;
	scan->log = (struct log_op){.from = from,
				    .to = to,
				    .rows_max = SCAN_LOG_ROWS,
				    .bytes_max = WINDOW_BYTES_DEFAULT,
				    .no_values = true,
				    .is_brief = true};
	return ERR_OK;
}

void pass_end(struct pass *pass, enum err e)
{
	if (!pass->scan)
		send_last_pages(pass, e);
	else if (e)
		job_fail(&pass->scan->job, e);
	else
		job_add(&pass->scan->job);
	pass_unref(pass);
}
