/* SPDX-License-Identifier: Apache-2.0 */
/* process.h - what Linux knows of this process, from /proc/self.
 *
 * Threads: any.  Errors: a figure that cannot be read is 0. */
#ifndef SHIM_METRICS_PROCESS_H
#define SHIM_METRICS_PROCESS_H

double process_resident_bytes(void);
double process_cpu_seconds(void);
double process_open_files(void);
double process_written_bytes(void); /* that it caused to be written to disks */
/* Unix time.  Moves with the date: a machine that booted in 1970 tells the true time of it once its
 * clock was set. */
double process_start_seconds(void);

#endif
