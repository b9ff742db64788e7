/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/pieces.h"

#include <stdlib.h>

/* The pieces of one version of a record. */
struct record_pieces {
	struct list node;
	struct reference reference;
	uint8_t *record; /* the key that refers to them; NULL: they are unused */
	size_t record_size;
};

static struct record_pieces *find_id(const struct mirror *mirror, const char *id)
{
	list_for_each (node, &mirror->pieces) {
		struct record_pieces *pieces = container_of(node, struct record_pieces, node);

		if (!strcmp(pieces->reference.id, id))
			return pieces;
	}
	return NULL;
}

static struct record_pieces *find_record(const struct mirror *mirror, struct bytes record)
{
	list_for_each (node, &mirror->pieces) {
		struct record_pieces *pieces = container_of(node, struct record_pieces, node);

		if (pieces->record &&
		    bytes_equal(record, bytes_of(pieces->record, pieces->record_size)))
			return pieces;
	}
	return NULL;
}

enum err pieces_add(struct mirror *mirror, const struct reference *reference, struct bytes record)
{
	struct record_pieces *pieces = find_id(mirror, reference->id);

	if (!pieces) {
		pieces = calloc(1, sizeof(*pieces));
		if (!pieces)
			return fault(ERR_NOMEM, "the pieces of a record");
		list_append(&mirror->pieces, &pieces->node);
	}
	if (reference->count > pieces->reference.count)
		pieces->reference = *reference;
	if (!record.size || pieces->record)
		return ERR_OK;
	pieces->record = malloc(record.size);
	if (!pieces->record)
		return fault(ERR_NOMEM, "the key of a record");
	memcpy(pieces->record, record.data, record.size);
	pieces->record_size = record.size;
	return ERR_OK;
}

bool pieces_has(const struct mirror *mirror, struct bytes record)
{
	return find_record(mirror, record) != NULL;
}

static void pieces_free(struct record_pieces *pieces)
{
	list_remove(&pieces->node);
	free(pieces->record);
	free(pieces);
}

void pieces_fini(struct mirror *mirror)
{
	list_for_each_safe (node, next, &mirror->pieces)
		pieces_free(container_of(node, struct record_pieces, node));
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Objects are not records: apiservers must be able to read them. */
static bool is_record(const struct mirror_commit *commit, struct bytes key)
{
	enum layout_part part;
	struct bytes tail;

	return layout_part_of(commit->mirror->config.site, key, &part, &tail) &&
	       part != LAYOUT_HEAD;
}

static enum err send_record(struct mirror_commit *commit, struct kv *put)
{
	struct mirror *mirror = commit->mirror;
	const struct reference reference = reference_of(&mirror->head, put);
	enum err e = pieces_add(mirror, &reference, bytes_of(NULL, 0));

	for (unsigned i = 0; !e && i < reference.count; i++) {
		size_t from = (size_t)i * PIECE_BYTES_MAX, left = put->value.size - from;
		struct kv piece = {
			.value = bytes_of(put->value.data + from,
					  left < PIECE_BYTES_MAX ? left : PIECE_BYTES_MAX)};

		if (!reference_piece_name(mirror->config.site, &reference, i, &commit->arena,
					  &piece.key))
			return fault(ERR_NOMEM, "the key of a piece");
		e = overflow_put(commit, &piece, 1);
	}
	if (!e && !reference_encode(&reference, &commit->arena, &put->value))
		e = fault(ERR_NOMEM, "a reference to pieces");
	return e;
}

enum err pieces_send(struct mirror_commit *commit)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < commit->put_count; i++)
		if (commit->puts[i].value.size > WHOLE_BYTES_MAX &&
		    is_record(commit, commit->puts[i].key))
			e = send_record(commit, &commit->puts[i]);
	return e;
}

static void release(const struct mirror *mirror, struct bytes record)
{
	struct record_pieces *pieces = find_record(mirror, record);

	if (!pieces)
		return;
	free(pieces->record);
	pieces->record = NULL;
}

enum err pieces_note(struct mirror_commit *commit)
{
	struct mirror *mirror = commit->mirror;
	enum err e = ERR_OK;

	for (size_t i = 0; i < commit->delete_count; i++)
		release(mirror, commit->deletes[i]);
	for (size_t i = 0; !e && i < commit->put_count; i++) {
		const struct kv *put = &commit->puts[i];
		struct reference reference;

		release(mirror, put->key);
		if (is_record(commit, put->key) && reference_decode(put->value, &reference))
			e = pieces_add(mirror, &reference, put->key);
	}
	/* The next sweep would delete pieces that are in use. */
	return e ? mirror_lose(mirror, err_text(e)) : ERR_OK;
}

/* --- deleting --------------------------------------------------------------------------------- */

static bool delete_pieces(struct mirror *mirror, const struct reference *reference,
			  struct arena *arena)
{
	char head[LAYOUT_HEAD_BYTES + 1], problem[STORE_PROBLEM_BYTES];
	const struct etcd_condition condition = commit_head_holds(mirror, head);
	struct bytes names[TXN_OPS_MAX];
	struct etcd_txn txn = {.conditions = &condition, .condition_count = 1, .deletes = names};
	struct etcd_txn_answer answer;

	for (unsigned i = 0; i < reference->count; i++) {
		if (!reference_piece_name(mirror->config.site, reference, i, arena,
					  &names[txn.delete_count++]))
			return false;
		if (txn.delete_count < TXN_OPS_MAX && i + 1 < reference->count)
			continue;
		commit_check(mirror, &txn);
		if (etcd_txn(mirror->client, &txn, NULL, &answer, problem) != STATUS_OK)
			return false;
		txn.delete_count = 0;
	}
	return true;
}

/* After a failure the next commit tries again. */
void pieces_sweep(struct mirror *mirror)
{
	struct arena arena;

	if (list_is_empty(&mirror->pieces))
		return;
	arena_init(&arena, CALL_ARENA_BYTES_MAX);
	list_for_each_safe (node, next, &mirror->pieces) {
		struct record_pieces *pieces = container_of(node, struct record_pieces, node);

		if (pieces->record)
			continue;
		if (!delete_pieces(mirror, &pieces->reference, &arena))
			break;
		pieces_free(pieces);
	}
	arena_fini(&arena);
}
