/* SPDX-License-Identifier: Apache-2.0 */
/* id_list.h - a short list of numbers from object_facts.h, as a receipt stores it.  Pure. */
#ifndef SYNC_FLEET_ID_LIST_H
#define SYNC_FLEET_ID_LIST_H

#include "sync/fleet/workspace.h"

#define ID_LIST_MAX 16 /* The controller keeps the lists of every receipt in memory. */

struct id_list {
	uint32_t ids[ID_LIST_MAX];
	uint32_t count;
};

bool id_list_has(const struct id_list *list, uint32_t id);
/* Appends the number, unless the list has it.  false: the list is full. */
bool id_list_add(struct id_list *list, uint32_t id);
void id_list_remove(struct id_list *list, uint32_t id);

/* The text has hexadecimal numbers with spaces between them.  Reading stops at anything else. */
struct id_list id_list_read(struct workspace *work, struct bytes text);
struct bytes id_list_write(struct workspace *work, const struct id_list *list);

#endif
