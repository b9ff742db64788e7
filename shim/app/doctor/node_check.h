/* SPDX-License-Identifier: Apache-2.0 */
/* node_check.h - checks the Node of this machine, its Pod network and the cluster's workloads.
 *
 * Threads: see survey.h. */
#ifndef SHIM_APP_DOCTOR_NODE_CHECK_H
#define SHIM_APP_DOCTOR_NODE_CHECK_H

#include "shim/app/doctor/kube_api.h"
#include "shim/app/doctor/survey.h"

/* `nodes` is the array of all Nodes, and `virtual_ip` is "" if there is none. */
void node_check(const struct machine_survey *survey, const struct kube_api *api,
		const json_t *nodes, const char *virtual_ip);

#endif
