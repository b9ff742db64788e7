/* SPDX-License-Identifier: Apache-2.0 */
/* problems.h - a collection of current problems, and the forms in which views show it.
 *
 * Two functions fill it: server_problems_collect() for a server, and site_problems_collect() for
 * one site of a hub.  Views only format the result, and decide nothing.
 *
 * Ownership: problems_init() .. problems_fini().  Texts are copied, unless noted.  Threads: one.
 * Limits: a problem that exceeds PROBLEMS_BYTES_MAX, or the memory, counts only in `omitted` and
 * in `worst`. */
#ifndef SHIM_OUTPUT_PROBLEMS_H
#define SHIM_OUTPUT_PROBLEMS_H

#include "shim/base/arena.h"
#include "shim/base/problem_list.h"
#include "shim/output/out.h"

#define PROBLEMS_BYTES_MAX (4 * MIB) /* of texts; enough for 10,000 disconnected sites */
#define PROBLEM_CAUSE_BYTES 6144 /* a path and a few sentences */

struct problem {
	const char *name; /* "" for PROBLEM_NOTICE */
	enum severity severity;
	const char *cause;
	const char *remedy;
	/* The following fields are optional. */
	const char *condition; /* a static text that is more specific than the name */
	const char *site;      /* borrowed; the other end of the link that has the problem */
	const char *machine;   /* of that site */
	const char *subject;   /* of a finding of the doctor */
	bool is_from_machine;  /* the checks of the machine have found it, not the server */
	/* Other problems follow from it, as from a wrong clock, or must wait for its remedy.  Views
	 * for people show it first.  JSON keeps the order of severity, on which programs rely. */
	bool is_cause;
};

enum problems_detail { PROBLEMS_WITH_TEXTS, PROBLEMS_NAMES_ONLY };

struct problems {
	struct problem *list; /* the most severe first, and otherwise in the order of addition */
	size_t count;
	size_t omitted;
	enum severity worst;
	enum problems_detail detail;
	/* Optional: the remedy for a database file that is gone.  Every other remedy that is added
	 * then begins with a warning, because it may advise a restart, which discards the file. */
	const char *rescue;
	size_t capacity;
	struct arena texts;
};

void problems_init(struct problems *problems, enum problems_detail detail);
void problems_fini(struct problems *problems);

/* Returns the table's row, for a caller that refines it.  `remedy` may be NULL for the default. */
struct problem problem_of(enum problem_id id, const char *remedy);

void problems_add(struct problems *problems, const struct problem *problem);
/* These two format the cause. */
void problems_report(struct problems *problems, struct problem problem, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define problems_raise(problems, id, ...) \
	problems_report(problems, problem_of(id, NULL), __VA_ARGS__)

/* Whether the collection has a problem of this name that is at least so severe. */
bool problems_have(const struct problems *problems, const char *name, enum severity severity);
/* Adds the listed problems that the collection lacks, with their default remedies. */
void problems_add_listed(struct problems *problems, const struct problem_list *list);

/* The names of the problems that need an operator, and KedgeChecksStale. */
struct problem_list problems_summarize(const struct problems *problems);
/* Adds a list of objects with "alert", "severity", "says", "do" and the optional fields. */
void problems_put(const struct problems *problems, const char *name, struct out *out);
/* Reads one such object, or a finding of a machine report.  The result borrows its texts, and has
 * no condition. */
struct problem problem_from_json(const json_t *object);
/* Reads only `is_cause` of such an object. */
bool problem_is_cause(const json_t *object);

#endif
