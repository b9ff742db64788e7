/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/retry_delay.h"

#include <sys/param.h>

#define FIRST_MS 1000
#define LIMIT_MS_MIN 30000
#define LIMIT_MS_PER_MIB 10000
#define LIMIT_MS_MAX 3600000

int64_t retry_delay_ms(unsigned failures, int64_t wasted_bytes)
{
	int64_t limit_ms =
		MIN(LIMIT_MS_MIN + (wasted_bytes >> 20) * LIMIT_MS_PER_MIB, LIMIT_MS_MAX);
	int64_t delay_ms = FIRST_MS;

	for (unsigned i = 1; i < failures && delay_ms < limit_ms; i++)
		delay_ms *= 2;
	return MIN(delay_ms, limit_ms);
}
