/* SPDX-License-Identifier: Apache-2.0 */
/* recall.c - a server that finds damage while it runs still has every key in its index.  The index
 * names the current rows that the destroyed pages held, and proves that the others were history. */
#include "shim/repair/row_plan.h"

#include "shim/base/grow.h"
#include "shim/index/index.h"

#define FIRST_CAPACITY 16

struct recall {
	struct row_plan *plan;
	struct catalog left; /* gaps that the index cannot close */
	enum err error;
};

static bool take_from_donor(struct row_plan *plan, struct bytes key, const struct version *version)
{
	for (size_t i = 0; i < plan->donor_count; i++) {
		const struct donor *donor = &plan->donors[i];
		const struct row_entry *entry = catalog_find(donor->remains->log, version->row);
		struct row row = {0};

		if (!entry || (version->row > donor->common && !donor->is_same_run) ||
		    salvage_row(entry, &row) || !bytes_equal(row.key, key) ||
		    row.value.size != version->value_bytes || row.version != version->version)
			continue;
		catalog_add(plan->own->log, *entry);
		plan->report->rows_repaired += entry->state == STATE_INTACT;
		return true;
	}
	return false;
}

static enum err add_header(struct row_plan *plan, struct bytes key, const struct version *version)
{
	struct row row = {.rev = version->row,
			  .key = key,
			  .create_revision = version->create_revision,
			  .version = version->version,
			  .lease = version->lease,
			  .flags = version->merged ? ROW_MERGED : 0,
			  .value.size = version->value_bytes};

	if (plan->recalled_count == plan->recalled_capacity &&
	    !grow_on_heap(&plan->recalled, &plan->recalled_capacity, FIRST_CAPACITY, sizeof(row)))
		return fault(ERR_NOMEM, "the list of lost rows");
	catalog_add(plan->own->log,
		    (struct row_entry){.number = row.rev,
				       .header_crc = row_header_crc(&row),
				       .page = (uint32_t)plan->recalled_count,
				       .state = row.value.size ? STATE_BAD_VALUE : STATE_INTACT});
	plan->recalled[plan->recalled_count++] = row;
	return ERR_OK;
}

/* The index has no sync metadata, so a row that had some remains a gap. */
static void need(struct recall *recall, struct bytes key, const struct version *version)
{
	struct row_plan *plan = recall->plan;

	if (catalog_find(plan->own->log, version->row) || take_from_donor(plan, key, version))
		return;
	if (version->has_meta) {
		catalog_add_gap(&recall->left, version->row, version->row);
		row_plan_say(plan, &(struct row){.rev = version->row, .key = key}, "is destroyed");
	} else if (!version->invisible) {
		recall->error = add_header(plan, key, version);
	}
}

static bool visit(void *context, struct bytes key, const struct index_pair *pair)
{
	struct recall *recall = context;
	bool is_live = pair_is_live(pair);

	if (is_live)
		need(recall, key, &pair->visible);
	if (is_live ? pair->newest.row != pair->visible.row
		    : pair->newest.has_meta && !pair->newest.is_meta_spent)
		need(recall, key, &pair->newest);
	return !recall->error;
}

/* A row that was deleted or replaced must not take the place of its destroyed successor. */
static enum err mark_history(struct row_plan *plan)
{
	const struct rebuild_options *options = plan->options;
	struct catalog *log = plan->own->log;

	for (size_t i = 0; i < log->count; i++) {
		struct row_entry *entry = &log->entries[i];
		struct index_pair pair;
		struct row row = {0};
		enum err e = row_plan_read(plan, entry, &row);

		if (e)
			return e;
		pair = index_pair(options->index, row.key, options->known_head);
		entry->is_swept |= row.rev != pair.newest.row &&
				   (row.rev != pair.visible.row || pair.visible.tombstone);
	}
	return ERR_OK;
}

enum err row_plan_recall(struct row_plan *plan)
{
	const struct rebuild_options *options = plan->options;
	struct recall recall = {.plan = plan};

	if (options->known_head != plan->own->head)
		return ERR_OK;
	index_scan_pairs(options->index, BYTES_LITERAL("\0"), BYTES_LITERAL("\0"),
			 options->known_head, visit, &recall);
	catalog_take_gaps(plan->own->log, &recall.left);
	plan->own->sweeping = options->known_head;
	return recall.error ? recall.error : mark_history(plan);
}
