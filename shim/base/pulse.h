/* SPDX-License-Identifier: Apache-2.0 */
/* pulse.h - distinguishes a thread that is stuck from one that is slow.
 *
 * A watched thread has a pulse.  It beats when the thread starts a unit of work, and whenever the
 * thread gets to another read or write of the database.  Waits are not instrumented, so a thread
 * is noticed wherever it blocks: in any file, in a page fault, or behind another thread's lock.
 * A sync reports nothing until it ends, and delays other users of the disk.  While one runs, all
 * threads therefore get the time that a slow card needs for its bytes.
 *
 * Ownership: zeroed memory is an idle pulse.  It outlives the threads that are attached to it.
 * Threads: any, without locks.  No function blocks or fails. */
#ifndef SHIM_BASE_PULSE_H
#define SHIM_BASE_PULSE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#define PULSE_SYNC_BYTES_PER_MS 1024 /* the slowest disk that is supported */

struct pulse {
	_Atomic int64_t beat_ms; /* 0: the thread is idle */
	_Atomic int64_t disk_ms; /* the time of its latest disk access */
	_Atomic int64_t computed_ms;
	_Atomic clockid_t cpu_clock;
	int64_t sampled_ms, sampled_cpu_ns; /* belong to the caller of pulse_sample_cpu() */
};

/* --- for the watched thread ------------------------------------------------------------------- */

void pulse_beat(struct pulse *pulse); /* also attaches the calling thread */
void pulse_idle(struct pulse *pulse); /* until the next beat, the thread waits on purpose */
/* The calling thread's disk accesses count for this pulse, which may be NULL. */
void pulse_attach(struct pulse *pulse);

/* --- for code that accesses the disk, on any thread ------------------------------------------- */

void pulse_note_access(int64_t written_bytes);
void pulse_sync_begin(void);
void pulse_sync_end(void);

/* --- for observers ---------------------------------------------------------------------------- */

/* Makes computing count as progress.  One thread calls it at intervals. */
void pulse_sample_cpu(struct pulse *pulse);
/* For how long the thread's next sign of progress has been overdue; 0 if it is idle. */
int64_t pulse_stalled_ms(const struct pulse *pulse);
/* Whether the thread has accessed the disk within that time, or a sync is not overdue yet.
 * NULL stands for all threads of the process. */
bool pulse_uses_disk(const struct pulse *pulse, int64_t within_ms);

#endif
