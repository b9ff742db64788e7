/* SPDX-License-Identifier: Apache-2.0 */
/* job_list.h - the identities or sources of a few Jobs, as a receipt stores them.  Pure. */
#ifndef SYNC_FLEET_RECORDS_JOB_LIST_H
#define SYNC_FLEET_RECORDS_JOB_LIST_H

#include "sync/fleet/workspace.h"

#define JOB_LIST_MAX 16 /* The controller keeps the lists of every receipt in memory. */

struct job_list {
	uint32_t ids[JOB_LIST_MAX];
	uint32_t count;
};

bool job_list_has(const struct job_list *list, uint32_t id);
/* Appends the number, unless the list has it.  false: the list is full. */
bool job_list_add(struct job_list *list, uint32_t id);
void job_list_remove(struct job_list *list, uint32_t id);

/* The text has hexadecimal numbers with spaces between them.  Reading stops at anything else. */
struct job_list job_list_read(struct workspace *work, struct bytes text);
struct bytes job_list_write(struct workspace *work, const struct job_list *list);

#endif
