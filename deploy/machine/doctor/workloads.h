/* SPDX-License-Identifier: Apache-2.0 */
/* workloads.h - names the workloads that cannot start, or could not move to another node.
 *
 * Pure.  Limits: WORKLOAD_NOTES_MAX workloads are named, and the others are counted. */
#ifndef DEPLOY_MACHINE_DOCTOR_WORKLOADS_H
#define DEPLOY_MACHINE_DOCTOR_WORKLOADS_H

#include "shim/app/config/findings.h"
#include "sync/core/rules/rules.h"

#define WORKLOAD_NOTES_MAX 10

struct workload_facts {
	/* Arrays of Kubernetes objects. */
	const json_t *nodes;
	const json_t *pods;
	const json_t *volumes;
	/* A report for the hub names only workloads that replicate under `rules` and the hub's
	 * list of `namespaces` ("": all).  It names none if either is NULL. */
	bool is_for_hub;
	const struct rules *rules;
	const char *namespaces;
};

void workloads_judge(const struct workload_facts *facts, struct findings *findings);

#endif
