/* SPDX-License-Identifier: Apache-2.0 */
/* row_sources.c - completes the list of rows from the donors. */
#include "shim/repair/row_plan.h"

#include "shim/index/index.h"
#include "shim/snapshot/local_snapshots.h"

#include <stdlib.h>
#include <sys/param.h>

static int64_t count_damaged(const struct catalog *log)
{
	int64_t count = 0;

	for (size_t i = 0; i < log->count; i++)
		count += log->entries[i].state != STATE_INTACT;
	return count;
}

static enum err check_age(const struct rebuild_options *options, const struct rebuild_donor *given,
			  char *problem)
{
	if (given->is_peer || !options->is_too_old ||
	    !options->is_too_old(options->data_dir, given->path))
		return ERR_OK;
	return problem_say(
		problem, ERR_MALFORMED,
		"%.200s has no record of this site's sync, so it could bring back deleted "
		"objects, also at the hub. Repeat the command without it",
		given->path);
}

static enum err add_donor(struct row_plan *plan, const struct rebuild_donor *given, char *problem)
{
	struct donor *donor = &plan->donors[plan->donor_count];
	enum err e;

	if (plan->donor_count == DONORS_MAX)
		return ERR_OK;
	e = check_age(plan->options, given, problem);
	if (!e)
		e = donor_open(donor, given, plan->options->data_dir, plan->own, problem);
	if (e && (given->is_required || e == ERR_NOMEM))
		return e;
	problem[0] = 0;
	if (e)
		return ERR_OK;
	plan->donor_count++;
	plan->report->rows_repaired += donor_replace_rows(donor, plan->own);
	return ERR_OK;
}

/* A snapshot has every current row that an older one has, unless it is damaged itself. */
static enum err add_local_snapshots(struct row_plan *plan, char *problem)
{
	char(*paths)[PATH_MAX] = calloc(DONORS_MAX, PATH_MAX);
	enum err e = ERR_OK;
	size_t count;

	if (!paths)
		return fault(ERR_NOMEM, "the list of snapshots");
	count = local_snapshots(plan->options->data_dir, paths, DONORS_MAX);
	for (size_t i = 0; i < count && !e; i++) {
		size_t index = plan->donor_count;

		e = add_donor(plan, &(struct rebuild_donor){.path = paths[i]}, problem);
		if (index < plan->donor_count && plan->donors[index].is_related &&
		    !plan->donors[index].remains->is_damaged &&
		    !count_damaged(plan->donors[index].remains->log))
			break;
	}
	free(paths);
	return e;
}

/* These rows existed once, but nothing says whether their keys were deleted later.  The gaps stay,
 * so the rows are used only if that loss is accepted.  After a dropped write, the gap is the whole
 * history, and every key that was deleted since the donor was made would return.  Only an operator
 * may choose that. */
static enum err add_uncertain_rows(struct row_plan *plan, const struct donor *donor)
{
	const struct catalog *other = donor->remains->log;
	struct catalog *log = plan->own->log;
	enum err e = ERR_OK;

	if (plan->own->has_dropped_write && !donor->is_chosen)
		return ERR_OK;
	for (size_t i = 0; i < other->count && !e; i++) {
		struct row_entry entry = other->entries[i];
		struct row row = {0};

		if (!donor->is_related && entry.number > donor->common)
			break;
		if (entry.state != STATE_INTACT || catalog_find(log, entry.number) ||
		    !catalog_has_gap(log, entry.number, entry.number))
			continue;
		e = salvage_row(&entry, &row);
		if (!e && plan->options->index &&
		    index_pair(plan->options->index, row.key, plan->own->head).newest.row == 0)
			continue;
		entry.is_uncertain = true;
		catalog_add(log, entry);
		plan->report->rows_repaired++;
		plan->own->head = MAX(plan->own->head, row_main(entry.number));
	}
	catalog_sort(log);
	return e;
}

/* Whether the log looks complete, but ends before a revision that clients have seen. */
static bool lacks_seen_commits(const struct row_plan *plan)
{
	const struct remains *own = plan->own;

	return own->cluster_id == plan->seen_cluster_id && own->head < plan->seen_revision &&
	       !catalog_has_gap(own->log, INT64_MAX, INT64_MAX) && !(own->losses & LOSS_SETTINGS);
}

