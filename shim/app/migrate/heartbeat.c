/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/heartbeat.h"

#include "shim/base/clock.h"

#include <unistd.h>

#define LEASES BYTES_LITERAL("/leases/kube-system/") /* whatever the prefix before it */
#define LONGEST_NS (5 * NS_PER_SECOND / 2)
#define LOOK_AGAIN_US 100000

void heartbeat_begin(struct heartbeat *heartbeat)
{
	*heartbeat = (struct heartbeat){.begun_ns = clock_now_ns(&clock_system)};
}

void heartbeat_key(struct heartbeat *heartbeat, struct bytes key)
{
	if (!heartbeat->is_expected)
		heartbeat->is_expected = memmem(key.data, key.size, LEASES.data, LEASES.size);
}

bool heartbeat_wait(const struct heartbeat *heartbeat)
{
	if (!heartbeat->is_expected ||
	    clock_now_ns(&clock_system) - heartbeat->begun_ns > LONGEST_NS)
		return false;
	usleep(LOOK_AGAIN_US);
	return true;
}

enum err heartbeat_look(const struct heartbeat *heartbeat, const struct live *live,
			bool *ret_written, char problem[STORE_PROBLEM_BYTES])
{
	enum err e;

	do
		e = live_written(live, ret_written, problem);
	while (!e && !*ret_written && heartbeat_wait(heartbeat));
	return e;
}
