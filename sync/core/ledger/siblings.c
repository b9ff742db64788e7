/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/siblings.h"

#include "sync/core/ledger/lost_edits.h"
#include "sync/core/reconcile/digest.h"

#define RECORD_BYTES_MAX 64

/* --- the record ------------------------------------------------------------------------------- */

struct siblings_record siblings_decode(struct bytes value)
{
	struct siblings_record record = {0};
	struct wire wire = wire_of(value);
	uint64_t awaits_winner, since_ms;
	struct bytes head;
	struct loss loss;

	if (!wire_take_fixed(&wire, 1 + SIBLINGS_DIGEST_BYTES, &head))
		return record;
	record.kind = head.data[0];
	memcpy(record.digest, head.data + 1, SIBLINGS_DIGEST_BYTES);
	if (!wire_take_number(&wire, 1, &awaits_winner) ||
	    !wire_take_number(&wire, HLC_WALL_MS_MAX, &since_ms) ||
	    !wire_take_number(&wire, UINT64_MAX, &loss.stamps[LOST_AT_SITE]) ||
	    !wire_take_number(&wire, UINT64_MAX, &loss.stamps[LOST_AT_HUB])) {
		record.is_outdated = record.kind == SIBLINGS_OPEN;
		return record;
	}
	loss.since_ms = (int64_t)since_ms;
	record.awaits_winner = awaits_winner;
	record.loss = loss;
	return record;
}

enum err siblings_get(struct space_apply *apply, struct bytes key,
		      struct siblings_record *ret_record)
{
	struct bytes value;
	bool found = false;
	enum err e = space_get_state(apply, record_of_key(RECORD_SIBLINGS, key), &found, &value);

	if (!e)
		*ret_record = found ? siblings_decode(value) : (struct siblings_record){0};
	return e;
}

static enum err put_record(const struct lost_key *key, const struct siblings_record *record)
{
	struct buffer value = BUFFER_INIT(RECORD_BYTES_MAX);
	bool fits = buffer_append(&value, bytes_of(&record->kind, 1)) &&
		    buffer_append(&value, bytes_of(record->digest, SIBLINGS_DIGEST_BYTES));

	if (fits && (record->kind == SIBLINGS_OPEN || record->awaits_winner))
		fits = wire_put_number(&value, record->awaits_winner) &&
		       wire_put_number(&value, (uint64_t)record->loss.since_ms) &&
		       wire_put_number(&value, record->loss.stamps[LOST_AT_SITE]) &&
		       wire_put_number(&value, record->loss.stamps[LOST_AT_HUB]);
	return record_put(key->apply, record_of_key(RECORD_SIBLINGS, key->key), &value, fits);
}

/* --- a write ---------------------------------------------------------------------------------- */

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

static enum err note_conflict(const struct lost_key *key, const struct siblings_change *change,
			      const struct choices *choices, struct siblings_record *record)
{
	const struct scope *scope = key->stamper->scope;

	if (lost_edits_release(key->key).size) {
		record->awaits_winner = change->after->count > 1 && !change->has_winner &&
					!key->stamper->config.is_hub;
		return lost_edits_note(key, lost_edits_newest(scope, change->after));
	}
	record->kind = SIBLINGS_OPEN;
	record->loss = lost_edits_of_conflict(scope, key->key, change->after, choices);
	return lost_edits_since(key, &record->loss.since_ms);
}

static enum err make_record(const struct lost_key *key, struct siblings_change *change,
			    struct arena *arena, struct siblings_record *record)
{
	struct buffer dots = BUFFER_INIT(META_BYTES_MAX);
	struct key_policy policy;
	struct choices choices;
	struct bytes bytes;
	enum err e;

	scope_policy(key->stamper->scope, change->key, &policy);
	e = state_choices(change->after, &policy.policy, arena, &choices);
	if (e)
		return e;
	change->is_adopted = choices.adopted && change->after->count > change->before->count;
	if (!put_rivals(&dots, &choices, change->after))
		e = fault(ERR_NOMEM, "which writes of a key are siblings");
	bytes = buffer_bytes(&dots);
	digest_of(&bytes, 1, SIBLINGS_DIGEST_BYTES, record->digest);
	buffer_fini(&dots);
	return e || !choices_conflict(&choices) ? e : note_conflict(key, change, &choices, record);
}

/* Any write ends the conflict of an object that wins as a whole.  If the lost edit has removed a
 * field, the journal gets no value of it. */
static enum err note_end(const struct lost_key *key, const struct siblings_record *old)
{
	bool is_atomic = rules_find(key->stamper->scope->view.rules, key->key)->atomic;

	return is_atomic ? lost_edits_note(key, old->loss) : ERR_OK;
}

enum err siblings_note(struct stamper *stamper, struct space_apply *apply,
		       struct siblings_change *change, struct arena *arena)
{
	const struct lost_key key = {stamper, apply, change->key};
	struct siblings_record old, record = {.kind = SIBLINGS_QUIET};
	bool settled = state_is_settled(change->after);
	enum err e;

	change->is_new = change->is_adopted = false;
	if (settled && state_is_settled(change->before))
		return ERR_OK;
	atomic_fetch_add(&stamper->notes_changed, 1);
	e = siblings_get(apply, change->key, &old);
	if (!e && !settled)
		e = make_record(&key, change, arena, &record);
	if (!e && !loss_is_any(&record.loss))
		e = note_end(&key, &old);
	if (e || settled)
		return e ? e : space_delete_state(apply, record_of_key(RECORD_SIBLINGS, key.key));
	change->is_new = record.kind == SIBLINGS_OPEN &&
			 (old.kind != SIBLINGS_OPEN ||
			  memcmp(old.digest, record.digest, SIBLINGS_DIGEST_BYTES) != 0);
	return put_record(&key, &record);
}
