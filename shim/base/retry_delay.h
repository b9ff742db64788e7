/* SPDX-License-Identifier: Apache-2.0 */
/* retry_delay.h - the backoff for work whose repetition wears out a disk or a link.  Pure. */
#ifndef SHIM_BASE_RETRY_DELAY_H
#define SHIM_BASE_RETRY_DELAY_H

#include <stdint.h>

/* The delay after so many failures in a row.  It starts at one second and doubles.  Its limit is
 * 30 s plus 10 s for each MiB that an attempt wastes, and at most an hour. */
int64_t retry_delay_ms(unsigned failures, int64_t wasted_bytes);

#endif
