/* SPDX-License-Identifier: Apache-2.0 */
/* random_message.h - sound messages of every kind, in an arena but for their vectors, and whether
 * two are the same. */
#ifndef TESTS_UNIT_SYNC_RANDOM_MESSAGE_H
#define TESTS_UNIT_SYNC_RANDOM_MESSAGE_H

#include "sync/core/message/message.h"
#include "tests/unit/sync/random.h"

#include <assert.h>

static inline void *random_room(struct arena *arena, size_t count, size_t size)
{
	void *memory = count ? arena_calloc(arena, count, size) : NULL;

	assert(memory || !count);
	return memory;
}

static inline struct bytes random_run(struct arena *arena, unsigned least, unsigned most)
{
	size_t size = least + random_below(most - least + 1);
	uint8_t *data = random_room(arena, size, 1);

	for (size_t i = 0; i < size; i++)
		data[i] = (uint8_t)random_next();
	return bytes_of(data, size);
}

/* Small and large ones alike. */
static inline uint64_t random_number(unsigned bits)
{
	return (random_next() & (UINT64_MAX >> (64 - bits))) >> random_below(bits);
}

static inline struct actor random_actor(void)
{
	struct actor actor = {.incarnation = (uint32_t)random_number(32)};

	memset(actor.site.bytes, (int)random_below(3), SITE_BYTES);
	return actor;
}

static inline void random_vector(struct vector *vector)
{
	for (unsigned i = random_below(4); i > 0; i--) {
		struct actor actor = random_actor();
		int64_t first = 1 + (int64_t)random_number(30);
		enum err e = vector_add(vector, &actor, first, first + (int64_t)random_number(20));

		assert(!e);
	}
}

/* A and A followed by something. */
static inline struct key_range random_range(struct arena *arena)
{
	struct key_range range = {.key = random_run(arena, 0, 20)};
	struct bytes more = random_run(arena, 1, 20);

	if (!random_below(3))
		return range;
	range.end = bytes_of(random_room(arena, range.key.size + more.size, 1),
			     range.key.size + more.size);
	if (range.key.size)
		memcpy((uint8_t *)range.end.data, range.key.data, range.key.size);
	memcpy((uint8_t *)range.end.data + range.key.size, more.data, more.size);
	return range;
}

static inline void random_runs_of(struct arena *arena, unsigned most, struct bytes **ret_runs,
				  size_t *ret_count)
{
	*ret_count = random_below(most + 1);
	*ret_runs = random_room(arena, *ret_count, sizeof(**ret_runs));
	for (size_t i = 0; i < *ret_count; i++)
		(*ret_runs)[i] = random_run(arena, 0, 12);
}

static inline struct entry random_entry(struct arena *arena, bool touched)
{
	struct entry entry = {
		.key = random_run(arena, 1, 60),
		.live = random_below(4),
		.meta = random_run(arena, 0, 90),
		.value_digest = random_number(63),
		.revision = (int64_t)random_number(40),
		.wildcard = !random_below(4),
	};

	if (entry.live) {
		entry.value = random_run(arena, 0, 200);
		entry.is_delta = random_below(2);
		entry.base_digest = entry.is_delta ? random_number(63) : 0;
	}
	entry.touch_count = touched ? random_below(6) : 0;
	entry.touches = random_room(arena, entry.touch_count, sizeof(*entry.touches));
	for (size_t i = 0; i < entry.touch_count; i++)
		entry.touches[i] = (struct dot){random_actor(), 1 + (int64_t)random_number(39)};
	return entry;
}

static inline struct chain_point random_point(uint64_t revision)
{
	return (struct chain_point){(int64_t)revision, random_next(), (uint32_t)random_number(32)};
}

