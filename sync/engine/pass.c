/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/pass.h"

#include "sync/engine/gate/held_index.h"
#include "sync/engine/scan_slice.h"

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
	struct store_keys *keys; /* NULL: the log is read */
	pass_wants_fn *wants;
	struct log_op log; /* the rows that are left */
	struct log_hold *hold;
	log_visit_fn *visit;
	bool is_done;
	struct list pages;
};

static void pass_unref(struct pass *pass)
{
	assert(pass->owners > 0);
	if (--pass->owners)
		return;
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

static enum err read_key(struct range_scan *scan)
{
	struct pass *pass = scan->pass;
	struct keys_row row;
	bool found = false;
	enum err e = space_keys_next(&pass->engine->reader, scan->keys, &row, &found);

	scan->is_done = !found;
	if (!e && found && scan->wants(pass, &row) && !pass_add(pass, row.key))
		return fault(ERR_NOMEM, "the keys of a pass");
	return e;
}

static enum err read_log(struct range_scan *scan)
{
	const struct log_op op = scan->log;
	enum err e =
		space_log(&scan->job.engine->reader, &op, scan->visit, scan->pass, &scan->log.from);

	scan->is_done = scan->log.from >= op.to;
	return e;
}

static enum err read_slice(struct range_scan *scan)
{
	struct scan_slice slice = scan_slice_begin(scan->job.engine);
	enum err e = ERR_OK;

	while (!e && !scan->is_done && scan_slice_allows_read(&slice))
		e = scan->keys ? read_key(scan) : read_log(scan);
	return e;
}

/* Returns BUSY at the end of the scan, so that the job never goes to the writer. */
static enum err prepare_scan(struct job *job)
{
	struct range_scan *scan = container_of(job, struct range_scan, job);
	enum err e = read_slice(scan);

	job->needs_slice = !e && !scan->is_done;
	if (job->needs_slice)
		return ERR_OK;
	send_last_pages(scan->pass, e);
	jobs_add_first(job->engine, &scan->pages);
	return ERR_BUSY;
}

static void scan_fini(struct job *job)
{
	struct range_scan *scan = container_of(job, struct range_scan, job);
	struct pass *pass = scan->pass;

	store_keys_close(scan->keys);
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
	static const struct job_steps steps = {.prepare = prepare_scan, .fini = scan_fini};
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

enum err pass_add_range(struct pass *pass, struct bytes from, struct bytes end,
			pass_wants_fn *wants)
{
	const struct keys_op op = {.key = from, .end = end};
	struct range_scan *scan = scan_new(pass);
	int64_t revision;

	if (!scan)
		return ERR_NOMEM;
	scan->wants = wants;
	return space_keys_open(&pass->engine->reader, &op, &scan->keys, &revision);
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
