/* SPDX-License-Identifier: Apache-2.0 */
/* problem_list.h - the problems of a server in a few bytes, for its peer and its hub.
 *
 * A problem is named by its alert, so docs/alerts.md explains it.  The text has one of three forms:
 *
 *     ""                                                   the problems are not known
 *     "none"                                               there are none
 *     "critical:KedgeDataDamaged warning:KedgePairAlone"
 *
 * A check without a result is written as "unknown=NAME".
 * Names consist of ASCII letters, so they are safe in metrics, in JSON and on a terminal.
 * Pure values.  Limits: a problem that does not fit is left out, so add critical ones first. */
#ifndef SHIM_BASE_PROBLEM_LIST_H
#define SHIM_BASE_PROBLEM_LIST_H

#include "shim/base/bytes.h"
#include "shim/base/problem_table.h"

#define PROBLEM_LIST_BYTES 512
#define PROBLEM_LIST_WIRE_BYTES 256 /* limits what a health report costs on the link */
#define PROBLEM_NAME_BYTES 48

struct problem_list {
	char text[PROBLEM_LIST_BYTES];
};

#define PROBLEM_LIST_NONE ((struct problem_list){"none"})

struct listed_problem {
	char name[PROBLEM_NAME_BYTES];
	enum severity severity;
};

/* Does nothing if the list has the name already, or if the name is invalid. */
void problem_list_add(struct problem_list *list, const char *name, enum severity severity);
/* Iterates over a list.  *at is 0 at first. */
bool problem_list_next(const struct problem_list *list, size_t *at,
		       struct listed_problem *ret_problem);
/* Whether a listed problem needs an operator. */
bool problem_list_has_any(const struct problem_list *list);
/* Drops problems from the end until the list fits into PROBLEM_LIST_WIRE_BYTES. */
struct problem_list problem_list_for_wire(struct problem_list list);
/* Reads a list that another server has sent, and skips what it does not understand. */
struct problem_list problem_list_parse(struct bytes text);

#endif
