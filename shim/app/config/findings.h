/* SPDX-License-Identifier: Apache-2.0 */
/* findings.h - what a look at the configuration or at the machine came to, each with its mend.
 *
 *	where    /etc/kedge/kedge.yaml, line 4     (NULL where the subject says it)
 *	subject  max-txn-ops                       an option, or what `kedge doctor` looked at
 *	text     "many" is not a whole number      what is so
 *	mend     say a number from 0 to 4294967295 what to do (NULL: nothing)
 *
 * Ownership: zeroed memory is an empty list, findings_fini() frees; all texts are copied.
 * Threads: one.  Errors: without memory a finding loses its text and still counts.
 * Limits: FINDINGS_MAX are kept, the others count. */
#ifndef SHIM_APP_CONFIG_FINDINGS_H
#define SHIM_APP_CONFIG_FINDINGS_H

#include "shim/output/out.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define FINDINGS_MAX 1000

/* FINDING_UNKNOWN is the result of a check that could not run. */
enum finding_level { FINDING_OK, FINDING_NOTE, FINDING_UNKNOWN, FINDING_WARNING, FINDING_WRONG };

struct finding {
	enum finding_level level;
	const char *where;
	const char *subject;
	const char *text;
	const char *mend;
	const char *alert; /* the name in the table of problems, or NULL */
	int grace_s;	   /* how long it must last before `kedge doctor --record` reports it */
	bool is_urgent;	   /* critical in that report, whatever the level */
	bool is_cause;	   /* see `struct problem` */
};

struct findings {
	struct finding *list;
	size_t count;
	size_t warning_count; /* of all, kept or not */
	size_t wrong_count;
};

void findings_fini(struct findings *findings);
void findings_add(struct findings *findings, const struct finding *finding);
/* With a text that is formatted. */
void findings_say(struct findings *findings, enum finding_level level, const char *subject,
		  const char *mend, const char *format, ...) __attribute__((format(printf, 5, 6)));
/* Adds a copy of `kind` with a formatted text. */
void findings_report(struct findings *findings, const struct finding *kind, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* A mend that is a command: the path is one word of it, whatever it holds.  On the heap; NULL: no
 * memory. */
char *findings_command(const char *before, const char *path, const char *after);

/* "where: subject: text; mend", for one line of a log or a terminal. */
void finding_line(const struct finding *finding, char *line, size_t line_bytes);

/* A line for each, behind `before`; warnings are called so. */
void findings_print(const struct findings *findings, FILE *to, const char *before);
/* A list under `name`, for programs. */
void findings_out(const struct findings *findings, const char *name, struct out *out);

#endif
