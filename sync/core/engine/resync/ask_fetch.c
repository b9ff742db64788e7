/* SPDX-License-Identifier: Apache-2.0 */
/* ask_fetch.c - which of the keys that differ a full resync fetches next. */
#include "sync/core/engine/resync/asking.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

static int compare_keys(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* What is still to be asked for, in order and each once: late keys come in any order. */
void asking_sort_left(struct asking *asking)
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

static enum err forget_if_staged(struct asking *asking, size_t at, struct arena *scratch)
{
	struct bytes key = asking->keys[at];
	struct staged_key staged;
	bool is_staged;
	enum err e = stage_has(&asking->stage, key, &is_staged);

	if (e || !is_staged)
		return e;
	arena_reset(scratch);
	e = stage_get(&asking->stage, key, scratch, &staged);
	if (e)
		return e;
	asking->staged_bytes -= MIN(entry_live_bytes(&staged.entry), asking->staged_bytes);
	asking->record_bytes -=
		MIN(reserve_staged_bytes(asking->engine, &staged.entry), asking->record_bytes);
	asking->outdated_bytes += reserve_staged_bytes(asking->engine, &staged.entry);
	asking->keys[at] = asking->keys[asking->outdated];
	asking->keys[asking->outdated++] = key;
	return ERR_OK;
}

enum err asking_put_outdated_first(struct asking *asking)
{
	struct arena scratch;
	enum err e = ERR_OK;

	assert(!asking->asked);
	asking_sort_left(asking);
	arena_init(&scratch, 2 * KEY_ARENA_BYTES);
	for (size_t i = 0; !e && i < asking->count; i++)
		e = forget_if_staged(asking, i, &scratch);
	arena_fini(&scratch);
	return e;
}

void asking_say_fetch(struct asking *asking, size_t first, size_t count)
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
		.takes_mismatches = true,
	};
	engine_send(asking->peer, &message);
}

/* The keys of one request must be in ascending order. */
void asking_fetch(struct asking *asking)
{
	size_t first = asking->asked, count = 1;
	size_t end;

	if (first >= asking->outdated && asking->early.phase != EARLY_MERGING)
		asking_sort_left(asking);
	end = first < asking->outdated ? asking->outdated : asking->count;
	while (first + count < end && count < asking->fetch_pace.size &&
	       bytes_compare(asking->keys[first + count - 1], asking->keys[first + count]) < 0)
		count++;
	asking->fetched = (struct timed_batch){count, engine_now(asking->engine)};
	asking->asked += count;
	asking_say_fetch(asking, first, count);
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

void asking_note_page(struct asking *asking, const struct session_page *page)
{
	assert(page->entry_count > 0 && asking->came + page->entry_count <= asking->asked);
	adapt_count(asking, page->entry_count);
	asking->came += page->entry_count;
	asking->asked = asking->came;
}
