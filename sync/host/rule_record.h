/* SPDX-License-Identifier: Apache-2.0 */
/* rule_record.h - a copy of the rule file in effect, for a start that finds the file empty.
 *
 * The copy is DATA_DIR/sync/last-rules, so that it accompanies the identity through a restore.  The
 * built-in rules are no substitute for it, because they send the objects that the file keeps local.
 * Threads: any, but only one writer; the functions block on the disk.  Errors: logged. */
#ifndef SYNC_HOST_RULE_RECORD_H
#define SYNC_HOST_RULE_RECORD_H

#include "shim/base/buffer.h"

#define RULES_LOST_TEXT "the rule file is empty, and there is no intact record of its rules"

enum rule_source {
	RULES_FROM_FILE,
	RULES_FROM_RECORD,
	RULES_NEVER_SET, /* The file is empty but valid, and no rules were ever recorded. */
	RULES_LOST,	 /* Any other empty file without a usable record.  Sync must not run. */
};

/* `text` is the content of the rule file.  With RULES_FROM_RECORD, the record has replaced it. */
enum rule_source rule_record_recall(const char *data_dir, struct buffer *text);
/* Writes only if the record differs. */
void rule_record_save(const char *data_dir, struct bytes text);
void rule_record_remove(const char *data_dir);

#endif
