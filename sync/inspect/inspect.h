/* SPDX-License-Identifier: Apache-2.0 */
/* inspect.h - what people ask about sync, and what they decide: questions (question.h), and
 * answers in bytes.
 *
 * A KEY is resource/namespace/name as it stands below the registry, or a whole key, which begins
 * with a slash.  `--output json` for programs.  docs/how-to/resolve-conflicts.md tells people of
 * it.
 *
 * Ownership: inspect_new .. inspect_free; engine and store outlive it, and the engine is closed
 * before it is freed, so that no decision is under way.
 * Threads: the engine's; each has a store_reader of its own.
 * Errors: are in the answer, with what mends them; a fault is logged where it arose.
 * Limits: INSPECT_* in sync/core/limits.h; a list that is cut says from where to go on. */
#ifndef SYNC_INSPECT_INSPECT_H
#define SYNC_INSPECT_INSPECT_H

#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/engine.h"
#include "sync/inspect/question.h"

struct inspect;

struct inspect_config {
	struct engine *engine;
	struct store *store;
	void *context;
	/* The site's name for people.  false: it has none, and is shown by its number.  NULL: no
	 * site has. */
	bool (*site_name)(void *context, const struct site *site, char *name, size_t size);
	/* Wall, in ms: when the peer last lacked nothing; 0: not since the start.  Or NULL. */
	int64_t (*last_even)(void *context);
	/* In the engine's place, which was opened and never started: as engine_decide(). */
	enum err (*decide)(void *context, const struct decision *decision, decided_fn *fn,
			   void *fn_context);
};

enum answer_status {
	ANSWER_OK,
	ANSWER_FAILED,
	/* Of `wait`; the answer says how far it is. */
	ANSWER_NOT_YET,
	ANSWER_OVERRULED,
};

/* The answer's bytes live during the call. */
typedef void inspect_answer_fn(void *context, enum answer_status status, struct bytes answer);

enum err inspect_new(const struct inspect_config *config, struct inspect **ret_inspect);
void inspect_free(struct inspect *inspect);

/* Marks the following answers as incomplete, with this static text.  NULL ends that. */
void inspect_set_warning(struct inspect *inspect, const char *warning);

/* Always answered, once: what only looks before the call returns, a decision when it is durable, or
 * when the engine ends. */
void inspect_ask(struct inspect *inspect, const struct question *question, inspect_answer_fn *fn,
		 void *context);

struct reply;

struct inspect_action {
	const char *operation; /* follows "cannot" in an error, and precedes the subject */
	void (*answer)(struct reply *reply);
};

/* The same for a command of another module.  question->action is not used. */
void inspect_run(struct inspect *inspect, const struct inspect_action *action,
		 const struct question *question, inspect_answer_fn *fn, void *context);

/* Rewrites an answer for the text form (text_view.h), as inspect_ask() does.  For callers that
 * combine JSON answers; has_all_sites: each row of a list names its site. */
void inspect_to_text(struct out *out, bool has_all_sites);

/* A conflict as an Event tells it. */
struct conflict_brief {
	struct bytes key_text; /* deployments/shop/web */
	struct bytes namespace;
	struct bytes name;
	struct bytes api_version;
	struct bytes kind;
	struct bytes uid;
	struct bytes text; /* who wrote what apart, what is shown, by which rule */
};

/* Calls fn once, in which the brief lives; not where there is no conflict any more, or no object to
 * tell it of. */
enum err inspect_brief(struct inspect *inspect, struct bytes key,
		       void (*fn)(void *context, const struct conflict_brief *brief),
		       void *context);

#endif
