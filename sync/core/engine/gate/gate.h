/* SPDX-License-Identifier: Apache-2.0 */
/* gate.h - whether what a merge gives may be shown to this site's clients.
 *
 * What may not is merged all the same, for a state that some sites have and others refuse would
 * never come to rest; it is held: clients go on seeing what they saw, and held/KEY says why
 * (held_record.h).  Two sorts:
 *
 * - unfit: what makes no object, what this site's apiserver could not read, what came the wrong way
 *   by this site's rules, what others may not write here.  Until a client writes the key, rules
 *   change or a person lets it in.
 * - waiting: what this side's gates (sync/core/rules/gates.h) leave to a person: what was written
 *   while the link was cut, one delete too many, a deletion that takes much along, Secrets.  Until
 *   a person approves or rejects it, or nothing is left that differs.
 *
 * Some unfit changes need no operator, and are ignored (ignore.h).  A change beyond the limit of a
 * hub is unfit too (limit.h).
 *
 * The direction of a rule is heeded here, by who receives.  A row that only goes up is sent down
 * all the same, and held: a vector that counted what was kept back would say of it, once the rules
 * change, that it was seen and deleted.  So a site also holds what its own rules never let travel,
 * and tells a row that was stamped whatever the rules are since.  A key that begins to travel gets
 * a new dot.  A site that was restored is shown what it wrote itself, whoever brings it; a delete
 * of its own that it has forgotten is held.
 *
 * What stays at home (flow: never) is not stamped, told or counted.  Where it travelled before, the
 * other side has a state of it: a comparison answers that key as private, and the asker keeps what
 * it has; one of an older release gets the value.
 *
 * Deleting a namespace or a CustomResourceDefinition takes along what is in it.  It waits wherever
 * that is something and controllers would do it; and what is in it waits with it, for an apiserver
 * deletes custom resources before their definition.
 *
 * A change that needs a held change is held with it, whatever the gates say (dependent.h).  The
 * last gate is the admission of the site's API server (trial_gate.h).
 *
 * Threads: the writer's, but for gate_prepare(). */
#ifndef SYNC_ENGINE_GATE_H
#define SYNC_ENGINE_GATE_H

#include "sync/core/engine/apply/merge.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/key_scan.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/merge/effect.h"

/* The reason of a deletion that exceeds `deletes` and `percent`.  It is stored and recognized. */
#define BREAKER_MARK "mass-deletion breaker"

/* --- on the engine's thread ------------------------------------------------------------------- */

/* A key of the message whose deletion would take others along. */
struct guarded_key {
	struct bytes key;
	int64_t inside; /* This field and the next are from a struct container_contents. */
	struct bytes examples;
};

/* What the writer finds out during one run of a merge. */
struct gate_run {
	unsigned reruns;  /* that the gates have asked for so far */
	bool has_entries; /* The prerequisites of an entry have been listed. */
	bool has_deletes; /* The breaker has counted or held an entry. */
	bool must_rerun;
};

/* What the gate is told before a merge runs.  The caller sets the first three fields, because a
 * merge can outlast the connection of its sender. */
struct gating {
	bool from_hub;
	struct vector backlog; /* what the peer had when it linked, and this site has not yet */
	const char *after_cut; /* why all of that waits; NULL: gates decide key by key */
	struct greeting greeting;
	int64_t now_ms;
	int64_t wall_ms;
	struct gate_run *run;
	struct guarded_key *guarded; /* ascending */
	size_t guarded_count;
	struct survey survey;
	bool has_bootstrap; /* The site has bootstrap data of k3s. */
	bool is_oversized;  /* the one key of the message is too large (oversize.h) */
	bool may_hold_for_combination;
	bool has_webhooks; /* An entry is a ValidatingWebhookConfiguration. */
	bool has_namespaces;
};

/* Entries whose deletion takes others along are moved before the rest.  After the merge the caller
 * ends the backlog, and settles the breaker.  This may add scans to the job (key_scan.h). */
enum err gate_prepare(struct gating *gating, struct job *job, struct entry *entries, size_t count);

/* gate_breaker.c: counts the folders that the previous run of the merge asked for. */
enum err gate_count_for_breaker(struct job *job, const struct entry *entries, size_t count);
/* Keeps the vectors by which the breaker recognizes recent objects up to date. */
enum err gate_mark_for_breaker(struct engine *engine);

struct folder_count { /* in the arena of its job */
	struct engine *engine;
	struct bytes key;  /* any key of the folder */
	int64_t objects;   /* that are not terminating */
	int64_t recent;	   /* of those (breaker.h) */
	int64_t deletions; /* in question; the caller sets this */
	void *context;
};

/* Adds a scan that counts the key's folder.  `end` finds the result in the context of the scan.
 * Returns NULL if the job is NULL, or memory runs out. */
struct folder_count *gate_count_objects(struct job *job, struct bytes key, key_scan_end_fn *end,
					void *context);
