/* SPDX-License-Identifier: Apache-2.0 */
/* windows.h - the maintenance windows of the sites, and invariant F13. */
#ifndef TESTS_SIM_FLEET_WINDOWS_H
#define TESTS_SIM_FLEET_WINDOWS_H

#include "tests/sim/fleet/deliveries.h"

extern const struct time_zones windows_zones;

/* A random window.  One with hours is open now, or opens or has closed within minutes. */
struct window_model windows_choose(void);
struct window_model windows_just_closed(void);
/* The value of the Site's annotation, or NULL.  The caller releases it. */
json_t *windows_annotation(struct window_model window);
/* The time until the site's window opens; 0 if it is open or has no hours. */
int64_t windows_wait_ms(const struct sim_site *site);

void windows_note_release(int placement, const char *from, const char *to);
void windows_check_beginning(const struct delivery *delivery);

#endif
