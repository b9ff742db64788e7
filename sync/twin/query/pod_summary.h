/* SPDX-License-Identifier: Apache-2.0 */
/* pod_summary.h - the columns READY, STATUS and RESTARTS that kubectl shows for a Pod.  Pure. */
#ifndef SYNC_TWIN_QUERY_POD_SUMMARY_H
#define SYNC_TWIN_QUERY_POD_SUMMARY_H

#include <jansson.h>
#include <stdint.h>

#define POD_STATUS_BYTES 96

struct pod_summary {
	size_t ready;
	size_t containers; /* including sidecars */
	uint64_t restarts;
	char status[POD_STATUS_BYTES]; /* such as "Running" or "Init:CrashLoopBackOff" */
};

struct pod_summary pod_summary_of(const json_t *pod);

#endif
