/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/message/held.h"

#include "sync/core/message/message.h"
#include "sync/core/reconcile/digest.h"

#include <endian.h>

size_t held_set_text_bytes(const struct held_set *set)
{
	size_t bytes = set->key.size + set->why.size;

	for (size_t i = 0; i < set->example_count; i++)
		bytes += set->examples[i].size;
	return bytes;
}

static bool set_is_sound(const struct held_set *set)
{
	for (size_t i = 0; i < set->example_count; i++)
		if (set->examples[i].size > HELD_TEXT_BYTES_MAX)
			return false;
	return set->count > 0 && set->key.size && set->key.size <= HELD_TEXT_BYTES_MAX &&
	       set->why.size <= HELD_TEXT_BYTES_MAX;
}

bool held_report_is_sound(const struct held_report *report)
{
	int64_t left = report->count;
	size_t bytes = 0;

	for (size_t i = 0; i < report->set_count; i++) {
		if (!set_is_sound(&report->sets[i]) || report->sets[i].count > left)
			return false;
		left -= report->sets[i].count;
		bytes += held_set_text_bytes(&report->sets[i]);
	}
	return bytes <= HELD_REPORT_BYTES_MAX;
}

bool held_decision_is_sound(const struct held_decision *decision)
{
	return decision->number && set_is_sound(&decision->set);
}

uint64_t held_report_digest(const struct held_report *report)
{
	const struct message message = {.kind = MESSAGE_HELD_REPORT, .as.held_report = *report};
	struct buffer buffer = BUFFER_INIT(MESSAGE_BYTES_MAX);
	uint64_t digest = report->count != 0;

	if (report->count && !message_encode(&message, &buffer))
		digest_of((struct bytes[]){buffer_bytes(&buffer)}, 1, sizeof(digest),
			  (uint8_t *)&digest);
	buffer_fini(&buffer);
	return le64toh(digest);
}

const char *held_reason_name(enum held_reason reason)
{
	static const char *const names[] = {"cannot-apply", "gate", "mass-deletion",
					    "cascading-deletion", "unknown"};

	return names[reason];
}

const char *held_outcome_name(enum held_outcome outcome)
{
	static const char *const names[] = {"waiting", "applied",  "outdated",
					    "refused", "replaced", "unknown"};

	return names[outcome];
}
