/* SPDX-License-Identifier: Apache-2.0 */
/* slow_reads.c - a library for LD_PRELOAD.  While the file that KEDGE_TEST_SLOW_READS names exists,
 * each read of an event loop takes 50 ms.  The sync thread is such a loop. */
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_US 50000

ssize_t pread64(int fd, void *to, size_t size, off64_t offset)
{
	const char *flag = getenv("KEDGE_TEST_SLOW_READS");
	char thread[16] = "";

	prctl(PR_GET_NAME, thread);
	if (flag && !strcmp(thread, "kedge-loop") && !access(flag, F_OK))
		usleep(DELAY_US);
	return syscall(SYS_pread64, fd, to, size, offset);
}
