/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/siblings.h"

#include "sync/core/ledger/records.h"
#include "sync/core/merge/choice.h"
#include "sync/core/reconcile/digest.h"

#define DIGEST_BYTES 8

struct siblings_record {
	uint8_t kind;
	uint8_t digest[DIGEST_BYTES];
};

static bool put_dot(struct buffer *dots, const struct dot *dot)
{
	return actor_put(dots, &dot->actor) &&
	       buffer_append(dots, bytes_of(&dot->revision, sizeof(dot->revision)));
}

/* Of what somebody should look at; which of them is shown does not count. */
static bool put_rivals(struct buffer *dots, const struct choices *choices,
		       const struct state *state)
{
	bool fits = true;

	for (size_t i = 0; choices->uids > 1 && fits && i < state->count; i++)
		fits = put_dot(dots, &state->births[i].dot);
	for (size_t i = 0; fits && i < choices->count; i++)
		for (size_t j = 0; !choices->list[i].quiet && fits && j < choices->list[i].count;
		     j++)
			fits = put_dot(dots, &choices->list[i].rivals[j].sibling->dot);
	return fits;
}

static enum err make_record(const struct stamper *stamper, struct siblings_change *change,
			    struct arena *arena, struct siblings_record *ret_record)
{
	struct buffer dots = BUFFER_INIT(META_BYTES_MAX);
	struct key_policy policy;
	struct choices choices;
	struct bytes bytes;
	enum err e;

	scope_policy(stamper->scope, change->key, &policy);
	e = state_choices(change->after, &policy.policy, arena, &choices);
	if (e)
		return e;
	change->is_adopted = choices.adopted && change->after->count > change->before->count;
	ret_record->kind = choices_conflict(&choices) ? SIBLINGS_OPEN : SIBLINGS_QUIET;
	if (!put_rivals(&dots, &choices, change->after))
		e = fault(ERR_NOMEM, "which writes of a key are siblings");
	bytes = buffer_bytes(&dots);
	digest_of(&bytes, 1, DIGEST_BYTES, ret_record->digest);
	buffer_fini(&dots);
	return e;
}

enum err siblings_note(struct stamper *stamper, struct space_apply *apply,
		       struct siblings_change *change, struct arena *arena)
{
	bool settled = state_is_settled(change->after), found = false;
	struct siblings_record record;
	struct record_name name;
	struct bytes old, new = bytes_of(&record, sizeof(record));
	enum err e;

	change->is_new = change->is_adopted = false;
	if (settled && state_is_settled(change->before))
		return ERR_OK;
	name = record_of_key(RECORD_SIBLINGS, change->key);
	atomic_fetch_add(&stamper->notes_changed, 1);
	if (settled)
		return space_delete_state(apply, name);
	e = make_record(stamper, change, arena, &record);
	if (!e)
		e = space_get_state(apply, name, &found, &old);
	if (e)
		return e;
	change->is_new = record.kind == SIBLINGS_OPEN && !(found && bytes_equal(old, new));
	return space_set_state(apply, name, new);
}
