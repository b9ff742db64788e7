/* SPDX-License-Identifier: Apache-2.0 */
/* rules_verbs.h - a table of rules for people.
 *
 * Errors: stay with the answer (out.h). */
#ifndef SYNC_INSPECT_RULES_VERBS_H
#define SYNC_INSPECT_RULES_VERBS_H

#include "shim/output/out.h"
#include "sync/core/rules/rules.h"

/* resource/namespace/name, with nodes and services by the names that people know, or a whole key,
 * which begins with a slash: in the arena or the text itself.  false: no memory. */
bool rules_key_of_text(const struct rules *rules, const char *text, struct arena *arena,
		       struct bytes *ret_key);

/* What in the file may match nothing; nothing is put where all is well. */
void rules_out_doubts(const struct rules *rules, struct out *out);
/* This side's gates, those for all sites first. */
void rules_out_gates(const struct rules *rules, struct out *out);
void rules_out_table(const struct rules *rules, struct out *out);
void rules_out_key(const struct rules *rules, struct bytes key, struct out *out);
/* A rules_warning_fn that appends to a JSON array. */
void rules_collect_warning(void *list, const char *text);

#endif
