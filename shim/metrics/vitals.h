/* SPDX-License-Identifier: Apache-2.0 */
/* vitals.h - how this server is, looked at each ten seconds and remembered for an hour.
 *
 * A timer of the net loop takes a sample; the status page draws the hour, /metrics and the hub are
 * told the newest.  Nothing is written to the disk.
 *
 * Ownership: vitals_start() .. vitals_stop(), then vitals_fini(); sources outlive it, texts too.
 * Threads: start and stop on the loop (or before it runs); what reads is guarded by the lock.
 * Limits: VITALS_SAMPLES of 56 bytes. */
#ifndef SHIM_METRICS_VITALS_H
#define SHIM_METRICS_VITALS_H

#include "shim/base/health.h"
#include "shim/metrics/call_metrics.h"
#include "shim/metrics/disk_look.h"
#include "shim/metrics/kube_look.h"
#include "shim/net/server.h"
#include "shim/snapshot/verifier.h"
#include "shim/store/store.h"
#include "shim/watch/hub.h"

#include <pthread.h>

#define VITALS_EVERY_MS 10000
#define VITALS_SAMPLES 360 /* an hour */

struct vitals_sample {
	int64_t wall_ms;
	int64_t calls; /* begun since the sample before */
	int64_t slowest_commit_ms;
	int64_t clients;
	int64_t watchers;
	int64_t database_bytes;
	int64_t memory_bytes;
};

struct vitals_sources {
	const struct store *store;
	struct hub *hub;
	const struct server *server;
	const struct call_metrics *calls;
	struct verifier *verifier; /* may be NULL */
	const char *data_dir;
};

struct vitals {
	struct vitals_sources sources;
	struct disk_look *look;
	struct kube_look kube_look;
	struct loop_timer timer;
	struct store_stats before; /* at the last sample */
	uint64_t calls_before;
	pthread_mutex_t lock; /* guards the rest */
	struct health health;
	struct disk_figures disk;
	struct server_expiry expiry;
	struct kube_certificates kube;
	size_t sample_count;
	struct vitals_sample samples[VITALS_SAMPLES]; /* by count, a ring */
};

void vitals_init(struct vitals *vitals);
void vitals_fini(struct vitals *vitals);
void vitals_start(struct vitals *vitals, const struct vitals_sources *sources, struct loop *loop);
void vitals_stop(struct vitals *vitals);

/* What sync knows of it is 0.  The alarms are current, and the rest is from the latest sample. */
void vitals_health(struct vitals *vitals, struct health *ret_health);
/* Of the Kubernetes control plane on this machine. */
void vitals_kube(struct vitals *vitals, struct kube_certificates *ret_certificates);
struct server_expiry vitals_expiry(struct vitals *vitals);
/* Oldest first; how many there are. */
size_t vitals_history(struct vitals *vitals, struct vitals_sample samples[VITALS_SAMPLES]);

#endif
