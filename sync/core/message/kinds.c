/* SPDX-License-Identifier: Apache-2.0 */
/* kinds.c - a table of fields for each kind of message, indexed by the field numbers in
 * api/proto/sync.proto. */
#include "sync/core/message/table.h"

#include <assert.h>

static const struct message_field run = {.type = PART_BYTES},
				  site = {.type = PART_ARRAY, .most = SITE_BYTES};

static const struct message_field point_parts[] = {
	[1] = PART(REVISION, chain_point, revision),
	[2] = PART(FIXED64, chain_point, hash),
	[3] = PART(U32, chain_point, incarnation),
};
static const struct message_field point = TABLE(0, point_parts);

/* --- hello ------------------------------------------------------------------------------------ */

static const struct message_field versions_parts[] = {
	[1] = PART(BYTES, storage_versions, prefix),
	[2] = LIST(storage_versions, api_versions, count, MESSAGE_API_VERSIONS_MAX, run),
};
static const struct message_field versions = TABLE(0, versions_parts);

struct hello_group {
	enum group group;
	int64_t cursor;
	struct vector vector;
};

static const struct message_field group_parts[] = {
	[1] = PART_TO(ENUM_OPEN, hello_group, group, GROUPS),
	[2] = CUSTOM(AT(hello_group, vector), vector),
	[3] = PART(REVISION, hello_group, cursor),
};
static const struct message_field group_part = TABLE(0, group_parts);

static bool put_groups(struct coding *coding, uint32_t number, const void *from,
		       struct buffer *buffer)
{
	const struct hello *hello = from;

	for (size_t i = 0; i < GROUPS; i++) {
		struct hello_group state = {(enum group)i, hello->cursors[i], hello->vectors[i]};

		if (!put_part(coding, number, &group_part, &state, buffer))
			return false;
	}
	return true;
}

/* Groups that only a newer release knows are skipped.  The peer learns that this server has nothing
 * of them. */
static bool take_groups(struct coding *coding, uint32_t number, const struct runs *runs, void *into)
{
	struct reader reader = reader_of(runs->whole);
	struct hello *hello = into;
	bool seen[GROUPS + 1] = {false};
	struct bytes bytes;

	while (next_run(&reader, number, &bytes)) {
		struct hello_group state = {.cursor = 0};
		bool taken = take_parts(coding, group_parts,
					sizeof(group_parts) / sizeof(*group_parts), bytes, &state);

		if (!taken || state.group == GROUPS || seen[state.group]) {
			vector_fini(&state.vector);
			if (!taken || state.group != GROUPS)
				return coding_malformed(coding);
			continue;
		}
		seen[state.group] = true;
		hello->cursors[state.group] = state.cursor;
		hello->vectors[state.group] = state.vector;
	}
	return true;
}

static const struct message_field hello[] = {
	[1] = PART(U32, hello, protocol),
	[2] = PART(U32, hello, layout),
	[3] = PART_TO(ARRAY, hello, cluster, SITE_BYTES),
	[4] = TABLE(AT(hello, self), actor_parts),
	[5] = PART(FIXED64, hello, nonce),
	[6] = PART(REVISION, hello, head),
	[7] = PART(I64, hello, wall_ms),
	[8] = CUSTOM(0, groups),
	[9] = PART(U32, hello, cursor_incarnation),
	[10] = LIST(hello, points, point_count, MESSAGE_POINTS_MAX, point),
	[12] = PART_TO(ARRAY, hello, rules_hash, RULES_HASH_BYTES),
	[13] = LIST(hello, versions, version_count, MESSAGE_VERSIONS_MAX, versions),
	[14] = LIST(hello, key_ids, key_id_count, MESSAGE_KEY_IDS_MAX, run),
	[16] = PART(BOOL, hello, is_hub),
	[17] = LIST(hello, clouds, cloud_count, PEERS_MAX, site),
	[18] = PART(BOOL, hello, is_answer),
	[19] = PART(BOOL, hello, takes_health),
	[20] = PART(U32, hello, protocol_oldest),
	[21] = PART(BYTES, hello, namespaces),
	[22] = PART(BOOL, hello, tells_gated),
	[23] = PART(FIXED64, hello, run),
	[24] = PART(FIXED64, hello, run_before),
	[25] = PART(U64, hello, turn),
	[26] = PART(BYTES, hello, revocations),
	[27] = PART(BOOL, hello, checks_receipts),
	[28] = PART(BOOL, hello, takes_segments),
	[34] = PART(BOOL, hello, shares_held),
	[35] = PART(FIXED64, hello, held_digest),
	[36] = PART(BOOL, hello, supports_access),
	[40] = PART(REVISION, hello, proofs_from),
	[41] = PART(BYTES, hello, proofs),
	[42] = PART(BOOL, hello, has_local_rules),
	[43] = PART(BYTES, hello, local_rules),
	[44] = PART(BOOL, hello, rolls_back),
	[45] = PART(BYTES, hello, hub_addresses),
	[46] = PART(BOOL, hello, merges_nodes),
	[47] = PART(REVISION, hello, written_behind),
	[48] = PART(BYTES, hello, release),
	[49] = PART(FIXED64, hello, admitted_digest),
	[51] = PART(FIXED64, hello, lost_edits_digest),
};