static inline void random_hello(struct arena *arena, struct hello *hello)
{
	hello->protocol = (uint32_t)random_number(32);
	hello->protocol_oldest = (uint32_t)random_number(32);
	hello->layout = (uint32_t)random_number(32);
	hello->cluster = random_actor().site;
	hello->self = random_actor();
	hello->nonce = random_next();
	hello->head = (int64_t)random_number(40);
	hello->wall_ms = (int64_t)random_number(63);
	hello->cursor_incarnation = (uint32_t)random_number(32);
	for (size_t i = 0; i < GROUPS; i++) {
		random_vector(&hello->vectors[i]);
		hello->cursors[i] = (int64_t)random_number(40);
	}
	hello->point_count = random_below(4);
	hello->points = random_room(arena, hello->point_count, sizeof(*hello->points));
	for (size_t i = 0; i < hello->point_count; i++)
		hello->points[i] = random_point((4 - i) << 20 | random_number(20));
	hello->namespaces = random_run(arena, 0, 20);
	memset(hello->rules_hash, (int)random_below(256), RULES_HASH_BYTES);
	hello->version_count = random_below(4);
	hello->versions = random_room(arena, hello->version_count, sizeof(*hello->versions));
	for (size_t i = 0; i < hello->version_count; i++) {
		hello->versions[i].prefix = random_run(arena, 0, 20);
		random_runs_of(arena, 3, &hello->versions[i].api_versions,
			       &hello->versions[i].count);
	}
	random_runs_of(arena, 3, &hello->key_ids, &hello->key_id_count);
	hello->is_hub = random_below(2);
	hello->is_answer = random_below(2);
	hello->takes_health = random_below(2);
	hello->tells_gated = random_below(2);
	hello->takes_segments = random_below(2);
	hello->shares_held = random_below(2);
	hello->rolls_back = random_below(2);
	hello->merges_nodes = random_below(2);
	hello->written_behind = random_below(1000);
	hello->supports_access = random_below(2);
	hello->proofs_from = random_below(1000);
	hello->hub_addresses = bytes_of_string(random_below(2) ? "a:1,b:2" : "");
	hello->has_local_rules = random_below(2);
	hello->held_digest = random_number(64);
	hello->lost_edits_digest = random_number(64);
	hello->admitted_digest = random_number(64);
	hello->checks_receipts = random_below(2);
	hello->release = random_run(arena, 0, 20);
	hello->run = random_number(64);
	hello->run_before = random_number(64);
	hello->cloud_count = random_below(3);
	hello->clouds = random_room(arena, hello->cloud_count, sizeof(*hello->clouds));
	for (size_t i = 0; i < hello->cloud_count; i++)
		hello->clouds[i] = random_actor().site;
}

static inline int random_entry_order(const void *a, const void *b)
{
	int64_t left = ((const struct entry *)a)->revision;
	int64_t right = ((const struct entry *)b)->revision;

	return left < right ? -1 : left > right;
}

static inline void random_window(struct arena *arena, struct window *window)
{
	*window = (struct window){
		.group = (enum group)random_below(GROUPS),
		.incarnation = (uint32_t)random_number(32),
		.to = REV_MAIN_MAX,
		.delta_is_whole = random_below(2),
		.stream = (uint32_t)random_number(32),
		.number = (uint32_t)random_number(32),
		.chain = random_next(),
		.chain_revision = (int64_t)random_number(40),
		.chain_incarnation = (uint32_t)random_number(32),
		.barrier = (int64_t)random_number(40),
		.overtakes = random_below(2),
		.entry_count = random_below(6),
	};
	random_vector(&window->delta);
	window->entries = random_room(arena, window->entry_count, sizeof(*window->entries));
	for (size_t i = 0; i < window->entry_count; i++) {
		window->entries[i] = random_entry(arena, true);
		window->entries[i].revision += !window->entries[i].revision;
	}
	if (!window->entry_count)
		return;
	qsort(window->entries, window->entry_count, sizeof(*window->entries), random_entry_order);
	window->from = window->entries[0].revision - 1;
}

