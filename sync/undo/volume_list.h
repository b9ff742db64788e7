/* SPDX-License-Identifier: Apache-2.0 */
/* volume_list.h - the rows in which `kedge status` shows kept volumes. */
#ifndef SYNC_UNDO_VOLUME_LIST_H
#define SYNC_UNDO_VOLUME_LIST_H

#include "sync/core/engine/engine.h"

#include <jansson.h>

#define VOLUME_LIST_MAX 1000

/* Appends a row if the value is a kept volume, and the list is not full.  `site` may be NULL. */
void volume_list_add(json_t *volumes, const char *site, struct bytes value);
/* The same for all volumes of a twin, on its engine's thread. */
enum err volume_list_twin(struct engine *engine, const char *site, json_t *volumes);

#endif
