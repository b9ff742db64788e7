/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/message/message.h"

#include "sync/core/message/chunks.h"

void message_fini(struct message *message)
{
	switch (message->kind) {
	case MESSAGE_HELLO:
		for (size_t i = 0; i < GROUPS; i++)
			vector_fini(&message->as.hello.vectors[i]);
		break;
	case MESSAGE_WINDOW:
		vector_fini(&message->as.window.delta);
		break;
	case MESSAGE_ACK:
		vector_fini(&message->as.ack.delta);
		break;
	case MESSAGE_SESSION_OPENED:
		vector_fini(&message->as.session_opened.vector);
		break;
	case MESSAGE_RETRY:
	case MESSAGE_SESSION_OPEN:
	case MESSAGE_SESSION_COMPARE:
	case MESSAGE_SESSION_FETCH:
	case MESSAGE_SESSION_PAGE:
	case MESSAGE_SESSION_CLOSE:
	case MESSAGE_SEGMENT:
	case MESSAGE_SEGMENT_ACK:
	case MESSAGE_REFUSE:
	case MESSAGE_HEALTH:
	case MESSAGE_GATED:
	case MESSAGE_HELD_REPORT:
	case MESSAGE_HELD_DECISION:
	case MESSAGE_LOST_EDITS:
	case MESSAGE_ADMITTED:
	case MESSAGE_ACCESS:
	case MESSAGE_KINDS:
		break;
	}
}

const char *message_name(enum message_kind kind)
{
	static const char *const names[MESSAGE_KINDS] = {
		[MESSAGE_HELLO] = "hello",
		[MESSAGE_WINDOW] = "window",
		[MESSAGE_ACK] = "ack",
		[MESSAGE_RETRY] = "retry",
		[MESSAGE_SESSION_OPEN] = "session_open",
		[MESSAGE_SESSION_OPENED] = "session_opened",
		[MESSAGE_SESSION_COMPARE] = "session_compare",
		[MESSAGE_SESSION_FETCH] = "session_fetch",
		[MESSAGE_SESSION_PAGE] = "session_page",
		[MESSAGE_SESSION_CLOSE] = "session_close",
		[MESSAGE_SEGMENT] = "segment",
		[MESSAGE_SEGMENT_ACK] = "segment_ack",
		[MESSAGE_REFUSE] = "refuse",
		[MESSAGE_HEALTH] = "health",
		[MESSAGE_GATED] = "gated",
		[MESSAGE_HELD_REPORT] = "held_report",
		[MESSAGE_HELD_DECISION] = "held_decision",
		[MESSAGE_ACCESS] = "pod_access",
		[MESSAGE_LOST_EDITS] = "lost_edits",
		[MESSAGE_ADMITTED] = "admitted",
	};

	return kind < MESSAGE_KINDS && names[kind] ? names[kind] : "unknown";
}

size_t message_bytes_max(enum message_kind kind)
{
	return kind == MESSAGE_SESSION_PAGE ? PAGE_BYTES_MAX : MESSAGE_BYTES_MAX;
}

/* --- soundness -------------------------------------------------------------------------------- */

static bool is_revision(int64_t revision) /* or none */
{
	return revision >= 0 && revision <= REV_MAIN_MAX;
}

static bool is_key(struct bytes key)
{
	return key.size > 0 && key.size <= RECONCILE_KEY_BYTES_MAX;
}

static bool range_is_sound(const struct key_range *range)
{
	return !range->end.size || bytes_compare(range->key, range->end) < 0;
}

static bool entry_is_sound(const struct entry *entry)
{
	if (!is_key(entry->key) || !is_revision(entry->revision))
		return false;
	if (!entry->live && (entry->is_delta || entry->value.size))
		return false;
	if (entry->is_deferred && !entry->is_private)
		return false;
	if (entry->is_private && (entry->live || entry->meta.size))
		return false;
	for (size_t i = 0; i < entry->touch_count; i++)
		if (entry->touches[i].revision < 1 || !is_revision(entry->touches[i].revision))
			return false;
	return true;
}

static bool hello_is_sound(const struct hello *hello)
{
	if (!is_revision(hello->head) || hello->wall_ms < 0)
		return false;
	for (size_t i = 0; i < GROUPS; i++)
		if (!is_revision(hello->cursors[i]))
			return false;
	for (size_t i = 0; i < hello->point_count; i++)
		if (!is_revision(hello->points[i].revision) ||
		    (i && hello->points[i].revision >= hello->points[i - 1].revision))
			return false;
	return hello->namespaces.size <= COVER_BYTES_MAX;
}

