/* SPDX-License-Identifier: Apache-2.0 */
/* convergence.h - the end of a run: the faults stop, and all sites must get all objects. */
#ifndef TESTS_SIM_FLEET_CONVERGENCE_H
#define TESTS_SIM_FLEET_CONVERGENCE_H

void convergence_check(void);

#endif
