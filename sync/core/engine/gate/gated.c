/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/gated.h"

#include "sync/core/engine/peer/peer_lag.h"
#include "sync/core/ledger/held_record.h"

#include <stdlib.h>

#define FRESH_MS 5000 /* an answer that nobody fetched is too old after it */

struct question {
	struct list node;
	struct arena arena;
	struct bytes key;
	struct bytes why;
	bool is_told;
	int64_t told_ms;
};

static struct question *find(const struct engine_peer *peer, struct bytes key)
{
	list_for_each (node, &peer->questions) {
		struct question *question = container_of(node, struct question, node);

		if (bytes_equal(question->key, key))
			return question;
	}
	return NULL;
}

static void drop(struct engine_peer *peer, struct question *question)
{
	list_remove(&question->node);
	peer->question_count--;
	arena_fini(&question->arena);
	free(question);
}

/* --- asking ----------------------------------------------------------------------------------- */

static enum err ask(struct engine_peer *peer, struct bytes key)
{
	struct message message = {.kind = MESSAGE_GATED, .as.gated.key = key};
	struct question *question = calloc(1, sizeof(*question));

	if (!question)
		return fault(ERR_NOMEM, "a question to a peer");
	arena_init(&question->arena, RECONCILE_KEY_BYTES_MAX + MESSAGE_TEXT_BYTES_MAX);
	if (!arena_copy(&question->arena, key, &question->key)) {
		free(question);
		return fault(ERR_NOMEM, "a question to a peer");
	}
	if (peer->question_count == GATED_QUESTIONS_MAX)
		drop(peer, container_of(peer->questions.next, struct question, node));
	list_append(&peer->questions, &question->node);
	peer->question_count++;
	return engine_send(peer, &message);
}

enum err gated_look(struct engine *engine, const struct site *site, struct bytes key,
		    struct arena *arena, enum gated_state *ret_state, struct bytes *ret_why)
{
	struct engine_peer *peer = peer_of_site(engine, site);
	struct question *question;
	bool is_fresh, fits;

	*ret_state = GATED_UNKNOWN;
	if (!peer)
		return ERR_OK;
	*ret_state = GATED_ASKED;
	question = find(peer, key);
	if (question && !question->is_told)
		return ERR_OK;
	is_fresh = question && engine_now(engine) - question->told_ms <= FRESH_MS;
	fits = !is_fresh || arena_copy(arena, question->why, ret_why);
	if (question)
		drop(peer, question);
	if (!is_fresh)
		return ask(peer, key);
	*ret_state = GATED_TOLD;
	return fits ? ERR_OK : fault(ERR_NOMEM, "a peer's answer");
}

/* --- answering -------------------------------------------------------------------------------- */

static void answer(struct engine_peer *peer, struct bytes key)
{
	struct message message = {.kind = MESSAGE_GATED,
				  .as.gated = {.key = key, .is_answer = true}};
	struct held_record held;
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = held_record_read(&peer->engine->reader, key, &arena, &held);
	message.as.gated.why = held.why;
	if (!e)
		engine_send(peer, &message);
	else if (err_is_fault(e))
		engine_die(peer->engine, e);
	arena_fini(&arena);
}

void gated_receive(struct engine_peer *peer, const struct gated *gated)
{
	struct question *question;

	if (!gated->is_answer) {
		answer(peer, gated->key);
		return;
	}
	question = find(peer, gated->key);
	if (!question || question->is_told)
		return;
	question->is_told = arena_copy(&question->arena, gated->why, &question->why);
	question->told_ms = engine_now(peer->engine);
}

void gated_end(struct engine_peer *peer)
{
	while (peer->question_count)
		drop(peer, container_of(peer->questions.next, struct question, node));
}
