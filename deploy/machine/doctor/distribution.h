/* SPDX-License-Identifier: Apache-2.0 */
/* distribution.h - checks that the Kubernetes distribution on this machine can use the stored data,
 * above all after a migration and on a machine that replaces another.
 *
 * Threads: the caller must be the only one. */
#ifndef DEPLOY_MACHINE_DOCTOR_DISTRIBUTION_H
#define DEPLOY_MACHINE_DOCTOR_DISTRIBUTION_H

#include "deploy/machine/doctor/cluster_facts.h"
#include "deploy/machine/doctor/doctor.h"

/* `facts` is NULL if the store was not read. */
void doctor_distribution(struct doctor *doctor, const struct cluster_facts *facts);

#endif