/* --- entries ---------------------------------------------------------------------------------- */

/* The entries refer to the actors, so they are decoded after those. */
static const struct message_field window_entries =
	LIST(window, entries, entry_count, MESSAGE_ENTRIES_MAX, entry_part);

static bool put_window_entries(struct coding *coding, uint32_t number, const void *from,
			       struct buffer *buffer)
{
	return put_list(coding, number, &window_entries, from, buffer);
}

static bool take_window_entries(struct coding *coding, uint32_t number, const struct runs *runs,
				void *into)
{
	return take_list(coding, number, &window_entries, runs->whole, into);
}

static const struct message_field window[] = {
	[1] = PART_TO(ENUM, window, group, GROUPS - 1),
	[2] = PART(U32, window, incarnation),
	[3] = PART(REVISION, window, from),
	[4] = PART(REVISION, window, to),
	[5] = CUSTOM(AT(window, delta), vector),
	[6] = PART(BOOL, window, delta_is_whole),
	[7] = PART(FIXED64, window, chain),
	[10] = PART(REVISION, window, barrier),
	[11] = CUSTOM(0, actors),
	[12] = CUSTOM(0, window_entries),
	[14] = PART(U32, window, chain_incarnation),
	[15] = PART(U32, window, stream),
	[16] = PART(U32, window, number),
	[17] = PART(REVISION, window, chain_revision),
	[18] = PART(BOOL, window, overtakes),
	[30] = PART(BYTES, window, proofs),
};

static const struct message_field session_page[] = {
	[1] = PART(U64, session_page, session),
	[2] = LIST(session_page, entries, entry_count, MESSAGE_ENTRIES_MAX, entry_part),
};

/* --- other messages --------------------------------------------------------------------------- */

static const struct message_field ack[] = {
	[1] = PART_TO(ENUM, ack, group, GROUPS - 1),
	[2] = PART(U32, ack, incarnation),
	[3] = PART(REVISION, ack, cursor),
	[4] = CUSTOM(AT(ack, delta), vector),
};

static const struct message_field retry[] = {
	[1] = PART_TO(ENUM, retry, group, GROUPS - 1),
	[2] = PART_TO(ENUM, retry, reason, RETRY_OUT_OF_ORDER),
	[3] = PART(REVISION, retry, cursor),
};

static const struct message_field range_parts[] = {
	[1] = PART(BYTES, key_range, key),
	[2] = PART(BYTES, key_range, end),
};

static const struct message_field session_open[] = {
	[1] = PART(U64, session_open, session),
	[2] = PART_TO(ENUM, session_open, group, GROUPS - 1),
	[3] = PART(FIXED64, session_open, nonce),
	[4] = TABLE(AT(session_open, range), range_parts),
	[5] = PART(BOOL, session_open, takes_progress),
};

static const struct message_field session_opened[] = {
	[1] = PART(U64, session_opened, session),
	[2] = PART(U32, session_opened, incarnation),
	[3] = PART(REVISION, session_opened, revision),
	[4] = CUSTOM(AT(session_opened, vector), vector),
	[5] = TABLE(AT(session_opened, chain), point_parts),
	[6] = PART(U64, session_opened, key_count),
	[7] = PART_TO(ARRAY, session_opened, root, STATE_HASH_BYTES),
	[8] = PART(FIXED64, session_opened, answer),
	[9] = PART(BOOL, session_opened, is_scanning),
	[10] = PART(U64, session_opened, live_bytes),
};

