/* SPDX-License-Identifier: Apache-2.0 */
/* kube_certificates.h - when the certificates of the Kubernetes control plane on this machine end.
 *
 * They are made for a year by kubeadm, k3s, RKE2 and k0s, and each has its own way to renew them: a
 * control plane that nobody upgrades or restarts for so long ends with them.  They are looked for
 * where these programs keep them.  The kubelet's own are left out: it renews them itself.
 *
 * Ownership: the result is one value, without pointers.  Threads: any.
 * Reading may hang with the disk, so it is done aside (kube_look.h) or by a process of its own.
 * Limits: KUBE_FILES_MAX files are looked at, KUBE_SOONEST_MAX kept: those that end first. */
#ifndef SHIM_METRICS_KUBE_CERTIFICATES_H
#define SHIM_METRICS_KUBE_CERTIFICATES_H

#include "shim/base/thresholds.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KUBE_FILES_MAX 1000
#define KUBE_SOONEST_MAX 32
#define KUBE_PATH_BYTES 256
#define KUBE_TEXT_BYTES 2048
#define KUBE_SOON_S (THRESHOLD_CONTROL_PLANE_DAYS * DAY_S)

struct kube_certificate {
	char path[KUBE_PATH_BYTES];
	int64_t expiry_s;
	bool is_ca;
	bool is_skipped; /* by kubeadm, because it belongs to an etcd that is now external */
	unsigned place;	 /* which program's: for kube_certificate_mend() */
};

struct kube_certificates {
	struct kube_certificate soonest[KUBE_SOONEST_MAX]; /* in the order of their end */
	size_t count;
	size_t files;			  /* that were looked at */
	char unreadable[KUBE_PATH_BYTES]; /* the first that we may not read; "": none */
};

/* root: "" but for tests, in front of every path. */
void kube_certificates_read(const char *root, struct kube_certificates *ret_certificates);
/* Reads only those of the k3s server with this data directory. */
void kube_certificates_read_k3s(const char *data_dir, struct kube_certificates *ret_certificates);
/* Whether a restart of k3s is the remedy. */
bool kube_certificate_is_k3s_leaf(const struct kube_certificate *certificate);
/* How many of those that are kept end before KUBE_SOON_S are over. */
size_t kube_certificates_soon(const struct kube_certificates *certificates, int64_t now_s);
/* The command that renews it. */
const char *kube_certificate_mend(const struct kube_certificate *certificate);
/* Names the certificate `at` and all that end soon and are renewed with it, each with its days.
 * False: it was named with one before it. */
bool kube_certificates_name(const struct kube_certificates *certificates, size_t at, int64_t now_s,
			    char text[KUBE_TEXT_BYTES]);

#endif