static bool window_is_sound(const struct window *window)
{
	int64_t low = window->from + 1;

	if (!is_revision(window->from) || !is_revision(window->to) || window->from > window->to ||
	    !is_revision(window->barrier))
		return false;
	for (size_t i = 0; i < window->entry_count; i++) {
		const struct entry *entry = &window->entries[i];

		if (!entry_is_sound(entry) || entry->is_private || entry->revision < low ||
		    entry->revision > window->to)
			return false;
		low = entry->revision;
	}
	return true;
}

static bool fetch_is_sound(const struct session_fetch *fetch)
{
	for (size_t i = 0; i < fetch->key_count; i++)
		if (!is_key(fetch->keys[i]) ||
		    (i && bytes_compare(fetch->keys[i - 1], fetch->keys[i]) >= 0))
			return false;
	return true;
}

static bool page_is_sound(const struct session_page *page)
{
	for (size_t i = 0; i < page->entry_count; i++)
		if (!entry_is_sound(&page->entries[i]) || page->entries[i].touch_count)
			return false;
	return true;
}

static bool are_digests(struct bytes list)
{
	return list.size % CHUNK_DIGEST_BYTES == 0 && list.size / CHUNK_DIGEST_BYTES <= CHUNKS_MAX;
}

static bool segment_is_sound(const struct segment *segment)
{
	size_t bytes_max = segment->lane == LANE_PAGES ? PAGE_BYTES_MAX : MESSAGE_BYTES_MAX;

	return segment->lane < LANES && segment->whole_bytes <= bytes_max &&
	       segment->offset < segment->whole_bytes && are_digests(segment->reused) &&
	       (segment->reused.size || segment->data.size);
}

static bool health_is_sound(const struct health *health)
{
#define HEALTH_CHECK(number, name, help)                                                           \
	if (health->name < 0)                                                                      \
		return false;
	HEALTH_FIGURES(HEALTH_CHECK)
#undef HEALTH_CHECK
	return health->version.size <= HEALTH_VERSION_BYTES_MAX;
}

bool message_is_sound(const struct message *message)
{
	switch (message->kind) {
	case MESSAGE_HELLO:
		return hello_is_sound(&message->as.hello);
	case MESSAGE_WINDOW:
		return window_is_sound(&message->as.window);
	case MESSAGE_ACK:
		return is_revision(message->as.ack.cursor);
	case MESSAGE_RETRY:
		return is_revision(message->as.retry.cursor);
	case MESSAGE_SESSION_OPEN:
		return range_is_sound(&message->as.session_open.range);
	case MESSAGE_SESSION_OPENED:
		return is_revision(message->as.session_opened.revision) &&
		       is_revision(message->as.session_opened.chain.revision);
	case MESSAGE_SESSION_FETCH:
		return fetch_is_sound(&message->as.session_fetch);
	case MESSAGE_SESSION_PAGE:
		return page_is_sound(&message->as.session_page);
	case MESSAGE_SEGMENT:
		return segment_is_sound(&message->as.segment);
	case MESSAGE_SEGMENT_ACK:
		return message->as.segment_ack.lane < LANES &&
		       are_digests(message->as.segment_ack.kept);
	case MESSAGE_REFUSE:
		return is_revision(message->as.refuse.common.revision) &&
		       message->as.refuse.text.size <= MESSAGE_TEXT_BYTES_MAX;
	case MESSAGE_HEALTH:
		return health_is_sound(&message->as.health);
	case MESSAGE_GATED:
		return is_key(message->as.gated.key) &&
		       message->as.gated.why.size <= MESSAGE_TEXT_BYTES_MAX;
	case MESSAGE_HELD_REPORT:
		return held_report_is_sound(&message->as.held_report);
	case MESSAGE_HELD_DECISION:
		return held_decision_is_sound(&message->as.held_decision);
	case MESSAGE_LOST_EDITS:
	case MESSAGE_ADMITTED:
	case MESSAGE_ACCESS:
	case MESSAGE_SESSION_COMPARE:
	case MESSAGE_SESSION_CLOSE:
		return true;
	case MESSAGE_KINDS:
		break;
	}
	return false;
}