static const struct message_field session_compare[] = {
	[1] = PART(U64, session_compare, session),
	[2] = PART(BYTES, session_compare, body),
};

static const struct message_field session_fetch[] = {
	[1] = PART(U64, session_fetch, session),
	[2] = LIST(session_fetch, keys, key_count, MESSAGE_KEYS_MAX, run),
	[3] = PART(BOOL, session_fetch, takes_pieces),
	[5] = PART(BOOL, session_fetch, takes_private),
	[6] = PART(BOOL, session_fetch, defers_large),
	[7] = PART(BOOL, session_fetch, takes_mismatches),
};

static const struct message_field segment[] = {
	[1] = PART(U32, segment, lane),	       [2] = PART(FIXED64, segment, whole_digest),
	[3] = PART(U64, segment, whole_bytes), [4] = PART(U64, segment, offset),
	[5] = PART(BYTES, segment, reused),    [6] = PART(BYTES, segment, data),
	[7] = PART(BOOL, segment, is_delta),
};

static const struct message_field segment_ack[] = {
	[1] = PART(U32, segment_ack, lane),
	[2] = PART(FIXED64, segment_ack, whole_digest),
	[3] = PART(U64, segment_ack, received),
	[4] = PART(BYTES, segment_ack, kept),
};

static const struct message_field session_close[] = {
	[1] = PART(U64, session_close, session),
	[2] = PART(BOOL, session_close, has_mismatches),
};

static const struct message_field refuse[] = {
	[1] = PART_TO(ENUM_OPEN, refuse, why, REFUSED_OTHER),
	[3] = TABLE(AT(refuse, common), point_parts),
	[5] = PART(BYTES, refuse, text),
};

static const struct message_field health[] = {[1] = PART(BYTES, health, version),
					      [22] = PART(BYTES, health, problems),
					      [23] = PART(BYTES, health, service_ranges),
					      [24] = PART(BYTES, health, hub_manages),
					      [26] = PART(BOOL, health, refuses_growth),
#define HEALTH_ROW(number, name, help) [number] = PART(I64, health, name),
					      HEALTH_FIGURES(HEALTH_ROW)
#undef HEALTH_ROW
};

static const struct message_field gated[] = {
	[1] = PART(BYTES, gated, key),
	[2] = PART(BOOL, gated, is_answer),
	[3] = PART(BYTES, gated, why),
};

static const struct message_field held_set_parts[] = {
	[1] = PART(FIXED64, held_set, name),
	[2] = PART(FIXED64, held_set, id),
	[3] = PART(REVISION, held_set, revision),
	[4] = PART(I64, held_set, count),
	[5] = PART(I64, held_set, since_ms),
	[6] = PART_TO(ENUM_OPEN, held_set, reason, HELD_REASON_UNKNOWN),
	[7] = PART_TO(ENUM_OPEN, held_set, action, HELD_ACTION_UNKNOWN),
	[8] = PART(BYTES, held_set, key),
	[9] = PART(BYTES, held_set, why),
	[10] = LIST(held_set, examples, example_count, HELD_EXAMPLES_MAX, run),
};
static const struct message_field held_set = TABLE(0, held_set_parts);

static const struct message_field held_report[] = {
	[1] = PART(I64, held_report, count),
	[2] = PART(BOOL, held_report, accepts_decisions),
	[3] = LIST(held_report, sets, set_count, HELD_SETS_MAX, held_set),
};

static const struct message_field held_decision[] = {
	[1] = PART(FIXED64, held_decision, number),
	[2] = TABLE(AT(held_decision, set), held_set_parts),
	[3] = PART(BOOL, held_decision, rejects),
	[4] = PART(I64, held_decision, decided_ms),
	[5] = PART_TO(ENUM_OPEN, held_decision, outcome, HELD_OUTCOME_UNKNOWN),
	[6] = PART(I64, held_decision, applied),
	[7] = PART(FIXED64, held_decision, applied_id),
};

static const struct message_field access_request_parts[] = {
	[1] = PART_TO(ENUM_OPEN, access_request, verb, ACCESS_VERB_UNKNOWN),
	[2] = PART(BYTES, access_request, namespace),
	[3] = PART(BYTES, access_request, pod),
	[4] = PART(BYTES, access_request, container),
	[5] = PART(BYTES, access_request, query),
	[6] = PART(BYTES, access_request, headers),
};

