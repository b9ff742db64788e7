/* SPDX-License-Identifier: Apache-2.0 */
/* foreground.h - requests short time slices for the threads that clients wait for: the network loop
 * and the writer.
 *
 * These threads run for about 0.1 ms at a time, and a request needs three such runs in sequence.
 * On a busy machine, each run would wait several milliseconds for another process's time slice to
 * end.  Linux 6.12 and later schedules a thread with a short slice sooner, without giving it more
 * CPU time.
 *
 * Threads: a call affects the calling thread and the threads that it starts afterwards.
 * Errors: none.  If the kernel refuses, latency is slightly higher. */
#ifndef SHIM_BASE_FOREGROUND_H
#define SHIM_BASE_FOREGROUND_H

void foreground_begin(void);
void foreground_end(void);

#endif
