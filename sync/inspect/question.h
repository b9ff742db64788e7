/* SPDX-License-Identifier: Apache-2.0 */
/* question.h - a question taken apart.
 *
 * Ownership: points into the words.  Errors: a problem in words. */
#ifndef SYNC_INSPECT_QUESTION_H
#define SYNC_INSPECT_QUESTION_H

#include "shim/output/out.h"

#define QUESTION_PROBLEM_BYTES 256

struct question {
	const char *verb;
	const char *action;  /* NULL: none */
	const char *subject; /* a key, an id, a file; NULL: none */
	enum out_form form;
	const char *namespace;
	const char *kind;
	const char *from;
	const char *take;
	const char *id;
	const char *column;
	const char *file;
	const char *profile;
	const char *site; /* of a hub, whose engine is asked: its host's business */
	size_t limit;
	bool all;
	bool full;
	bool is_dry_run; /* a decision is prepared and reported, but not written */
};

bool question_read(const char *const *words, size_t count, struct question *ret_question,
		   char problem[QUESTION_PROBLEM_BYTES]);

#endif
