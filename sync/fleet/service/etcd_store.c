/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/etcd_store.h"

#include "sync/etcd/refusal.h"
#include "sync/fleet/layout.h"

#include <stdio.h>
#include <stdlib.h>

/* --- reading ---------------------------------------------------------------------------------- */

static bool read_ranges(void *context, const struct range_op *ranges, size_t count,
			struct arena *arena, struct range_result *ret_results)
{
	char problem[STORE_PROBLEM_BYTES] = "the answer is malformed, or too large";
	struct etcd_store *store = context;
	struct bytes answer;
	enum status status = etcd_txn_ranges(store->client, ranges, count, &answer, problem);

	if (status == STATUS_OK)
		store->was_too_large =
			answer.size > FLEET_READ_BYTES_MAX || !arena_copy(arena, answer, &answer);
	else
		store->was_too_large = status == STATUS_RESOURCE_EXHAUSTED &&
				       etcd_refusal_of(status, problem) != ETCD_OVERLOADED;
	if (status == STATUS_OK && !store->was_too_large &&
	    etcd_txn_results(answer, count, arena, ret_results))
		return true;
	memcpy(store->problem, problem, sizeof(problem));
	return false;
}

static bool was_too_large(void *context)
{
	return ((const struct etcd_store *)context)->was_too_large;
}

/* --- writing ---------------------------------------------------------------------------------- */

struct commit_round {
	struct etcd_store *store;
	struct fleet_commit *commits;
	char problem[STORE_PROBLEM_BYTES];
};

static void take_answer(void *context, size_t index, enum status status,
			const struct etcd_txn_answer *answer)
{
	struct commit_round *round = context;
	struct fleet_commit *commit = &round->commits[index];

	commit->result = status != STATUS_OK ? FLEET_FAILED
			 : answer->is_done   ? FLEET_COMMITTED
					     : FLEET_CONFLICT;
	commit->revision = answer->revision;
	if (status != STATUS_OK)
		memcpy(round->store->problem, round->problem, sizeof(round->problem));
}

/* All transactions are sent at once, so that the store commits them together. */
static void commit_all(void *context, struct fleet_commit *commits, size_t count)
{
	struct commit_round round = {context, commits, "the store did not answer"};
	struct etcd_txn *txns = calloc(count, sizeof(*txns));

	for (size_t i = 0; i < count; i++) {
		commits[i].result = FLEET_FAILED;
		if (txns)
			txns[i] = commits[i].txn;
	}
	if (txns)
		etcd_txns(round.store->client, txns, count,
			  (struct etcd_txns_handler){take_answer, &round}, round.problem);
	else
		snprintf(round.store->problem, STORE_PROBLEM_BYTES, "out of memory");
	free(txns);
}

void etcd_store_init(struct etcd_store *store, struct etcd_client *client)
{
	*store = (struct etcd_store){
		.store = {.context = store,
			  .clock = &clock_system,
			  .read = read_ranges,
			  .was_too_large = was_too_large,
			  .commit = commit_all},
		.client = client,
	};
}