static inline int random_key_order(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static inline void random_fetch(struct arena *arena, struct session_fetch *fetch)
{
	size_t count = random_below(6), kept = 0;

	fetch->session = random_number(63);
	fetch->keys = random_room(arena, count, sizeof(*fetch->keys));
	for (size_t i = 0; i < count; i++)
		fetch->keys[i] = random_run(arena, 1, 30);
	if (count)
		qsort(fetch->keys, count, sizeof(*fetch->keys), random_key_order);
	for (size_t i = 0; i < count; i++)
		if (!kept || !bytes_equal(fetch->keys[kept - 1], fetch->keys[i]))
			fetch->keys[kept++] = fetch->keys[i];
	fetch->key_count = kept;
	fetch->takes_pieces = random_below(2);
	fetch->takes_private = random_below(2);
	fetch->defers_large = random_below(2);
	fetch->takes_mismatches = random_below(2);
}

static inline void random_page(struct arena *arena, struct session_page *page)
{
	page->session = random_number(63);
	page->entry_count = random_below(6);
	page->entries = random_room(arena, page->entry_count, sizeof(*page->entries));
	for (size_t i = 0; i < page->entry_count; i++)
		page->entries[i] = random_entry(arena, false);
	for (size_t i = 0; i < page->entry_count; i++) {
		struct entry *entry = &page->entries[i];

		entry->is_private = !entry->live && !entry->meta.size && random_below(2);
		entry->admission = (enum entry_admission)random_below(ADMISSION_UNKNOWN + 1);
	}
}

static inline void random_opened(struct session_opened *opened)
{
	*opened = (struct session_opened){
		.session = random_number(63),
		.answer = random_next(),
		.is_scanning = random_below(2),
		.live_bytes = random_number(63),
		.incarnation = (uint32_t)random_number(32),
		.revision = (int64_t)random_number(40),
		.chain = random_point(random_number(40)),
		.key_count = random_number(63),
	};
	random_vector(&opened->vector);
	memset(opened->root, (int)random_below(256), STATE_HASH_BYTES);
}

static inline void random_held_set(struct arena *arena, struct held_set *set)
{
	set->name = random_number(64);
	set->id = random_number(64);
	set->revision = (int64_t)random_number(40);
	set->count = 1 + (int64_t)random_number(20);
	set->since_ms = (int64_t)random_number(63);
	set->reason = (enum held_reason)random_below(HELD_REASON_UNKNOWN + 1);
	set->action = (enum held_action)random_below(HELD_ACTION_UNKNOWN + 1);
	set->key = random_run(arena, 1, 80);
	set->why = random_run(arena, 0, 80);
	random_runs_of(arena, HELD_EXAMPLES_MAX, &set->examples, &set->example_count);
}

static inline void random_held_report(struct arena *arena, struct held_report *report)
{
	report->count = random_below(3);
	report->accepts_decisions = random_below(2);
	report->set_count = random_below(4);
	report->sets = random_room(arena, report->set_count, sizeof(*report->sets));
	for (size_t i = 0; i < report->set_count; i++) {
		random_held_set(arena, &report->sets[i]);
		report->count += report->sets[i].count;
	}
}

static inline void random_held_decision(struct arena *arena, struct held_decision *decision)
{
	decision->number = 1 + random_number(63);
	random_held_set(arena, &decision->set);
	decision->rejects = random_below(2);
	decision->decided_ms = (int64_t)random_number(63);
	decision->outcome = (enum held_outcome)random_below(HELD_OUTCOME_UNKNOWN + 1);
	decision->applied = (int64_t)random_number(20);
	decision->applied_id = random_number(64);
}

static inline void random_segment(struct arena *arena, struct segment *segment)
{
	segment->lane = (uint32_t)random_below(LANES);
	segment->whole_digest = random_next();
	segment->offset = random_number(20);
	segment->whole_bytes = segment->offset + 1 + random_number(20);
	segment->reused = random_run(arena, 0, 40);
	segment->reused.size &= ~(size_t)7;
	segment->data = random_run(arena, 1, 300);
	segment->is_delta = random_below(2);
}

static inline void random_access(struct arena *arena, struct access_message *access)
{
	access->session = random_number(64);
	access->step = (enum access_step)random_below(ACCESS_STEP_UNKNOWN + 1);
	access->data = random_run(arena, 0, 300);
	access->received = (uint32_t)random_number(32);
	access->credit = (uint32_t)random_number(32);
	access->status = (uint32_t)random_number(10);
	access->request.verb = (enum access_verb)random_below(ACCESS_VERB_UNKNOWN + 1);
	access->request.namespace = random_run(arena, 0, 20);
	access->request.pod = random_run(arena, 0, 20);
	access->request.container = random_run(arena, 0, 20);
	access->request.query = random_run(arena, 0, 80);
	access->request.headers = random_run(arena, 0, 80);
}

static inline void random_message(struct arena *arena, enum message_kind kind,
				  struct message *message)
{
	memset(message, 0, sizeof(*message));
	if (!strcmp(message_name(kind), "unknown"))
		kind = MESSAGE_REFUSE; /* a number that no message has */
	message->kind = kind;
	switch (kind) {
	case MESSAGE_HELLO:
		random_hello(arena, &message->as.hello);
		break;
	case MESSAGE_WINDOW:
		random_window(arena, &message->as.window);
		break;
	case MESSAGE_ACK:
		message->as.ack = (struct ack){
			.group = (enum group)random_below(GROUPS),
			.incarnation = (uint32_t)random_number(32),
			.cursor = (int64_t)random_number(40),
		};
		random_vector(&message->as.ack.delta);
		break;
	case MESSAGE_RETRY:
		message->as.retry = (struct retry){(enum group)random_below(GROUPS),
						   (enum retry_reason)random_below(2),
						   (int64_t)random_number(40)};
		break;
	case MESSAGE_SESSION_OPEN:
		message->as.session_open =
			(struct session_open){random_number(63), (enum group)random_below(GROUPS),
					      random_next(), random_range(arena), random_below(2)};
		break;
	case MESSAGE_SESSION_OPENED:
		random_opened(&message->as.session_opened);
		break;
	case MESSAGE_SESSION_COMPARE:
		message->as.session_compare.session = random_number(63);
		message->as.session_compare.body = random_run(arena, 0, 300);
		break;
	case MESSAGE_SESSION_FETCH:
		random_fetch(arena, &message->as.session_fetch);
		break;
	case MESSAGE_SESSION_PAGE:
		random_page(arena, &message->as.session_page);
		break;
	case MESSAGE_SESSION_CLOSE:
		message->as.session_close.session = random_number(63);
		message->as.session_close.has_mismatches = random_below(2);
		break;
	case MESSAGE_REFUSE:
		message->as.refuse = (struct refuse){
			.why = (enum refusal)random_below(REFUSED_OTHER),
			.common = {.revision = (int64_t)random_number(40), .hash = random_next()},
			.text = random_run(arena, 0, 80),
		};
		break;
	case MESSAGE_SEGMENT:
		random_segment(arena, &message->as.segment);
		break;
	case MESSAGE_SEGMENT_ACK:
		message->as.segment_ack =
			(struct segment_ack){(uint32_t)random_below(LANES), random_next(),
					     random_number(24), random_run(arena, 16, 16)};
		break;
	case MESSAGE_HEALTH:
		message->as.health.version = random_run(arena, 0, HEALTH_VERSION_BYTES_MAX);
		message->as.health.problems = random_run(arena, 0, 80);
		message->as.health.service_ranges = random_run(arena, 0, 80);
#define HEALTH_RANDOM(number, name, help) message->as.health.name = (int64_t)random_number(63);
		HEALTH_FIGURES(HEALTH_RANDOM)
#undef HEALTH_RANDOM
		break;
	case MESSAGE_GATED:
		message->as.gated = (struct gated){.key = random_run(arena, 1, 80),
						   .is_answer = random_below(2),
						   .why = random_run(arena, 0, 80)};
		break;
	case MESSAGE_HELD_REPORT:
		random_held_report(arena, &message->as.held_report);
		break;
	case MESSAGE_HELD_DECISION:
		random_held_decision(arena, &message->as.held_decision);
		break;
	case MESSAGE_ACCESS:
		random_access(arena, &message->as.access);
		break;
	case MESSAGE_LOST_EDITS:
		message->as.lost_edits = random_run(arena, 0, 200);
		break;
	case MESSAGE_ADMITTED:
		message->as.admitted = random_run(arena, 0, 200);
		break;
	case MESSAGE_KINDS:
		assert(!"a kind");
	}
}

/* --- equality --------------------------------------------------------------------------------- */

static inline bool same_ranges(const struct key_range *a, const struct key_range *b, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!bytes_equal(a[i].key, b[i].key) || !bytes_equal(a[i].end, b[i].end))
			return false;
	return true;
}

