/* SPDX-License-Identifier: Apache-2.0 */
/* advice.h - the operator after the faults have stopped, who does what a Placement's status says.
 *
 * Only the text of the status causes an action.  If a needed step is missing from it, the fleet
 * does not converge.  The simulator's own knowledge may only withhold an action, so that advice
 * without a cause fails the run too. */
#ifndef TESTS_SIM_FLEET_ADVICE_H
#define TESTS_SIM_FLEET_ADVICE_H

/* Also applies the correct manifests, as the manual says to do after a failed rollout. */
void advice_follow(int placement);

#endif
