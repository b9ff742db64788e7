/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/divergence_merge.h"

#include "shim/base/clock.h"
#include "shim/base/input.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "sync/core/ledger/divergence_write.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/limits.h"
#include "sync/core/rules/empty_file.h"
#include "sync/host/journal_events.h"
#include "sync/host/rule_record.h"
#include "sync/inspect/inspect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct divergence_merge {
	struct divergence_write writes;
	struct rules *rules;		      /* used by the writer */
	_Atomic(struct rules *) next_rules;   /* loaded, and not yet taken by the writer */
	uint8_t rules_hash[RULES_HASH_BYTES]; /* of the rules that were loaded last */
	struct store_reader *reader;

	/* For `kedge conflicts`: an engine that only reads the journal, and is never started. */
	struct rules *shown_rules;
	struct stamper *stamper;
	struct engine *engine;
	struct inspect *inspect;
};

/* --- rules ------------------------------------------------------------------------------------ */

/* A reload refuses an empty file, but a member must start with one. */
static enum err parse_rules(const struct config *config, bool is_reload, struct buffer *text,
			    struct rules **ret_rules, char why[RULES_PROBLEM_BYTES])
{
	if (is_reload && rules_file_is_empty(buffer_bytes(text)))
		return problem_say(why, ERR_MALFORMED, "the file is empty. " EMPTY_RULES_REMEDY);
	if (rule_record_recall(config->data_dir, text) == RULES_LOST)
		return rules_builtin(ret_rules);
	return rules_parse(buffer_bytes(text), ret_rules, why);
}

static enum err read_rules(const struct config *config, bool is_reload, struct rules **ret_rules,
			   char problem[PROBLEM_BYTES])
{
	const char *path = config->sync_rules;
	struct buffer text = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	char why[RULES_PROBLEM_BYTES] = "";
	int error;
	enum err e;

	if (!path[0])
		return rules_builtin(ret_rules);
	error = small_file_take(input_open(path, INPUT_WAIT_MS), &text);
	e = error ? ERR_STORAGE : parse_rules(config, is_reload, &text, ret_rules, why);
	buffer_fini(&text);
	if (e && !why[0])
		snprintf(why, sizeof(why), "%s", error ? strerror(error) : err_text(e));
	if (e)
		snprintf(problem, PROBLEM_BYTES, "cannot load --sync-rules %.150s: %.330s", path,
			 why);
	return e;
}

static enum err load_rules(struct divergence_merge *merge, const struct config *config,
			   bool is_reload, char problem[PROBLEM_BYTES])
{
	uint8_t hash[RULES_HASH_BYTES];
	struct rules *rules = NULL;
	enum err e = read_rules(config, is_reload, &rules, problem);

	if (!e)
		e = rules_hash(rules, hash);
	if (e) {
		rules_free(rules);
		return e;
	}
	memcpy(merge->rules_hash, hash, sizeof(hash));
	rules_free(atomic_exchange(&merge->next_rules, rules));
	return ERR_OK;
}

void divergence_merge_reload(struct program *program)
{
	char problem[PROBLEM_BYTES] = "out of memory";

	if (load_rules(program->merge, &program->config, true, problem))
		log_warn("pair: keeping the previous rules for merging after a split brain",
			 LOG_STRING("error", problem));
}

struct bytes divergence_merge_rules_hash(const struct divergence_merge *merge)
{
	return bytes_of(merge->rules_hash, sizeof(merge->rules_hash));
}

/* --- lifecycle -------------------------------------------------------------------------------- */

enum err divergence_merge_new(const struct config *config, struct divergence_merge **ret_merge,
			      char problem[PROBLEM_BYTES])
{
	struct divergence_merge *merge = calloc(1, sizeof(*merge));
	enum err e = merge ? load_rules(merge, config, false, problem)
			   : fault(ERR_NOMEM, "the split-brain merge");

	if (e)
		free(merge);
	else
		*ret_merge = merge;
	return e;
}

struct store_stamp divergence_merge_stamp(struct program *program, struct store_stamp sync)
{
	if (!program->pair)
		return sync;
	program->merge->writes.stamp = sync;
	return pair_stamp(program->pair, &sync);
}

void divergence_merge_free(struct divergence_merge *merge)
{
	if (!merge)
		return;
	engine_close(merge->engine);
	inspect_free(merge->inspect);
	stamper_free(merge->stamper);
	rules_free(merge->shown_rules);
	rules_free(merge->rules);
	rules_free(atomic_load(&merge->next_rules));
	store_reader_free(merge->reader);
	free(merge);
}

/* --- kedge conflicts -------------------------------------------------------------------------- */