static inline bool same_runs(const struct bytes *a, const struct bytes *b, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!bytes_equal(a[i], b[i]))
			return false;
	return true;
}

static inline bool same_entry(const struct entry *a, const struct entry *b)
{
	for (size_t i = 0; i < a->touch_count && i < b->touch_count; i++)
		if (!dot_equal(&a->touches[i], &b->touches[i]))
			return false;
	return bytes_equal(a->key, b->key) && a->live == b->live && bytes_equal(a->meta, b->meta) &&
	       a->is_delta == b->is_delta && a->base_digest == b->base_digest &&
	       bytes_equal(a->value, b->value) && a->value_digest == b->value_digest &&
	       a->wildcard == b->wildcard && a->is_private == b->is_private &&
	       a->admission == b->admission && a->touch_count == b->touch_count &&
	       a->revision == b->revision;
}

static inline bool same_entries(const struct entry *a, const struct entry *b, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!same_entry(&a[i], &b[i]))
			return false;
	return true;
}

static inline bool same_point(const struct chain_point *a, const struct chain_point *b)
{
	return a->revision == b->revision && a->hash == b->hash && a->incarnation == b->incarnation;
}

static inline bool same_hello(const struct hello *a, const struct hello *b)
{
	if (a->point_count != b->point_count || a->version_count != b->version_count ||
	    a->cloud_count != b->cloud_count || a->key_id_count != b->key_id_count)
		return false;
	for (size_t i = 0; i < GROUPS; i++)
		if (!vector_equal(&a->vectors[i], &b->vectors[i]) || a->cursors[i] != b->cursors[i])
			return false;
	for (size_t i = 0; i < a->point_count; i++)
		if (!same_point(&a->points[i], &b->points[i]))
			return false;
	for (size_t i = 0; i < a->cloud_count; i++)
		if (memcmp(&a->clouds[i], &b->clouds[i], SITE_BYTES) != 0)
			return false;
	for (size_t i = 0; i < a->version_count; i++)
		if (!bytes_equal(a->versions[i].prefix, b->versions[i].prefix) ||
		    a->versions[i].count != b->versions[i].count ||
		    !same_runs(a->versions[i].api_versions, b->versions[i].api_versions,
			       a->versions[i].count))
			return false;
	return a->protocol == b->protocol && a->layout == b->layout &&
	       !memcmp(&a->cluster, &b->cluster, SITE_BYTES) &&
	       !actor_compare(&a->self, &b->self) && a->nonce == b->nonce && a->head == b->head &&
	       a->wall_ms == b->wall_ms && a->cursor_incarnation == b->cursor_incarnation &&
	       bytes_equal(a->namespaces, b->namespaces) &&
	       !memcmp(a->rules_hash, b->rules_hash, RULES_HASH_BYTES) &&
	       same_runs(a->key_ids, b->key_ids, a->key_id_count) && a->is_hub == b->is_hub &&
	       a->is_answer == b->is_answer && a->takes_health == b->takes_health &&
	       bytes_equal(a->release, b->release) && a->checks_receipts == b->checks_receipts &&
	       a->tells_gated == b->tells_gated && a->takes_segments == b->takes_segments &&
	       a->shares_held == b->shares_held && a->held_digest == b->held_digest &&
	       a->lost_edits_digest == b->lost_edits_digest && a->run == b->run &&
	       a->admitted_digest == b->admitted_digest && a->rolls_back == b->rolls_back &&
	       a->run_before == b->run_before && a->supports_access == b->supports_access &&
	       a->proofs_from == b->proofs_from &&
	       bytes_equal(a->hub_addresses, b->hub_addresses) &&
	       a->merges_nodes == b->merges_nodes && a->written_behind == b->written_behind &&
	       a->has_local_rules == b->has_local_rules;
}

