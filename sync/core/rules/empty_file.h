/* SPDX-License-Identifier: Apache-2.0 */
/* empty_file.h - recognizes a rule file that has lost its content.
 *
 * Pure; any thread. */
#ifndef SYNC_CORE_RULES_EMPTY_FILE_H
#define SYNC_CORE_RULES_EMPTY_FILE_H

#include "shim/base/bytes.h"

#include <stdbool.h>

#define EMPTY_RULES_REMEDY "Restore the file, or write `profile: twin` to use the built-in rules"

/* Whether the text has no letter outside its comments, and therefore no setting.  That includes
 * white space, byte order marks, the NUL bytes that a power failure can leave, `---` and `{}`. */
bool rules_file_is_empty(struct bytes text);

#endif
