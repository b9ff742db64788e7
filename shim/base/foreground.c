/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/foreground.h"

#include <linux/sched.h>
#include <linux/sched/types.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SLICE_NS 200000 /* longer than most bursts of work */
#define DEFAULT_SLICE 0   /* the kernel's default */

/* Changes only the time slice.  A nice value or a real-time policy that the administrator set
 * stays. */
static void set_slice(__u64 slice_ns)
{
	struct sched_attr attr = {0};

	if (syscall(SYS_sched_getattr, 0, &attr, SCHED_ATTR_SIZE_VER0, 0) ||
	    attr.sched_policy != SCHED_NORMAL)
		return;
	attr.sched_runtime = slice_ns;
	syscall(SYS_sched_setattr, 0, &attr, 0);
}

void foreground_begin(void)
{
	set_slice(SLICE_NS);
}

void foreground_end(void)
{
	set_slice(DEFAULT_SLICE);
}