static inline bool same_access(const struct access_message *a, const struct access_message *b)
{
	return a->session == b->session && a->step == b->step && bytes_equal(a->data, b->data) &&
	       a->received == b->received && a->credit == b->credit && a->status == b->status &&
	       a->request.verb == b->request.verb &&
	       bytes_equal(a->request.namespace, b->request.namespace) &&
	       bytes_equal(a->request.pod, b->request.pod) &&
	       bytes_equal(a->request.container, b->request.container) &&
	       bytes_equal(a->request.query, b->request.query) &&
	       bytes_equal(a->request.headers, b->request.headers);
}

static inline bool same_window(const struct window *a, const struct window *b)
{
	return a->group == b->group && a->incarnation == b->incarnation && a->from == b->from &&
	       a->to == b->to && vector_equal(&a->delta, &b->delta) &&
	       a->delta_is_whole == b->delta_is_whole && a->stream == b->stream &&
	       a->number == b->number && a->chain == b->chain &&
	       a->chain_incarnation == b->chain_incarnation &&
	       a->chain_revision == b->chain_revision && a->barrier == b->barrier &&
	       a->overtakes == b->overtakes && a->entry_count == b->entry_count &&
	       same_entries(a->entries, b->entries, a->entry_count);
}

static inline bool same_opened(const struct session_opened *a, const struct session_opened *b)
{
	return a->session == b->session && a->answer == b->answer &&
	       a->is_scanning == b->is_scanning && a->incarnation == b->incarnation &&
	       a->revision == b->revision && vector_equal(&a->vector, &b->vector) &&
	       same_point(&a->chain, &b->chain) && a->key_count == b->key_count &&
	       a->live_bytes == b->live_bytes && !memcmp(a->root, b->root, STATE_HASH_BYTES);
}

