/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/pulse.h"

#include "shim/base/clock.h"

#include <pthread.h>
#include <sys/param.h>

/* A thread computes if it uses 1% of a core.  The kernel also wakes threads that wait for a dead
 * disk, but those use far less. */
#define COMPUTING_NS_PER_MS (NS_PER_MS / 100)

static struct pulse process;
static _Atomic int64_t syncing_bytes;
static _Atomic int64_t large_sync_ended_ms;
static _Thread_local struct pulse *attached;
static _Thread_local int64_t unsynced_bytes;

/* The coarse clock is cheap enough to be read for every page. */
static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return (int64_t)now.tv_sec * MS_PER_SECOND + now.tv_nsec / NS_PER_MS;
}

/* Most calls change nothing, and then leave the cache line shared. */
static void set_time(_Atomic int64_t *time_ms, int64_t ms)
{
	if (atomic_load_explicit(time_ms, memory_order_relaxed) != ms)
		atomic_store(time_ms, ms);
}

void pulse_attach(struct pulse *pulse)
{
	attached = pulse;
}

void pulse_beat(struct pulse *pulse)
{
	clockid_t clock;

	if (!atomic_load(&pulse->cpu_clock) && !pthread_getcpuclockid(pthread_self(), &clock))
		atomic_store(&pulse->cpu_clock, clock);
	attached = pulse;
	set_time(&pulse->beat_ms, now_ms());
}

void pulse_idle(struct pulse *pulse)
{
	atomic_store(&pulse->beat_ms, 0);
}

void pulse_note_access(int64_t written_bytes)
{
	int64_t ms = now_ms();

	unsynced_bytes += written_bytes;
	set_time(&process.disk_ms, ms);
	if (attached)
		set_time(&attached->disk_ms, ms);
}

void pulse_sync_begin(void)
{
	atomic_fetch_add(&syncing_bytes, unsynced_bytes);
}

void pulse_sync_end(void)
{
	pulse_note_access(0);
	/* Threads that were queued behind a large sync must not be overdue as soon as it ends. */
	if (unsynced_bytes / PULSE_SYNC_BYTES_PER_MS >= MS_PER_SECOND)
		set_time(&large_sync_ended_ms, now_ms());
	atomic_fetch_sub(&syncing_bytes, unsynced_bytes);
	unsynced_bytes = 0;
}

void pulse_sample_cpu(struct pulse *pulse)
{
	clockid_t clock = atomic_load(&pulse->cpu_clock);
	int64_t ms = now_ms(), cpu_ns;
	struct timespec used;

	if (!clock || ms == pulse->sampled_ms || clock_gettime(clock, &used))
		return;
	cpu_ns = (int64_t)used.tv_sec * NS_PER_SECOND + used.tv_nsec;
	if (cpu_ns - pulse->sampled_cpu_ns >= (ms - pulse->sampled_ms) * COMPUTING_NS_PER_MS)
		atomic_store(&pulse->computed_ms, pulse->sampled_ms);
	pulse->sampled_ms = ms;
	pulse->sampled_cpu_ns = cpu_ns;
}

/* Progress before this time is overdue.  Call it before reading the times of a pulse. */
static int64_t horizon_ms(void)
{
	int64_t ms = now_ms();

	return ms - atomic_load(&syncing_bytes) / PULSE_SYNC_BYTES_PER_MS;
}

int64_t pulse_stalled_ms(const struct pulse *pulse)
{
	int64_t until_ms = horizon_ms(), beat_ms = atomic_load(&pulse->beat_ms);
	int64_t disk_ms = atomic_load(&pulse->disk_ms);
	int64_t computed_ms = atomic_load(&pulse->computed_ms);
	int64_t synced_ms = atomic_load(&large_sync_ended_ms);
	int64_t latest_ms = MAX(MAX(beat_ms, disk_ms), MAX(computed_ms, synced_ms));

	return beat_ms && until_ms > latest_ms ? until_ms - latest_ms : 0;
}

bool pulse_uses_disk(const struct pulse *pulse, int64_t within_ms)
{
	int64_t until_ms = horizon_ms();
	int64_t disk_ms = atomic_load(pulse ? &pulse->disk_ms : &process.disk_ms);

	return disk_ms && until_ms - disk_ms < within_ms;
}
