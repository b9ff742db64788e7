/* SPDX-License-Identifier: Apache-2.0 */
/* report_list.h - the latest report of each machine of one site, as a JSON array.
 *
 * An entry is a clean report (shim/output/machine_report.h) with the members that site_reports.h
 * describes, "places" and "repeat-s" from the request, and "key", which identifies the site's key.
 *
 * Ownership: the caller releases results.  Threads: any.  Times are on the hub's date. */
#ifndef SYNC_HUB_REPORT_LIST_H
#define SYNC_HUB_REPORT_LIST_H

#include "shim/base/bytes.h"

#include <jansson.h>

#define REPORT_LIST_MACHINES_MAX 4 /* a pair, and the machines that it has replaced */

/* Returns the entry for the request of a Report call, or NULL if the request is malformed. */
json_t *report_list_decode(struct bytes request, uint32_t key, int64_t now_ms);
/* Returns a list with the valid entries of a stored one, or NULL if memory is out. */
json_t *report_list_restore(const json_t *stored);
/* Adds a copy of the entry in place of its machine's previous one, or else of the least relevant
 * one if the list is full.  False: memory is out. */
bool report_list_add(json_t *list, const json_t *entry);
/* Updates "current" for the site's present key and the present time. */
void report_list_refresh(json_t *list, uint32_t key, int64_t now_ms);
/* Whether the machine of this entry seems to be off or cut off, although its report may be recent.
 * The site has been disconnected since `away_ms` or earlier, unless that is 0. */
bool report_list_is_unreachable(const json_t *list, const json_t *entry, int64_t away_ms);

#endif
