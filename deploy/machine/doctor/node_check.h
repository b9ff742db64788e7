/* SPDX-License-Identifier: Apache-2.0 */
/* node_check.h - checks the Node of this machine, its Pod network and the cluster's workloads.
 *
 * Threads: see survey.h. */
#ifndef DEPLOY_MACHINE_DOCTOR_NODE_CHECK_H
#define DEPLOY_MACHINE_DOCTOR_NODE_CHECK_H

#include "deploy/machine/doctor/kube_api.h"
#include "deploy/machine/doctor/survey.h"

/* `nodes` is the array of all Nodes, and `virtual_ip` is "" if there is none. */
void node_check(const struct machine_survey *survey, const struct kube_api *api,
		const json_t *nodes, const char *virtual_ip);

#endif