/* If the end of the log is lost, an intact donor that is newer than every row left takes the place
 * of the log.  Nothing proves that no write followed it, so a loss remains. */
static void take_newer_log(struct row_plan *plan, const struct donor *donor)
{
	struct remains *own = plan->own, *other = donor->remains;
	bool is_cut = catalog_has_gap(own->log, INT64_MAX, INT64_MAX);

	if (other->is_damaged || other->head < row_main(catalog_newest(own->log)) ||
	    !(is_cut || (own->losses & (LOSS_TAIL | LOSS_OUTDATED) && other->head > own->head)))
		return;
	own->log = other->log;
	own->sweeping = other->sweeping;
	plan->report->rows_repaired += (int64_t)other->log->count;
	if (!is_cut)
		own->small = other->small;
	else if (other->head < MAX(own->head, plan->seen_revision))
		catalog_add_gap(own->log, last_row_of(other->head) + 1, INT64_MAX);
	else
		own->losses |= LOSS_OUTDATED;
	own->head = MAX(own->head, other->head);
}

/* Whether the rows for which the donor has swept older ones belong to this history. */
static bool is_sweep_shared(const struct donor *donor, const struct remains *own)
{
	return last_row_of(donor->remains->sweeping) <=
	       (donor->is_related ? last_row_of(own->head) : donor->common);
}

/* The donors reduce a loss that nothing can prevent.  Swept rows are marked last, so that an older
 * donor cannot bring back a key that a newer one shows to be deleted. */
static enum err reduce_loss(struct row_plan *plan)
{
	struct remains *own = plan->own;
	enum err e = ERR_OK;

	if (lacks_seen_commits(plan))
		own->losses |= LOSS_TAIL;
	for (size_t i = 0; i < plan->donor_count; i++)
		if (plan->donors[i].is_related)
			take_newer_log(plan, &plan->donors[i]);
	if (!own->log->gap_count)
		return ERR_OK;
	for (size_t i = 0; i < plan->donor_count && !e; i++)
		e = add_uncertain_rows(plan, &plan->donors[i]);
	for (size_t i = 0; i < plan->donor_count && !e; i++)
		if (is_sweep_shared(&plan->donors[i], own))
			donor_mark_swept(&plan->donors[i], own);
	return e;
}

enum err row_plan_gather(struct row_plan *plan, char problem[PROBLEM_BYTES])
{
	const struct rebuild_options *options = plan->options;
	struct catalog *log = plan->own->log;
	enum err e = ERR_OK;
	bool has_damage;

	plan->report->rows_damaged = count_damaged(log);
	for (size_t i = 0; i < options->donor_count && !e; i++)
		e = add_donor(plan, &options->donors[i], problem);
	has_damage = log->gap_count || plan->own->losses || count_damaged(log) ||
		     lacks_seen_commits(plan);
	if (!e && has_damage)
		e = add_local_snapshots(plan, problem);
	if (!e)
		e = remains_find_gaps(plan->own, options->known_head == plan->own->head);
	if (!e && options->accepted & LOSS_ROWS && lacks_seen_commits(plan))
		remains_doubt_old_tree(plan->own);
	/* After a dropped write, all pages are valid and only the row numbers show the gap. */
	if (!e && !has_damage && log->gap_count)
		e = add_local_snapshots(plan, problem);
	for (size_t i = 0; i < plan->donor_count && !e; i++)
		plan->report->rows_repaired += donor_close_gaps(&plan->donors[i], plan->own);
	/* A gap that a donor has closed may have hidden a dropped write elsewhere. */
	if (!e && plan->donor_count)
		e = remains_check_sum(plan->own, plan->own->sum.revision);
	if (!e && log->gap_count && options->index)
		e = row_plan_recall(plan);
	for (size_t i = 0; i < plan->donor_count && !e; i++)
		plan->report->rows_repaired += donor_replace_rows(&plan->donors[i], plan->own);
	if (!e)
		e = reduce_loss(plan);
	return e ? e : plan->own->log->error;
}