static inline bool same_refuse(const struct refuse *a, const struct refuse *b)
{
	return a->why == b->why && same_point(&a->common, &b->common) &&
	       bytes_equal(a->text, b->text);
}

static inline bool same_segment(const struct segment *a, const struct segment *b)
{
	return a->lane == b->lane && a->whole_digest == b->whole_digest &&
	       a->whole_bytes == b->whole_bytes && a->offset == b->offset &&
	       bytes_equal(a->reused, b->reused) && bytes_equal(a->data, b->data) &&
	       a->is_delta == b->is_delta;
}

static inline bool same_segment_ack(const struct segment_ack *a, const struct segment_ack *b)
{
	return a->lane == b->lane && a->whole_digest == b->whole_digest &&
	       a->received == b->received && bytes_equal(a->kept, b->kept);
}

static inline bool same_health(const struct health *a, const struct health *b)
{
#define HEALTH_SAME(number, name, help)                                                            \
	if (a->name != b->name)                                                                    \
		return false;
	HEALTH_FIGURES(HEALTH_SAME)
#undef HEALTH_SAME
	return bytes_equal(a->version, b->version) && bytes_equal(a->problems, b->problems) &&
	       bytes_equal(a->service_ranges, b->service_ranges);
}

static inline bool same_held_set(const struct held_set *a, const struct held_set *b)
{
	return a->name == b->name && a->id == b->id && a->revision == b->revision &&
	       a->count == b->count && a->since_ms == b->since_ms && a->reason == b->reason &&
	       a->action == b->action && bytes_equal(a->key, b->key) &&
	       bytes_equal(a->why, b->why) && a->example_count == b->example_count &&
	       same_runs(a->examples, b->examples, a->example_count);
}

static inline bool same_held_report(const struct held_report *a, const struct held_report *b)
{
	bool same = a->count == b->count && a->accepts_decisions == b->accepts_decisions &&
		    a->set_count == b->set_count;

	for (size_t i = 0; same && i < a->set_count; i++)
		same = same_held_set(&a->sets[i], &b->sets[i]);
	return same;
}

static inline bool same_held_decision(const struct held_decision *a, const struct held_decision *b)
{
	return a->number == b->number && same_held_set(&a->set, &b->set) &&
	       a->rejects == b->rejects && a->decided_ms == b->decided_ms &&
	       a->outcome == b->outcome && a->applied == b->applied &&
	       a->applied_id == b->applied_id;
}