/* Whether new objects can still offset the held deletions in the folder. */
bool gate_breaker_can_offset(const struct engine *engine, struct bytes name);
/* Whether the folder has gained enough objects in this period to allow its held deletions. */
bool gate_breaker_is_offset(const struct folder_count *count);
/* Whether the breaker lets a hub make all the deletions at once. */
bool gate_breaker_allows(const struct folder_count *count);

/* Returns NULL unless deleting the key would delete other objects.  Also on the writer. */
const struct guarded_key *gate_find_guarded(const struct gating *gating, struct bytes key);
/* Returns the key of the namespace or of the definition, which may be empty.  Any thread. */
enum err gate_parent_key(const struct rules *rules, const struct rules_key *key, bool definition,
			 struct arena *arena, struct bytes *ret_key);
/* Reads the newest row of a key. */
enum err gate_read_row(struct engine *engine, struct bytes key, struct arena *arena,
		       struct apply_row *ret_row);
/* Live keys in a folder, whose name ends with a slash. */
enum err gate_count_folder(struct engine *engine, struct bytes folder, struct arena *arena,
			   int64_t *ret_count);
/* Finds the next resource that has an object, and moves `from` past it.  `from` starts as the
 * registry prefix. */
enum err gate_next_resource(struct engine *engine, struct bytes *from, struct arena *arena,
			    struct rules_subject *ret_subject, bool *ret_found);

/* --- on the writer ---------------------------------------------------------------------------- */

/* A merged key on its way to clients. */
struct passing {
	const struct entry *entry;
	const struct apply_row *row;
	const struct state *old;
	const struct state *merged;
	const struct visible *visible;
	const struct dot *unknown; /* touches that this site had not heard of */
	size_t unknown_count;
	bool awaits_combination; /* Hold it for that, unless a gate holds it (spec_merge.h). */
};

/* ret_held->why: empty to show it. */
enum err gate_decide(struct merge *merge, const struct passing *passing,
		     struct held_record *ret_held);

/* Whether no gate holds the key or would hold this change, which must not be a deletion. */
enum err gate_would_pass(struct merge *merge, const struct passing *passing, bool *ret_passes);

/* Gives a reason, in static memory, if the combination of the key's versions must not be written
 * now.  `value` is that combination in any encoding.  It needs held_index_load(). */
enum err gate_check_combination(struct engine *engine, struct open_key *open, struct bytes value,
				struct bytes *ret_why);

/* Call this after the last entry.  OVERTAKEN: the gates have learned something that may affect
 * earlier entries, so the merge must be undone, prepared and run again, at most five times. */
enum err gate_conclude(struct merge *merge);

/* gate_guard.c: like effect_find_deletion(), but a guarded object that the peer has deleted and
 * created again counts as deleted. */
enum err gate_find_deletion(struct merge *merge, const struct passing *passing,
			    enum deletion_step *ret_step);
/* gate_guard.c: holds the deletion of a namespace or definition that has objects, and theirs. */
enum err gate_check_guards(struct merge *merge, const struct passing *passing,
			   enum deletion_step step, struct held_record *held);

/* gate_guard.c: holds the creation of a former owner (sync/core/ledger/former_owners.h). */
enum err gate_check_return(struct merge *merge, const struct passing *passing,
			   enum deletion_step step, struct held_record *held);

/* gate_breaker.c: holds the deletion of a Node that is Ready.  The twin has not seen its status
 * during an outage, and a running kubelet does not register again. */
enum err gate_check_node(struct merge *merge, const struct passing *passing,
			 struct held_record *held);
/* gate_breaker.c: counts a change that begins a deletion, or holds it. */
enum err gate_check_breaker(struct merge *merge, const struct passing *passing,
			    struct held_record *held);

/* Columns that a peer made up may splice to something that no apiserver wrote. */
enum err gate_is_forged(const struct apply_row *row, const struct visible *visible,
			struct arena *arena, bool *ret_forged);

/* show_write.c: shows one key by the state that it has, and ends that it is held.
 * What makes no object stays as it is; asked: is then MALFORMED.  One that begins to travel
 * (stamper_begins()) is a write of now.  A change with held prerequisites becomes a dependent
 * change instead.  The job must have called held_index_load(). */
enum err show_key(struct engine *engine, struct open_key *open, bool asked);

/* The same with `asked`, for a dependent change whose prerequisites are met. */
enum err show_dependent(struct engine *engine, struct open_key *open);

/* The same with `asked`, for a deletion that the review releases.  The breaker keeps its count. */
enum err show_reviewed(struct engine *engine, struct open_key *open);

/* If the key's effective value is unreadable (reads.h), that becomes the reason of its hold. */
enum err show_hold_unreadable(struct engine *engine, struct open_key *open, bool *ret_is_held);

/* Whether a key goes on being held when all is shown anew: it waits for a person, others may not
 * write it, or it came against the direction in which the rules still let it travel alone. */
enum err gate_keeps(const struct open_key *open, bool *ret_keeps);

/* Gives a reason where a change that only other rules make would show what others may not write. */
void gate_refuse(const struct open_key *open, struct held_record *held);

#endif
