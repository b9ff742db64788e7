/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/reunited.h"

#include "shim/base/clock.h"
#include "shim/base/input.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "sync/inspect/inspect.h"
#include "sync/ledger/reunion.h"
#include "sync/ledger/stamper.h"
#include "sync/limits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct reunited {
	struct reunion reunion;
	struct rules *rules;		      /* the writer's */
	_Atomic(struct rules *) next_rules;   /* loaded, and not yet taken by the writer */
	uint8_t rules_hash[RULES_HASH_BYTES]; /* of the rules that were loaded last */
	struct store_reader *reader;

	/* For who asks: it knows the journal, and is never started. */
	struct rules *shown_rules;
	struct stamper *stamper;
	struct engine *engine;
	struct inspect *inspect;
};

/* --- rules ------------------------------------------------------------------------------------ */

static enum err read_rules(const char *path, struct rules **ret_rules, char problem[PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	char why[RULES_PROBLEM_BYTES] = "";
	int error;
	enum err e;

	if (!path[0])
		return rules_builtin(PROFILE_TWIN, ret_rules);
	error = small_file_take(input_open(path, INPUT_WAIT_MS), &text);
	e = error ? ERR_STORAGE : rules_parse(buffer_bytes(&text), ret_rules, why);
	buffer_fini(&text);
	if (e && !why[0])
		snprintf(why, sizeof(why), "%s", error ? strerror(error) : err_text(e));
	if (e)
		snprintf(problem, PROBLEM_BYTES, "cannot load --sync-rules %.150s: %.330s", path,
			 why);
	return e;
}

static enum err load_rules(struct reunited *reunited, const char *path, char problem[PROBLEM_BYTES])
{
	uint8_t hash[RULES_HASH_BYTES];
	struct rules *rules = NULL;
	enum err e = read_rules(path, &rules, problem);

	if (!e)
		e = rules_hash(rules, hash);
	if (e) {
		rules_free(rules);
		return e;
	}
	memcpy(reunited->rules_hash, hash, sizeof(hash));
	rules_free(atomic_exchange(&reunited->next_rules, rules));
	return ERR_OK;
}

void reunited_reload(struct program *program)
{
	char problem[PROBLEM_BYTES] = "out of memory";

	if (load_rules(program->reunited, program->config.sync_rules, problem))
		log_warn("pair: keeping the previous rules for merging after a split brain",
			 LOG_STRING("error", problem));
}

struct bytes reunited_rules_hash(const struct reunited *reunited)
{
	return bytes_of(reunited->rules_hash, sizeof(reunited->rules_hash));
}

/* --- life ------------------------------------------------------------------------------------- */

enum err reunited_new(const struct config *config, struct reunited **ret_reunited,
		      char problem[PROBLEM_BYTES])
{
	struct reunited *reunited = calloc(1, sizeof(*reunited));
	enum err e = reunited ? load_rules(reunited, config->sync_rules, problem)
			      : fault(ERR_NOMEM, "the split-brain merge");

	if (e)
		free(reunited);
	else
		*ret_reunited = reunited;
	return e;
}

struct store_stamp reunited_stamp(struct program *program, struct store_stamp sync)
{
	if (!program->pair)
		return sync;
	program->reunited->reunion.stamp = sync;
	return pair_stamp(program->pair, &sync);
}

void reunited_free(struct reunited *reunited)
{
	if (!reunited)
		return;
	engine_close(reunited->engine);
	inspect_free(reunited->inspect);
	stamper_free(reunited->stamper);
	rules_free(reunited->shown_rules);
	rules_free(reunited->rules);
	rules_free(atomic_load(&reunited->next_rules));
	store_reader_free(reunited->reader);
	free(reunited);
}

/* --- who asks --------------------------------------------------------------------------------- */

static int64_t now_ms(void *context)
{
	(void)context;
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

static uint64_t no_chance(void *context) /* it meets nobody */
{
	(void)context;
	return 1;
}

static void heed_notice(void *context, const struct notice *notice)
{
	(void)context;
	(void)notice;
}

/* --- what they decide --- */

struct deciding {
	struct op op;
	struct loop_task decided;
	struct program *program;
	struct decision decision;
	struct arena arena;
	decided_fn *fn;
	void *context;
};

static void free_deciding(struct deciding *deciding)
{
	arena_fini(&deciding->arena);
	free(deciding);
}

static enum err write_decision(struct apply *apply, void *context)
{
	const struct deciding *deciding = context;
	const struct decision *decision = &deciding->decision;
	struct reunion *reunion = &deciding->program->reunited->reunion;

	return reunion_decide(reunion, apply, decision->key, decision->seen, decision->value);
}

static void answer_decision(struct loop_task *task)
{
	struct deciding *deciding = container_of(task, struct deciding, decided);

	deciding->fn(deciding->context, deciding->op.err);
	free_deciding(deciding);
}

static void on_written(struct op *op)
{
	struct deciding *deciding = container_of(op, struct deciding, op);

	loop_post(deciding->program->loop, &deciding->decided);
}

/* Of a store without siblings, where nobody decides but of what the journal has. */
static enum err decide(void *context, const struct decision *decision, decided_fn *fn,
		       void *fn_context)
{
	struct program *program = context;
	struct deciding *deciding = calloc(1, sizeof(*deciding));
	enum err e;

	if (!deciding)
		return fault(ERR_NOMEM, "a conflict resolution");
	arena_init(&deciding->arena, KEY_ARENA_BYTES);
	deciding->program = program;
	deciding->decision.seen = decision->seen;
	deciding->fn = fn;
	deciding->context = fn_context;
	deciding->decided.fn = answer_decision;
	deciding->op = (struct op){.kind = OP_APPLY, .on_done = on_written};
	deciding->op.in.apply.fn = write_decision;
	deciding->op.in.apply.context = deciding;
	e = arena_copy(&deciding->arena, decision->key, &deciding->decision.key) &&
			    arena_copy(&deciding->arena, decision->value, &deciding->decision.value)
		    ? store_submit(program->store, &deciding->op)
		    : fault(ERR_NOMEM, "a conflict resolution of %zu bytes", decision->value.size);
	if (e)
		free_deciding(deciding);
	return e;
}

static enum err open_journal(struct program *program)
{
	struct reunited *reunited = program->reunited;
	struct engine_config config = {
		.host = {.now_ms = now_ms, .random = no_chance, .notice = heed_notice}};
	struct inspect_config inspect = {
		.store = program->store, .context = program, .decide = decide};
	enum err e = rules_builtin(PROFILE_TWIN, &reunited->shown_rules);

	config.ledger.rules = reunited->shown_rules;
	if (!e)
		e = stamper_new(&config.ledger, &reunited->stamper);
	if (!e)
		e = engine_open(&config, program->store, reunited->stamper, &reunited->engine);
	inspect.engine = reunited->engine;
	return e ? e : inspect_new(&inspect, &reunited->inspect);
}

struct inspect *reunited_inspect(struct program *program)
{
	struct reunited *reunited = program->reunited;

	if (!program->pair || program->sync)
		return NULL;
	if (!reunited->shown_rules && open_journal(program))
		return NULL;
	return reunited->inspect;
}

/* --- who leads on ----------------------------------------------------------------------------- */

static enum err get_ready(struct program *program)
{
	struct reunited *reunited = program->reunited;

	reunited->reunion.here = pair_box(program->pair);
	reunited->reunion.journaled = JOURNAL_BYTES_MAX; /* what is there is not known */
	return store_reader_new(program->store, &reunited->reader);
}

static void take_next_rules(struct reunited *reunited)
{
	struct rules *next = atomic_exchange(&reunited->next_rules, NULL);

	if (!next)
		return;
	rules_free(reunited->rules);
	reunited->reunion.rules = reunited->rules = next;
}

/* Also where an engine does so: it does not know of these entries before its next start. */
static enum err trim_journal(struct reunited *reunited, struct apply *apply)
{
	if (reunited->reunion.journaled < JOURNAL_BYTES_MAX / 16)
		return ERR_OK;
	reunited->reunion.journaled = 0;
	return reunion_trim(reunited->reader, apply);
}

enum err reunited_merge(void *context, struct apply *apply, const struct pair_change *change)
{
	struct program *program = context;
	struct reunited *reunited = program->reunited;
	const struct reunion_change taken = {
		.key = change->key,
		.before = {.present = change->was, .value = change->before},
		.before_meta = change->before_meta,
		.there = {.present = change->is, .value = change->after},
		.there_meta = change->after_meta,
		.lease = change->lease,
	};
	enum err e = reunited->reader ? ERR_OK : get_ready(program);

	take_next_rules(reunited);
	if (!e)
		e = trim_journal(reunited, apply);
	return e ? e : reunion_take(&reunited->reunion, apply, &taken);
}