static inline bool same_message(const struct message *a, const struct message *b)
{
	if (a->kind != b->kind)
		return false;
	switch (a->kind) {
	case MESSAGE_HELLO:
		return same_hello(&a->as.hello, &b->as.hello);
	case MESSAGE_WINDOW:
		return same_window(&a->as.window, &b->as.window);
	case MESSAGE_ACK:
		return a->as.ack.group == b->as.ack.group &&
		       a->as.ack.incarnation == b->as.ack.incarnation &&
		       a->as.ack.cursor == b->as.ack.cursor &&
		       vector_equal(&a->as.ack.delta, &b->as.ack.delta);
	case MESSAGE_RETRY:
		return a->as.retry.group == b->as.retry.group &&
		       a->as.retry.reason == b->as.retry.reason &&
		       a->as.retry.cursor == b->as.retry.cursor;
	case MESSAGE_SESSION_OPEN:
		return a->as.session_open.session == b->as.session_open.session &&
		       a->as.session_open.group == b->as.session_open.group &&
		       a->as.session_open.nonce == b->as.session_open.nonce &&
		       a->as.session_open.takes_progress == b->as.session_open.takes_progress &&
		       same_ranges(&a->as.session_open.range, &b->as.session_open.range, 1);
	case MESSAGE_SESSION_OPENED:
		return same_opened(&a->as.session_opened, &b->as.session_opened);
	case MESSAGE_SESSION_COMPARE:
		return a->as.session_compare.session == b->as.session_compare.session &&
		       bytes_equal(a->as.session_compare.body, b->as.session_compare.body);
	case MESSAGE_SESSION_FETCH:
		return a->as.session_fetch.session == b->as.session_fetch.session &&
		       a->as.session_fetch.key_count == b->as.session_fetch.key_count &&
		       a->as.session_fetch.takes_pieces == b->as.session_fetch.takes_pieces &&
		       a->as.session_fetch.takes_private == b->as.session_fetch.takes_private &&
		       a->as.session_fetch.defers_large == b->as.session_fetch.defers_large &&
		       a->as.session_fetch.takes_mismatches ==
			       b->as.session_fetch.takes_mismatches &&
		       same_runs(a->as.session_fetch.keys, b->as.session_fetch.keys,
				 a->as.session_fetch.key_count);
	case MESSAGE_SESSION_PAGE:
		return a->as.session_page.session == b->as.session_page.session &&
		       a->as.session_page.entry_count == b->as.session_page.entry_count &&
		       same_entries(a->as.session_page.entries, b->as.session_page.entries,
				    a->as.session_page.entry_count);
	case MESSAGE_SESSION_CLOSE:
		return a->as.session_close.session == b->as.session_close.session &&
		       a->as.session_close.has_mismatches == b->as.session_close.has_mismatches;
	case MESSAGE_REFUSE:
		return same_refuse(&a->as.refuse, &b->as.refuse);
	case MESSAGE_SEGMENT:
		return same_segment(&a->as.segment, &b->as.segment);
	case MESSAGE_SEGMENT_ACK:
		return same_segment_ack(&a->as.segment_ack, &b->as.segment_ack);
	case MESSAGE_HEALTH:
		return same_health(&a->as.health, &b->as.health);
	case MESSAGE_GATED:
		return bytes_equal(a->as.gated.key, b->as.gated.key) &&
		       a->as.gated.is_answer == b->as.gated.is_answer &&
		       bytes_equal(a->as.gated.why, b->as.gated.why);
	case MESSAGE_HELD_REPORT:
		return same_held_report(&a->as.held_report, &b->as.held_report);
	case MESSAGE_HELD_DECISION:
		return same_held_decision(&a->as.held_decision, &b->as.held_decision);
	case MESSAGE_ACCESS:
		return same_access(&a->as.access, &b->as.access);
	case MESSAGE_LOST_EDITS:
		return bytes_equal(a->as.lost_edits, b->as.lost_edits);
	case MESSAGE_ADMITTED:
		return bytes_equal(a->as.admitted, b->as.admitted);
	case MESSAGE_KINDS:
		break;
	}
	return false;
}

#endif
