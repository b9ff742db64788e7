/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/slowest.h"

#include "api/reader.h"
#include "shim/base/clock.h"
#include "shim/base/utf8.h"

#include <stdio.h>

void slowest_init(struct slowest *slowest)
{
	*slowest = (struct slowest){0};
	pthread_mutex_init(&slowest->lock, NULL);
}

void slowest_fini(struct slowest *slowest)
{
	pthread_mutex_destroy(&slowest->lock);
}

/* --- which key -------------------------------------------------------------------------------- */

static struct bytes first_field(struct bytes message, uint32_t from, uint32_t to)
{
	struct reader reader = reader_of(message);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number >= from && field.number <= to && field.type == FIELD_BYTES)
			return field.bytes;
	return bytes_of(NULL, 0);
}

/* Compare.key where there is a condition, as in all that apiservers write; else the key of the
 * first operation. */
static struct bytes txn_key(struct bytes txn)
{
	struct bytes condition = first_field(txn, 1, 1);

	if (condition.size)
		return first_field(condition, 3, 3);
	return first_field(first_field(first_field(txn, 2, 3), 1, 3), 1, 1);
}

struct bytes request_key(const struct method *method, struct bytes request)
{
	if (strcmp(method->service, "etcdserverpb.KV") != 0 || !strcmp(method->name, "Compact"))
		return bytes_of(NULL, 0);
	return strcmp(method->name, "Txn") != 0 ? first_field(request, 1, 1) : txn_key(request);
}

/* --- the table -------------------------------------------------------------------------------- */

static void fill(struct slow_call *slow, const struct ended_call *call)
{
	struct bytes key = request_key(call->method, call->request);

	*slow = (struct slow_call){
		.method = call->method,
		.status = call->status,
		.took_ns = call->took_ns,
		.ended_ms = clock_system.wall_ms(clock_system.context),
	};
	if (key.size)
		memcpy(slow->key, key.data, utf8_fit(key, SLOWEST_KEY_BYTES - 1));
	snprintf(slow->peer, sizeof(slow->peer), "%s", call->peer);
}

/* Makes room in front of the faster ones; NULL: as many are slower. */
static struct slow_call *place_for(struct slow_call *calls, size_t *count, int64_t took_ns)
{
	size_t at = *count;

	while (at && calls[at - 1].took_ns < took_ns)
		at--;
	if (at == SLOWEST_KEPT)
		return NULL;
	if (*count < SLOWEST_KEPT)
		(*count)++;
	memmove(&calls[at + 1], &calls[at], (*count - 1 - at) * sizeof(*calls));
	return &calls[at];
}

void slowest_add(struct slowest *slowest, const struct ended_call *call, int64_t now_ns)
{
	int64_t number = now_ns / SLOWEST_SPAN_NS;
	struct slowest_span *span = &slowest->spans[number % SLOWEST_SPANS];
	struct slow_call *slow;

	if (call->took_ns < SLOWEST_MIN_NS || call->method->kind != METHOD_UNARY)
		return;
	pthread_mutex_lock(&slowest->lock);
	if (span->number != number) {
		span->number = number;
		span->count = 0;
	}
	slow = place_for(span->calls, &span->count, call->took_ns);
	if (slow)
		fill(slow, call);
	pthread_mutex_unlock(&slowest->lock);
}

size_t slowest_read(struct slowest *slowest, int64_t now_ns, struct slow_call calls[SLOWEST_KEPT])
{
	int64_t now = now_ns / SLOWEST_SPAN_NS;
	size_t count = 0;

	pthread_mutex_lock(&slowest->lock);
	for (size_t i = 0; i < SLOWEST_SPANS; i++) {
		const struct slowest_span *span = &slowest->spans[i];

		for (size_t j = 0; span->number > now - SLOWEST_SPANS && j < span->count; j++) {
			struct slow_call *slow = place_for(calls, &count, span->calls[j].took_ns);

			if (slow)
				*slow = span->calls[j];
		}
	}
	pthread_mutex_unlock(&slowest->lock);
	return count;
}
