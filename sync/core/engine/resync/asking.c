/* SPDX-License-Identifier: Apache-2.0 */
/* asking.c - the requesting side of the state comparison in progress: its shared state and its
 * end. */
#include "sync/core/engine/resync/asking.h"

#include "shim/base/grow.h"

#include <stdlib.h>
#include <sys/param.h>

#define PAUSE_MS_MIN 250
#define PAUSE_MS_MAX 30000

bool ask_is_for(const struct engine *engine, const struct engine_peer *peer)
{
	return engine->asking && engine->asking->peer == peer;
}

bool ask_has(const struct engine *engine, uint64_t session)
{
	return engine->asking && engine->asking->session == session;
}

void asking_close(struct engine_peer *peer, uint64_t answer)
{
	struct message message = {.kind = MESSAGE_SESSION_CLOSE};

	if (!answer)
		return;
	message.as.session_close = (struct session_close){answer, peer->owes_mismatches};
	peer->owes_mismatches = false;
	engine_send(peer, &message);
}

void asking_say_compare(struct asking *asking)
{
	struct message message = {.kind = MESSAGE_SESSION_COMPARE};
	struct bytes body = buffer_bytes(&asking->next_compare);

	message.as.session_compare = (struct session_compare){asking->answer, body};
	asking->compared = (struct timed_batch){body.size, engine_now(asking->engine)};
	asking->next_compare.size = 0;
	engine_send(asking->peer, &message);
}

void ask_end(struct engine *engine)
{
	struct asking *asking = engine->asking;

	engine->asking = NULL;
	if (!asking)
		return;
	/* The host logs a refusal by the reserve once, and not for each attempt. */
	if ((asking->failure || (asking->done && !asking->is_over && !asking->early.phase)) &&
	    !(asking->peer && reserve_is_pausing(asking->peer, asking->group)))
		engine_notice(engine, NOTICE_SESSION_BROKEN, asking->peer, bytes_of(NULL, 0),
			      asking->failure ? err_text(asking->failure) : "");
	if (asking->peer)
		asking_close(asking->peer, asking->answer);
	snapshot_free(asking->mine);
	vector_fini(&asking->theirs);
	arena_fini(&asking->arena);
	buffer_fini(&asking->next_compare);
	buffer_fini(&asking->reuse.cursor.next_key);
	free(asking->reuse.list);
	free(asking->keys);
	free(asking->early.deleted);
	early_survey_fini(&asking->early.survey);
	free(asking);
}

/* The cause may last, as a full disk does, and each attempt costs traffic and a scan of all keys at
 * both sides. */
static void delay_next_attempt(const struct asking *asking)
{
	struct pull *pull = &asking->peer->pulls[asking->group];

	pull->resync_pause_ms = MIN(MAX(2 * pull->resync_pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
	pull->resync_due_ms = engine_now(asking->engine) + pull->resync_pause_ms;
}

/* Ends the comparison, which later starts again from the beginning.  A fault ends the engine. */
void asking_abort(struct engine *engine, enum err e)
{
	if (engine->asking)
		engine->asking->failure = e;
	if (e && err_is_fault(e))
		engine_die(engine, e);
	else if (engine->asking && engine->asking->peer)
		delay_next_attempt(engine->asking);
	ask_end(engine);
}

void asking_judge(struct asking *asking, bool is_equal)
{
	struct root_check *check = asking->peer ? &asking->peer->status.check : NULL;

	if (!asking->is_doubted || !check)
		return;
	asking->is_doubted = false;
	check->count++;
	check->is_equal = is_equal;
	memcpy(check->root, asking->root, sizeof(check->root));
}

enum err asking_want(struct asking *asking, struct bytes key)
{
	if (asking->count == asking->capacity &&
	    !grow_on_heap(&asking->keys, &asking->capacity, 256, sizeof(*asking->keys)))
		return fault(ERR_NOMEM, "%zu keys that differ", asking->count + 1);
	if (!arena_copy(&asking->arena, key, &asking->keys[asking->count]))
		return fault(ERR_NOMEM, "keys that differ");
	asking->count++;
	return ERR_OK;
}

void ask_late(struct engine *engine, enum group group, struct bytes key)
{
	struct asking *asking = engine->asking;
	bool is_staged = false;
	enum err e;

	/* The vector of one group says nothing about the keys of another group. */
	if (!asking || !asking->mine || asking->group != group)
		return;
	if (asking->early.phase) /* This resync will not adopt the peer's vector. */
		return;
	asking->is_doubted = false; /* The key need not have differed. */
	/* A key is fetched only once, however often others write it. */
	e = stage_has(&asking->stage, key, &is_staged);
	if (!e && is_staged)
		return;
	/* During a long scan, most writes repeat a few keys. */
	if (asking->late == SESSION_LATE_KEYS_MAX && !asking->has_begun) {
		asking_sort_left(asking);
		if (asking->count <= SESSION_LATE_KEYS_MAX / 2)
			asking->late = asking->count;
	}
	if (++asking->late > SESSION_LATE_KEYS_MAX) {
		/* Too many keys changed meanwhile; the comparison is repeated later. */
		ask_end(engine);
		return;
	}
	if (!e)
		e = asking_want(asking, key);
	if (e)
		engine_die(engine, e);
}
