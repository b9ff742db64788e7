/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/stability.h"

#include <stdlib.h>

#define MEMBERS (sizeof(struct stability) / sizeof(int64_t))
#define CALM_MS 600000 /* A kubelet forgets the crashes of a container after this time too. */
#define INCIDENT_MS 60000 /* A drain or a reboot causes several relapses, which count as one. */

struct stability stability_read(struct workspace *work, struct bytes text)
{
	struct stability stability = {0};
	int64_t numbers[MEMBERS];
	const char *at;

	if (!text.size)
		return stability;
	at = (const char *)WORKSPACE_JOIN(work, text).data;
	for (size_t i = 0; i < MEMBERS; i++) {
		char *end;

		numbers[i] = strtoll(at, &end, 10);
		if (end == at || numbers[i] < 0 || numbers[i] > INT64_MAX / 2)
			return stability;
		at = end;
	}
	memcpy(&stability, numbers, sizeof(numbers));
	return stability;
}

struct bytes stability_write(struct workspace *work, const struct stability *stability)
{
	struct bytes text = BYTES_LITERAL("");
	int64_t numbers[MEMBERS];

	memcpy(numbers, stability, sizeof(numbers));
	for (size_t i = 0; stability->delivery && i < MEMBERS; i++)
		text = workspace_format(work, "%.*s%s%lld", BYTES_ARGS(text), i ? " " : "",
					(long long)numbers[i]);
	return text;
}

bool stability_equal(const struct stability *a, const struct stability *b)
{
	return !memcmp(a, b, sizeof(*a));
}

static int64_t memory_ms(int64_t soak_ms)
{
	return soak_ms > CALM_MS ? soak_ms : CALM_MS;
}

void stability_note_relapse(struct stability *stability, int64_t specs, int64_t soak_ms,
			    int64_t now_ms)
{
	if (llabs(now_ms - stability->recovered_ms) >= memory_ms(soak_ms))
		stability->relapses = stability->counted_ms = 0;
	stability->unready_ms = now_ms;
	stability->is_early = soak_ms != 0;
	stability->is_scaling = specs != stability->specs;
	if (stability->is_scaling || llabs(now_ms - stability->counted_ms) < INCIDENT_MS)
		return;
	stability->relapses += stability->relapses < RELAPSES_MAX;
	stability->counted_ms = now_ms;
}

void stability_note_recovery(struct stability *stability, int64_t specs, int64_t now_ms)
{
	if (stability->unready_ms && !stability->is_scaling)
		stability->recovered_ms = now_ms;
	stability->unready_ms = stability->is_scaling = 0;
	stability->specs = specs;
	if (!stability->ready_ms)
		stability->ready_ms = now_ms;
}

bool stability_is_unsettled(const struct stability *stability, int64_t soak_ms, int64_t now_ms)
{
	int64_t wait_ms = soak_ms;

	if (!stability->is_early || !soak_ms)
		return false;
	if (stability->unready_ms || !stability->relapses)
		return stability->unready_ms != 0;
	if (stability->relapses >= RELAPSES_MAX)
		wait_ms = memory_ms(soak_ms);
	else if (stability->relapses == 1 && soak_ms > CALM_MS)
		wait_ms = CALM_MS;
	return llabs(now_ms - stability->recovered_ms) < wait_ms;
}

bool stability_keeps_failing(const struct stability *stability, int64_t soak_ms, int64_t now_ms)
{
	return stability->relapses >= RELAPSES_MAX &&
	       (stability->unready_ms || llabs(now_ms - stability->recovered_ms) <
						 memory_ms(stability->is_early ? soak_ms : 0));
}
