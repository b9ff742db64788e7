/* SPDX-License-Identifier: Apache-2.0 */
/* condition.h - condition variables with deadlines on the monotonic clock (clock_system), so that
 * setting the date does not affect a wait. */
#ifndef SHIM_BASE_CONDITION_H
#define SHIM_BASE_CONDITION_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

void condition_init(pthread_cond_t *condition);
/* The caller holds the lock.  Returns false at the deadline.  Like pthread_cond_wait(), it may wake
 * spuriously. */
bool condition_wait_until(pthread_cond_t *condition, pthread_mutex_t *lock, int64_t monotonic_ns);

#endif