static const struct message_field access_parts[] = {
	[1] = PART(U64, access_message, session),
	[2] = PART_TO(ENUM_OPEN, access_message, step, ACCESS_STEP_UNKNOWN),
	[3] = PART(BYTES, access_message, data),
	[4] = PART(U32, access_message, received),
	[5] = PART(U32, access_message, credit),
	[6] = PART(U32, access_message, status),
	[7] = TABLE(AT(access_message, request), access_request_parts),
};

static const struct message_field only_bytes[] = {[1] = {.type = PART_BYTES}};

/* --- the envelope ----------------------------------------------------------------------------- */

static const struct message_field kinds[MESSAGE_KINDS] = {
	[MESSAGE_HELLO] = TABLE(0, hello),
	[MESSAGE_WINDOW] = TABLE(0, window),
	[MESSAGE_ACK] = TABLE(0, ack),
	[MESSAGE_RETRY] = TABLE(0, retry),
	[MESSAGE_SESSION_OPEN] = TABLE(0, session_open),
	[MESSAGE_SESSION_OPENED] = TABLE(0, session_opened),
	[MESSAGE_SESSION_COMPARE] = TABLE(0, session_compare),
	[MESSAGE_SESSION_FETCH] = TABLE(0, session_fetch),
	[MESSAGE_SESSION_PAGE] = TABLE(0, session_page),
	[MESSAGE_SESSION_CLOSE] = TABLE(0, session_close),
	[MESSAGE_REFUSE] = TABLE(0, refuse),
	[MESSAGE_HEALTH] = TABLE(0, health),
	[MESSAGE_GATED] = TABLE(0, gated),
	[MESSAGE_SEGMENT] = TABLE(0, segment),
	[MESSAGE_SEGMENT_ACK] = TABLE(0, segment_ack),
	[MESSAGE_HELD_REPORT] = TABLE(0, held_report),
	[MESSAGE_HELD_DECISION] = TABLE(0, held_decision),
	[MESSAGE_ACCESS] = TABLE(0, access_parts),
	[MESSAGE_LOST_EDITS] = TABLE(0, only_bytes),
	[MESSAGE_ADMITTED] = TABLE(0, only_bytes),
};

enum err message_encode(const struct message *message, struct buffer *buffer)
{
	struct arena arena;
	struct coding coding = {.arena = &arena, .touches_left = MESSAGE_TOUCHES_MAX};
	size_t start = buffer->size;

	assert(message_is_sound(message));
	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX);
	if (put_part(&coding, message->kind + 1, &kinds[message->kind], &message->as, buffer) &&
	    buffer->size - start > message_bytes_max(message->kind))
		coding.err = ERR_REQUEST_TOO_LARGE;
	if (coding.err)
		buffer->size = start;
	arena_fini(&arena);
	return coding.err;
}

static bool take_message(struct coding *coding, struct bytes bytes, struct message *message)
{
	struct reader reader = reader_of(bytes);
	struct bytes body = {0};
	struct field field;

	message->kind = MESSAGE_KINDS;
	while (reader_next(&reader, &field)) {
		if (field.type != FIELD_BYTES || field.number < 1 || field.number > MESSAGE_KINDS ||
		    !kinds[field.number - 1].type)
			continue;
		if (message->kind != MESSAGE_KINDS)
			return coding_malformed(coding);
		message->kind = (enum message_kind)(field.number - 1);
		body = field.bytes;
	}
	if (reader.malformed || message->kind == MESSAGE_KINDS ||
	    bytes.size > message_bytes_max(message->kind))
		return coding_malformed(coding);
	return take_parts(coding, kinds[message->kind].parts, kinds[message->kind].count, body,
			  &message->as) &&
	       (message_is_sound(message) || coding_malformed(coding));
}

enum err message_decode(struct bytes bytes, struct arena *arena, struct message *ret_message)
{
	struct coding coding = {.arena = arena, .touches_left = MESSAGE_TOUCHES_MAX};
	struct message message;

	/* An initializer need not clear all bytes of a union. */
	memset(&message, 0, sizeof(message));
	if (bytes.size > PAGE_BYTES_MAX)
		return ERR_MALFORMED;
	if (!take_message(&coding, bytes, &message)) {
		message_fini(&message);
		return coding.err;
	}
	*ret_message = message;
	return ERR_OK;
}
