/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/overlay.h"

#include "shim/base/time_text.h"
#include "sync/core/codec/condition.h"
#include "sync/core/engine/pass.h"
#include "sync/core/ledger/key.h"

#include <stdio.h>

#define NODES BYTES_LITERAL("/registry/minions/")
#define NODES_END BYTES_LITERAL("/registry/minions0")
#define MESSAGE_BYTES 128

struct overlay {
	struct pass pass;
	struct overlay_state state; /* for the page under way */
};

/* --- one key ---------------------------------------------------------------------------------- */

/* There is nothing to tell. */
static enum err write_row(struct open_key *open, const struct bare_row *made, bool overlaid)
{
	open->meta.wildcard = false;
	open->meta.overlaid = overlaid;
	return key_rewrite(open, (struct shown){true, made->value, NULL}, true);
}

static void say_since(int64_t even_ms, char text[MESSAGE_BYTES])
{
	char since[TIME_TEXT_BYTES];

	if (even_ms)
		snprintf(text, MESSAGE_BYTES,
			 "The site is disconnected from its hub; last in sync %s.",
			 time_print(even_ms / 1000, since));
	else
		snprintf(text, MESSAGE_BYTES,
			 "The site is disconnected from its hub, and has not been in sync since "
			 "the hub started.");
}

static enum err lay_on(struct open_key *open, const struct object *object, int64_t even_ms)
{
	char message[MESSAGE_BYTES];
	struct condition condition = {"Unknown", "SiteNotLinked", message, even_ms / 1000};
	const struct column *shown = overlaid_column(object);
	struct column ready;
	struct bare_row made;
	enum err e;

	/* One that says when says more. */
	if (!shown || (open->meta.overlaid && !even_ms))
		return ERR_OK;
	say_since(even_ms, message);
	ready.id = shown->id;
	e = condition_replace(object->format, shown->bytes, &condition, &open->arena, &ready.bytes);
	if (e == ERR_MALFORMED || (!e && bytes_equal(ready.bytes, shown->bytes)))
		return ERR_OK;
	if (!e)
		e = overlaid_replace(object, &ready, &open->arena, &made);
	return e ? e : write_row(open, &made, true);
}

static enum err take_off(struct open_key *open, const struct object *object)
{
	struct bare_row made = {.object = *object};
	enum err e = overlaid_lift(open->stamper, open->key, &open->state, &open->arena, &made);

	return e ? e : write_row(open, &made, false);
}

static enum err overlay_key(struct pass *pass, struct open_key *open)
{
	const struct overlay_state *wanted = &container_of(pass, struct overlay, pass)->state;
	struct visible visible;
	struct object object;
	enum err e;

	if (!open->row.live || !open->row.meta.size)
		return ERR_OK;
	e = object_split(open->row.kv.value, &open->arena, &object);
	if (!e)
		e = key_read_state(open, &object);
	if (!e && !wanted->is_on)
		return open->meta.overlaid ? take_off(open, &object) : ERR_OK;
	if (!e)
		e = key_visible(open->stamper, open->key, &open->state, &open->arena, &visible);
	/* A key that is held, or not shown by its state for another reason. */
	if (e ||
	    (!open->meta.overlaid && !shown_equal(visible_shown(&visible), key_shown(&open->row))))
		return e;
	return lay_on(open, &object, wanted->even_ms);
}

/* --- all nodes -------------------------------------------------------------------------------- */

/* Rules or links may have changed since it began. */
static void prepare_overlay(struct pass *pass)
{
	container_of(pass, struct overlay, pass)->state = pass->engine->overlay;
}

/* A full disk: later again, as the nodes are to be shown by then. */
static void overlay_done(struct pass *pass, enum err e)
{
	pass->engine->overlay.is_due = e != ERR_OK;
}

/* What cannot be read is looked at, and says so. */
static bool is_wanted(const struct pass *pass, const struct keys_row *row)
{
	struct row_meta meta;
	struct arena arena;
	bool is_overlaid;

	if (!row->live || (pass->engine->overlay.is_on && row->meta.size))
		return row->live;
	arena_init(&arena, KEY_ARENA_BYTES);
	is_overlaid = row_meta_decode(row->meta, &arena, &meta) || meta.overlaid;
	arena_fini(&arena);
	return is_overlaid;
}

static void show_nodes(struct engine *engine)
{
	static const struct pass_steps steps = {
		.prepare = prepare_overlay, .key = overlay_key, .done = overlay_done};
	struct pass *pass = pass_new(engine, &steps, sizeof(struct overlay));

	if (pass)
		pass_end(pass, pass_add_range(pass, NODES, NODES_END, is_wanted));
}

void overlay_again(struct engine *engine)
{
	if (engine->overlay.is_on)
		show_nodes(engine);
}

void overlay_tick(struct engine *engine)
{
	if (engine->overlay.is_due)
		show_nodes(engine);
}

void engine_overlay(struct engine *engine, bool on, int64_t last_even_wall_ms)
{
	if (engine_is_over(engine))
		return;
	engine->overlay.is_on = on;
	engine->overlay.even_ms = last_even_wall_ms;
	show_nodes(engine);
}
