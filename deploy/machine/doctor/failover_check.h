/* SPDX-License-Identifier: Apache-2.0 */
/* failover_check.h - checks the virtual IP of a pair, and then runs node_check.h.
 *
 * Threads: see survey.h. */
#ifndef DEPLOY_MACHINE_DOCTOR_FAILOVER_CHECK_H
#define DEPLOY_MACHINE_DOCTOR_FAILOVER_CHECK_H

#include "deploy/machine/doctor/kube_api.h"
#include "deploy/machine/doctor/survey.h"

#define KEEPALIVED_CONF "/etc/keepalived/keepalived.conf"
/* keepalived checks the local API server with these files. */
#define CURL "/usr/bin/curl"
#define API_CHECK_FILE "/etc/keepalived/api.curl"

/* `api` is NULL without credentials.  `is_ready` is about the API server of this machine, and
 * `nodes` is its list of Nodes, or NULL. */
void failover_check(const struct machine_survey *survey, const struct kube_api *api, bool is_ready,
		    const json_t *nodes);

#endif
