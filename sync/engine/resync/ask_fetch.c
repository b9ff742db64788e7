/* SPDX-License-Identifier: Apache-2.0 */
/* ask_fetch.c - which of the keys that differ a full resync fetches next.
 *
 * Namespaces and definitions that exist here come first, because their contents are held if their
 * deletion is held (gate.h).  Large objects come last, so that small ones do not wait for them. */
#include "shim/base/grow.h"
#include "sync/engine/resync/rollback.h"

#include <assert.h>
#include <stdlib.h>

static int compare_keys(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* What is still to be asked for, in order and each once: late keys come in any order. */
static void sort_left(struct asking *asking)
{
	size_t kept = asking->asked;

	if (asking->count > asking->asked)
		qsort(asking->keys + asking->asked, asking->count - asking->asked,
		      sizeof(*asking->keys), compare_keys);
	for (size_t i = asking->asked; i < asking->count; i++)
		if (kept == asking->asked || !bytes_equal(asking->keys[i], asking->keys[kept - 1]))
			asking->keys[kept++] = asking->keys[i];
	asking->count = kept;
}

void asking_say_fetch(struct asking *asking, size_t first, size_t count, size_t from_byte)
{
	struct message message = {.kind = MESSAGE_SESSION_FETCH};

	assert(count > 0 && count <= PAGE_KEYS_MAX);
	assert(asking->came <= first && first + count <= asking->asked);
	assert(asking->asked <= asking->count);
	message.as.session_fetch = (struct session_fetch){
		.session = asking->answer,
		.keys = asking->keys + first,
		.key_count = count,
		.takes_pieces = true,
		.takes_private = true,
		.defers_large = asking->defers_large,
		.from = from_byte,
	};
	engine_send(asking->peer, &message);
}

static bool is_guarded(const struct asking *asking, struct bytes key)
{
	const struct ledger_config *config = &asking->engine->config.ledger;
	const struct sequence *mine = &asking->mine->sequence;
	size_t at = sequence_find(mine, key);

	return !config->space.size && at < mine->count && bytes_equal(mine->keys[at], key) &&
	       rules_find(config->rules, key)->guarded;
}

/* Returns their number.  If there are any, only they are still in order afterwards. */
static size_t move_guarded_first(struct asking *asking)
{
	size_t end = asking->asked;

	for (size_t i = end; asking->may_have_guarded && i < asking->count; i++) {
		struct bytes key = asking->keys[i];

		if (!is_guarded(asking, key))
			continue;
		asking->keys[i] = asking->keys[end];
		asking->keys[end++] = key;
	}
	asking->may_have_guarded = end > asking->asked;
	return end - asking->asked;
}

void asking_fetch(struct asking *asking)
{
	size_t first = asking->asked, guarded, count;

	sort_left(asking);
	guarded = move_guarded_first(asking);
	count = guarded ? guarded : asking->count - first;
	if (count > asking->fetch_pace.size)
		count = asking->fetch_pace.size;
	asking->defers_large = !guarded && !asking->fetches_large && !asking->is_rolling;
	asking->fetched = (struct timed_batch){count, engine_now(asking->engine)};
	asking->asked += count;
	asking_say_fetch(asking, first, count, 0);
}

/* The keys that did not fit into a page are listed again in the next request, which should not be
 * much longer than the next page. */
static void adapt_count(struct asking *asking, size_t received)
{
	struct pace *pace = &asking->fetch_pace;
	bool was_full = received < asking->fetched.size;

	pace_answered(pace, &asking->fetched, engine_now(asking->engine));
	if (was_full && pace->size > 4 * received)
		pace->size = 4 * received;
}

enum err asking_note_page(struct asking *asking, const struct session_page *page)
{
	assert(page->entry_count > 0 && asking->came + page->entry_count <= asking->asked);
	adapt_count(asking, page->entry_count);
	for (size_t i = 0; i < page->entry_count; i++) {
		if (!page->entries[i].is_deferred)
			continue;
		if (!asking->defers_large)
			return ERR_MALFORMED;
		if (asking->large_count == asking->large_capacity &&
		    !grow_in_arena(&asking->arena, &asking->large, &asking->large_capacity, 16,
				   sizeof(*asking->large)))
			return fault(ERR_NOMEM, "%zu large keys", asking->large_count + 1);
		asking->large[asking->large_count++] = asking->keys[asking->came + i];
	}
	asking->came += page->entry_count;
	asking->asked = asking->came;
	return ERR_OK;
}

void asking_fetch_large(struct asking *asking)
{
	enum err e = ERR_OK;

	assert(asking->is_compared && asking->asked == asking->count);
	asking->fetches_large = true;
	while (!e && asking->large_count)
		e = asking_want(asking, asking->large[--asking->large_count]);
	if (e)
		asking_abort(asking->engine, e);
	else
		asking_fetch(asking);
}
