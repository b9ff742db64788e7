/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/background.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"

#include <errno.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* A third of a client's thread's share where both want all of the core: sync goes on, too. */
#define BACKGROUND_NICE 5
#define TURN_NS 100000

static _Thread_local bool is_background;
static _Thread_local int64_t turn_began_ns;
static _Thread_local int64_t turn_ns = TURN_NS;

void background_begin(void)
{
	/* Linux has a priority for each thread, and it is added to that of the process. */
	int nice = getpriority(PRIO_PROCESS, 0);

	is_background = true;
	if (setpriority(PRIO_PROCESS, (id_t)gettid(), nice + BACKGROUND_NICE))
		log_info("cannot lower the priority of a sync thread; sync may slow down client "
			 "requests",
			 LOG_STRING("why", strerror(errno)));
}

void background_give_way(void)
{
	int64_t now;

	if (!is_background)
		return;
	now = clock_now_ns(&clock_system);
	if (now - turn_began_ns < turn_ns)
		return;
	sched_yield();
	turn_began_ns = clock_now_ns(&clock_system);
	/* Where others than clients want the core for long, the next turn is longer, too: else a
	 * merge of a second takes minutes on a machine that is busy. */
	turn_ns = (turn_began_ns - now) / 2 > TURN_NS ? (turn_began_ns - now) / 2 : TURN_NS;
}
