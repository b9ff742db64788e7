/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/defragment.h"

#include "shim/base/log.h"
#include "shim/store/client_wait.h"
#include "shim/store/vfs/private_index.h"
#include "shim/store/write/rewrite.h"
#include "shim/store/write/writer.h"

#include <assert.h>

#define TIMEOUT_NS (30 * NS_PER_SECOND) /* a member of a pair does not serve while it waits */
/* Within this time, a connected peer confirms its last rows, and a short command ends. */
#define GRACE_NS NS_PER_SECOND

void defragment_add(struct writer *writer, struct op *op)
{
	struct defragment *job = &writer->defragment;
	int64_t now_ns = clock_now_ns(&clock_system);

	assert(!op->node.next);
	if (!job->ops)
		*job = (struct defragment){
			.began_ns = now_ns, .progress_ns = now_ns, .timeout_ns = job->timeout_ns};
	if (job->compacted != store_compacted(writer->store))
		job->is_rewritten = false;
	job->compacted = store_compacted(writer->store);
	op->node.next = job->ops;
	job->ops = &op->node;
	atomic_store(&writer->store->defragment_from_ns, job->began_ns);
}

void defragment_end(struct writer *writer, enum err e)
{
	struct inbox_node *node = writer->defragment.ops;

	writer->defragment.ops = NULL;
	atomic_store(&writer->store->defragment_from_ns, 0);
	while (node) {
		struct op *op = container_of(node, struct op, node);

		node = node->next;
		op->err = e;
		op->revision = store_client_head(writer->store);
		answers_one(&writer->answers, op);
	}
}

static bool is_swept(const struct writer *writer)
{
	return writer->sweeper.swept >= writer->defragment.compacted;
}

static void follow_sweep(struct writer *writer, int64_t now_ns)
{
	struct defragment *job = &writer->defragment;
	uint64_t swept_rows = atomic_load(&writer->store->counters.compacted_rows);

	if (swept_rows != job->swept_rows)
		job->progress_ns = now_ns;
	job->swept_rows = swept_rows;
	if (now_ns - job->began_ns >= GRACE_NS)
		pins_overrule(&writer->store->pins, job->compacted);
}

/* Returns AGAIN if a reader is in the way. */
static enum err attempt(struct writer *writer, int64_t now_ns)
{
	struct defragment *job = &writer->defragment;
	enum rewrite_users users;
	enum err e;

	assert(is_swept(writer) && !conn_in_transaction(&writer->conn));
	if (job->is_rewritten)
		return checkpoint_clear_wal(&writer->checkpoint);
	e = place_check(&writer->store->place, writer->store->db_path);
	if (!e)
		e = usage_measure(&writer->usage);
	if (e)
		return e;
	users = rewrite_find_users(writer);
	if (users == REWRITE_READERS ||
	    (users == REWRITE_IDLE_USERS && now_ns - job->began_ns < GRACE_NS))
		return ERR_AGAIN;
	if (users == REWRITE_NO_USERS && !job->must_stay_in_place) {
		e = rewrite_to_new_file(writer);
		job->must_stay_in_place = e == ERR_AGAIN;
		return e == ERR_AGAIN ? attempt(writer, now_ns) : e;
	}
	e = rewrite_in_place(writer);
	job->is_rewritten = e == ERR_AGAIN;
	return e;
}

static enum err time_out(const struct writer *writer)
{
	log_warn(
		"cannot defragment the database. Try again when the cause has ended",
		LOG_STRING("cause", is_swept(writer)
					    ? "a snapshot, a check or another program is reading it"
					    : "its compacted rows are not removed yet, because a "
					      "snapshot, a slow client or a catch-up needs them"));
	return ERR_TIMEOUT;
}

void defragment_turn(struct writer *writer)
{
	struct defragment *job = &writer->defragment;
	int64_t now_ns;
	enum err e = ERR_AGAIN;

	if (!job->ops || atomic_load(&writer->store->stopped))
		return;
	now_ns = clock_now_ns(&clock_system);
	if (private_index_is_on()) {
		e = ERR_NO_SPACE;
	} else if (!is_swept(writer)) {
		follow_sweep(writer, now_ns);
	} else if (now_ns >= job->retry_ns) {
		int64_t ended_ns;

		atomic_store(&writer->store->defragment_from_ns, now_ns);
		e = attempt(writer, now_ns);
		ended_ns = clock_now_ns(&clock_system);
		job->retry_ns = ended_ns + DEFRAGMENT_RETRY_NS;
		if (ended_ns - now_ns > DEFRAGMENT_RETRY_NS) /* Writing is not waiting. */
			job->progress_ns += ended_ns - now_ns - DEFRAGMENT_RETRY_NS;
	}
	if (e == ERR_AGAIN &&
	    now_ns - job->progress_ns >= (job->timeout_ns ? job->timeout_ns : TIMEOUT_NS))
		e = time_out(writer);
	if (!e)
		e = usage_measure(&writer->usage);
	if (e != ERR_AGAIN)
		defragment_end(writer, e);
}
