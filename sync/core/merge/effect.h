/* SPDX-License-Identifier: Apache-2.0 */
/* effect.h - the effects of a change, and the effects of other changes that it needs.
 *
 * If Kubernetes sees one of these changes without the effect that it needs, it destroys data:
 *
 *   Change                          Needs                       Otherwise
 *   a new owner reference           the owner's creation        the object is garbage collected
 *   a volume's new claimRef         the claim's creation        the volume is reclaimed
 *   a volume's loss of Retain       the claim's creation        the volume is reclaimed
 *   a claim's creation              its volume's claimRef       an empty volume is provisioned
 *   a change of a StatefulSet       the creation of its claims  empty claims are created
 *   a new token Secret              its account's creation      the Secret is deleted
 *   new Endpoints                   their Service's creation    they are deleted
 *   an owner's deletion             its dependents' protection  they are garbage collected
 *   a claim's deletion              Retain on its volume        the volume is reclaimed
 *   a dependent's deletion          its owner's deletion        an owner that stays loses it
 *   a volume's release or deletion  its claim's deletion        a claim that stays loses it
 *
 * A change *protects* an object from the deletion of an owner if it removes that owner reference,
 * or adds another one.  A volume's claim counts as its owner, unless the volume is retained.
 *
 * A need counts only if some other change has that effect.  An effect is a 64-bit digest of a
 * property that an object gains or loses.  Held records store it, so it must never change.
 *
 * Ownership: results are in the arena.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_EFFECT_H
#define SYNC_CORE_MERGE_EFFECT_H

#include "sync/core/codec/lifecycle.h"
#include "sync/core/merge/meta.h"

/* This bit marks the effects without which a controller deletes something at once. */
#define EFFECT_STRICT UINT64_C(2)

struct effects {
	uint64_t *list; /* ascending */
	size_t count;
};

struct change_effects {
	struct effects provides;
	struct effects needs;
};

struct protection {
	struct object_reference owner;
	uint64_t effect;   /* With this effect, the object survives the owner. */
	bool is_of_volume; /* The object also survives the namespace of the owner. */
};

struct protections {
	struct protection *list;
	size_t count;
};

enum deletion_step {
	DELETION_NONE,
	DELETION_BEGINS,    /* An intact object gets a deletionTimestamp, or is removed. */
	DELETION_COMPLETES, /* A terminating object is removed. */
	DELETION_REPLACES,  /* An intact object with another UID takes the name. */
};

static inline bool effect_is_deletion(enum deletion_step step)
{
	return step == DELETION_BEGINS || step == DELETION_COMPLETES;
}

enum err effect_find_deletion(struct shown before, struct shown after, struct arena *arena,
			      enum deletion_step *ret_step);
enum err effects_of_change(struct shown before, struct shown after, struct arena *arena,
			   struct change_effects *ret_change);
enum err effect_find_protections(struct shown before, struct shown after, struct arena *arena,
				 struct protections *ret_protections);
/* Returns the effect of creating the object with this UID. */
uint64_t effect_of_creation(struct bytes uid);
/* Returns the need that every deletion of the object with this UID has. */
uint64_t effect_needed_to_delete(struct bytes uid);
/* Whether an object with this value is in the state to which the effect leads. */
enum err effect_is_visible(uint64_t effect, struct shown value, struct arena *arena, bool *ret_is);

/* Returns an effect that stands for a name, for callers that add dependencies of their own. */
uint64_t effect_of_name(uint64_t qualifier, struct bytes name);
bool effects_has(const struct effects *effects, uint64_t effect);
/* Appends effects, which leaves the list unsorted. */
enum err effects_append(struct effects *effects, struct effects more, struct arena *arena);
/* Moves both lists to another arena. */
enum err effects_keep(struct change_effects *change, struct arena *arena);

#endif
