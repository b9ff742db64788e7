/* SPDX-License-Identifier: Apache-2.0 */
/* status_conflicts.c - closes the conflicts that release 0.7.0 or earlier opened for a difference
 * in the status.  An object such as a CustomResourceDefinition may never be written again, so its
 * record would stay open.  The record status-is-quiet says that this has been done. */
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/review/review.h"
#include "sync/core/ledger/siblings.h"

#define DONE_RECORD "status-is-quiet"

struct status_pass {
	struct pass pass;
	bool lacks_memory;
};

static bool take_open(void *context, struct bytes key, struct bytes record)
{
	struct status_pass *status = context;

	if (record.size && record.data[0] == SIBLINGS_OPEN)
		status->lacks_memory = !pass_add(&status->pass, key);
	return !status->lacks_memory;
}

static enum err note_again(struct pass *pass, struct open_key *open)
{
	struct siblings_change change = {
		.key = open->key, .before = &open->state, .after = &open->state};
	enum err e = key_read_state(open, NULL);

	(void)pass;
	return e ? e : siblings_note(open->stamper, open->apply, &change, &open->arena);
}

static enum err note_done(struct pass *pass, struct space_apply *apply)
{
	(void)pass;
	return record_put_number(apply, record_named(DONE_RECORD), 1);
}

static bool find_open(void *context, struct bytes key, struct bytes record)
{
	bool *has_open = context;

	(void)key;
	*has_open = record.size && record.data[0] == SIBLINGS_OPEN;
	return !*has_open;
}

static void status_done(struct pass *pass, enum err e)
{
	pass->engine->review.has_old_conflicts = e != ERR_OK;
}

enum err review_load_status_conflicts(struct engine *engine)
{
	int64_t is_done = 0;
	enum err e = record_get_number(&engine->reader, record_named(DONE_RECORD), &is_done);

	return e || is_done ? e
			    : engine_records(&engine->reader, RECORD_SIBLINGS, bytes_of(NULL, 0),
					     find_open, &engine->review.has_old_conflicts);
}

void review_status_conflicts(struct engine *engine)
{
	static const struct pass_steps steps = {
		.key = note_again, .end = note_done, .done = status_done};
	struct status_pass *status = pass_new(engine, &steps, sizeof(*status));
	enum err e;

	if (!status)
		return;
	engine->review.has_old_conflicts = false;
	e = engine_records(&engine->reader, RECORD_SIBLINGS, bytes_of(NULL, 0), take_open, status);
	pass_end(&status->pass, status->lacks_memory ? fault(ERR_NOMEM, "the keys of a pass") : e);
}
