/* SPDX-License-Identifier: Apache-2.0 */
/* kube_look.h - the running server's eye on the certificates of the control plane beside it.
 *
 * Each ten minutes a thread of its own reads them and ends; nobody waits for it.
 * Ownership: zeroed memory has not looked yet, kube_look_fini() ends it.
 * Threads: one at a time. */
#ifndef SHIM_METRICS_KUBE_LOOK_H
#define SHIM_METRICS_KUBE_LOOK_H

#include "shim/base/aside.h"
#include "shim/metrics/kube_certificates.h"

struct kube_look {
	struct aside *aside;		/* while it reads */
	struct kube_certificates *work; /* the thread's meanwhile */
	int64_t due_ms;
	bool is_told; /* once: some cannot be read */
	bool was_soon;
};

/* Changes what is known when a look has come back; to be called each few seconds. */
void kube_look_tick(struct kube_look *look, struct kube_certificates *certificates);
void kube_look_fini(struct kube_look *look);

#endif
