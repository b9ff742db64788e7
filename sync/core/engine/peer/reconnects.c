/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/reconnects.h"

#include "sync/core/engine/resync/asking.h"

#include <assert.h>

#define HALVINGS_MAX 3
#define BATCH_GROWTH_MAX 32 /* from the default first batch to WINDOW_BYTES_DEFAULT */

void reconnects_begin(struct engine_peer *peer)
{
	const struct engine *engine = peer->engine;
	size_t first = engine->config.batch_bytes_first;

	assert(engine->reconnects.halvings <= HALVINGS_MAX);
	peer->connection.opened_ms = engine_now(engine);
	if (mistake(&engine->config.ledger, MISTAKE_FULL_BATCHES))
		first = WINDOW_BYTES_DEFAULT;
	pace_init(&peer->transfers.pace, first >> engine->reconnects.halvings,
		  first * BATCH_GROWTH_MAX);
}

static int64_t stored_cursor(const struct engine_peer *peer, enum group group)
{
	const struct peer_record *record = peer_record_of(peer->engine, &peer->actor.site);

	return record ? peer_record_cursor(record, group) : 0;
}

/* The peer's process must be the same, because only a hello with the real cursor lets a peer notice
 * that it was restored. */
static bool is_remembered(const struct engine_peer *peer, enum group group)
{
	const struct reconnects *memory = &peer->engine->reconnects;

	return memory->nonce == peer->nonce && memory->cursors[group] == stored_cursor(peer, group);
}

static void adapt_first_batch(const struct engine_peer *peer, struct reconnects *memory)
{
	size_t first = peer->engine->config.batch_bytes_first >> memory->halvings;
	size_t unanswered = 0;

	for (unsigned lane = 0; lane < LANES; lane++)
		unanswered += peer->transfers.out[lane].timed.size;
	if (unanswered <= first / 2 || peer->connection.answered_bytes > 4 * first)
		memory->halvings -= memory->halvings > 0;
	else if (peer->connection.answered_bytes < first)
		memory->halvings += memory->halvings < HALVINGS_MAX;
}

int64_t reconnects_unanswered_ms(const struct engine_peer *peer)
{
	const struct engine *engine = peer->engine;

	if (!ask_is_for(engine, peer) || engine->asking->answer)
		return 0;
	return engine->reconnects.unanswered_ms + engine_now(engine) - engine->asking->moved_ms;
}

void reconnects_end(struct engine_peer *peer)
{
	struct reconnects *memory = &peer->engine->reconnects;

	if (!peer->is_ready || !engine_is_ready(peer->engine))
		return;
	adapt_first_batch(peer, memory);
	memory->unanswered_ms = reconnects_unanswered_ms(peer);
	for (int group = 0; group < GROUPS; group++) {
		memory->needs_resync[group] = !peer->pulls[group].on;
		memory->cursors[group] = stored_cursor(peer, group);
	}
	memory->nonce = peer->nonce;
}

int64_t reconnects_cursor(const struct engine_peer *peer, enum group group)
{
	if (is_remembered(peer, group) && peer->engine->reconnects.needs_resync[group])
		return 0;
	return stored_cursor(peer, group);
}
