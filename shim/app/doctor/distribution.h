/* SPDX-License-Identifier: Apache-2.0 */
/* distribution.h - checks that the Kubernetes distribution on this machine can use the stored data,
 * above all after a migration and on a machine that replaces another.
 *
 * Threads: the caller must be the only one. */
#ifndef SHIM_APP_DOCTOR_DISTRIBUTION_H
#define SHIM_APP_DOCTOR_DISTRIBUTION_H

#include "shim/app/doctor/cluster_facts.h"
#include "shim/app/doctor/doctor.h"

/* `facts` is NULL if the store was not read. */
void doctor_distribution(struct doctor *doctor, const struct cluster_facts *facts);

#endif
