/* SPDX-License-Identifier: Apache-2.0 */
/* local_rules.h - a summary of what a rule file keeps from the hub, for `kedge get`.
 *
 * Each line is "rule FLOW PATTERN" or "namespace FLOW PATTERN", in the order of precedence.  The
 * flows `never` and `down` keep objects at the site, and other lines are exceptions to them.  The
 * summary of the built-in rules is empty.
 *
 * Threads: any.  A summary may be untrusted input from a site. */
#ifndef SYNC_CORE_RULES_LOCAL_RULES_H
#define SYNC_CORE_RULES_LOCAL_RULES_H

#include "sync/core/rules/rules.h"

#define LOCAL_RULES_UNKNOWN "unknown" /* the summary of rules that the site cannot report */
#define LOCAL_RULES_ANY "?"	      /* a part of a key that a query leaves open */

/* Where a hub stores the summary of a site: an engine record, and a key in the twin. */
#define LOCAL_RULES_RECORD "local-rules"
#define LOCAL_RULES_KEY "/kedge/local-rules"

struct local_rule {
	struct bytes kind; /* "rule" or "namespace" */
	struct bytes flow;
	struct bytes pattern;
};

bool rule_stays_at_site(const struct rule *rule);

/* Returns false if the buffer is too small. */
bool local_rules_write(const struct rules *rules, struct buffer *summary);
/* Finds a line that keeps an object of the query at the site.  `rules` are those of the hub. */
bool local_rules_find(const struct rules *rules, struct bytes summary, struct bytes query,
		      struct local_rule *ret_rule);

#endif
