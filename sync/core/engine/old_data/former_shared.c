/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/old_data/former_shared.h"

#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/service_token.h"

#define RECORD_NAME "unshared"

enum err former_shared_load(struct engine *engine)
{
	int64_t is_converted = !engine->config.was_shared;
	enum err e = record_get_number(&engine->reader, record_named(RECORD_NAME), &is_converted);

	engine->converts_shared = !is_converted;
	return e;
}

enum err former_shared_convert(struct engine *engine, struct open_key *open, bool *ret_is_decided)
{
	struct held_record held;
	struct visible visible;
	bool has_token;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	*ret_is_decided = false;
	if (e || !open->row.meta.size || open->row.is_lost ||
	    (held.why.size && held.cause != HELD_UNFIT))
		return e;
	e = key_read_state(open, NULL);
	if (!e)
		e = key_visible(open->stamper, open->key, &open->state, &open->arena, &visible);
	if (!e)
		e = service_token_carry(&open->row, &open->meta, &open->arena, &visible,
					&has_token);
	if (e || shown_equal(visible_shown(&visible), key_shown(&open->row)))
		return e;
	*ret_is_decided = true;
	return decide_value(engine, open, key_shown(&open->row));
}

enum err former_shared_end(struct space_apply *apply)
{
	return record_put_number(apply, record_named(RECORD_NAME), 1);
}