static int64_t now_ms(void *context)
{
	(void)context;
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

static int64_t wall_ms(void *context)
{
	(void)context;
	return clock_system.wall_ms(clock_system.context);
}

static uint64_t no_random(void *context) /* the engine has no peers */
{
	(void)context;
	return 1;
}

static void handle_notice(void *context, const struct notice *notice)
{
	(void)context;
	(void)notice;
}

/* --- conflict resolutions --------------------------------------------------------------------- */

struct merge_decision {
	struct op op;
	struct loop_task decided;
	struct program *program;
	struct decision decision;
	struct arena arena;
	decided_fn *fn;
	void *context;
};

static void free_deciding(struct merge_decision *deciding)
{
	arena_fini(&deciding->arena);
	free(deciding);
}

static enum err write_decision(struct apply *apply, void *context)
{
	const struct merge_decision *deciding = context;
	const struct decision *decision = &deciding->decision;
	struct divergence_write *writes = &deciding->program->merge->writes;

	return divergence_write_decide(writes, apply, decision->key, decision->seen,
				       decision->value);
}

static void answer_decision(struct loop_task *task)
{
	struct merge_decision *deciding = container_of(task, struct merge_decision, decided);

	deciding->fn(deciding->context, deciding->op.err);
	free_deciding(deciding);
}

static void on_written(struct op *op)
{
	struct merge_decision *deciding = container_of(op, struct merge_decision, op);

	loop_post(deciding->program->loop, &deciding->decided);
}

/* A store without sync has no conflicting versions, so only journal entries can be resolved. */
static enum err decide(void *context, const struct decision *decision, decided_fn *fn,
		       void *fn_context)
{
	struct program *program = context;
	struct merge_decision *deciding = calloc(1, sizeof(*deciding));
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
	struct divergence_merge *merge = program->merge;
	struct engine_config config = {
		.ledger.wall_ms = wall_ms,
		.host = {.now_ms = now_ms, .random = no_random, .notice = handle_notice}};
	struct inspect_config inspect = {
		.store = program->store, .context = program, .decide = decide};
	enum err e = rules_builtin(&merge->shown_rules);

	config.ledger.rules = merge->shown_rules;
	if (!e)
		e = stamper_new(&config.ledger, &merge->stamper);
	if (!e)
		e = engine_open(&config, program->store, merge->stamper, &merge->engine);
	inspect.engine = merge->engine;
	return e ? e : inspect_new(&inspect, &merge->inspect);
}

struct inspect *divergence_merge_inspect(struct program *program)
{
	struct divergence_merge *merge = program->merge;

	if (!program->pair || program->sync)
		return NULL;
	if (!merge->shown_rules && open_journal(program))
		return NULL;
	return merge->inspect;
}

/* --- merging ---------------------------------------------------------------------------------- */

static enum err prepare_merging(struct program *program)
{
	struct divergence_merge *merge = program->merge;

	merge->writes.here = pair_member_index(program->pair);
	merge->writes.journaled = JOURNAL_BYTES_MAX; /* the size is unknown, so trim first */
	return store_reader_new(program->store, &merge->reader);
}

static void take_next_rules(struct divergence_merge *merge)
{
	struct rules *next = atomic_exchange(&merge->next_rules, NULL);

	if (!next)
		return;
	rules_free(merge->rules);
	merge->writes.rules = merge->rules = next;
}

/* Trims the journal even if a sync engine runs, because the engine does not know these entries
 * until its next start. */
static enum err trim_journal(struct divergence_merge *merge, struct apply *apply)
{
	size_t dropped;
	enum err e;

	if (merge->writes.journaled < JOURNAL_BYTES_MAX / 16)
		return ERR_OK;
	merge->writes.journaled = 0;
	e = divergence_write_trim(merge->reader, apply, &dropped);
	if (e || !dropped)
		return e;
	journal_events_count(JOURNAL_OVERFLOW);
	log_warn("pair: the conflict journal is full; dropped values of its largest keys",
		 LOG_INT("values", (int64_t)dropped));
	return ERR_OK;
}

enum err divergence_merge_merge(void *context, struct apply *apply,
				const struct pair_change *change)
{
	struct program *program = context;
	struct divergence_merge *merge = program->merge;
	const struct divergence_write_change taken = {
		.key = change->key,
		.before = {.present = change->was, .value = change->before},
		.before_meta = change->before_meta,
		.there = {.present = change->is, .value = change->after},
		.there_meta = change->after_meta,
		.there_writes = change->sync_writes,
		.lease = change->lease,
		.is_kept = change->is_kept,
	};
	enum err e = merge->reader ? ERR_OK : prepare_merging(program);

	take_next_rules(merge);
	if (!e)
		e = trim_journal(merge, apply);
	return e ? e : divergence_write_merge(&merge->writes, apply, &taken);
}
