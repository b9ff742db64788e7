/* SPDX-License-Identifier: Apache-2.0 */
/* notice.h - what an engine decides, as lines of the log. */
#ifndef SYNC_HOST_NOTICE_H
#define SYNC_HOST_NOTICE_H

#include "sync/core/engine/engine.h"

/* peer: its name, or "". */
void notice_log(const struct notice *notice, const char *site, const char *peer);
/* Adds the notice to the loss note if it reports lost data. */
void notice_record_loss(const struct notice *notice, const char *data_dir);

#endif
