/* SPDX-License-Identifier: Apache-2.0 */
/* question.h - a question taken apart.
 *
 * Ownership: points into the words. */
#ifndef SYNC_INSPECT_QUESTION_H
#define SYNC_INSPECT_QUESTION_H

#include "shim/output/out.h"

enum question_action {
	QUESTION_CONFLICTS,    /* conflicts list */
	QUESTION_SHOW,	       /* conflicts show KEY */
	QUESTION_EXPLAIN,      /* conflicts explain KEY */
	QUESTION_RESOLVE,      /* conflicts resolve KEY */
	QUESTION_RESTORE,      /* conflicts restore ID */
	QUESTION_ACKNOWLEDGE,  /* conflicts acknowledge [KEY] */
	QUESTION_PENDING,      /* pending list */
	QUESTION_PENDING_DIFF, /* pending diff KEY */
	QUESTION_APPROVE,      /* pending approve [KEY] */
	QUESTION_REJECT,       /* pending reject [KEY] */
	QUESTION_PEER_DIFF,    /* diff */
	QUESTION_DELIVERED,    /* wait KEY --for delivered; answers at once with the progress */
	QUESTION_VISIBLE,      /* the same with --for visible */
};

struct question {
	enum question_action action;
	const char *subject; /* the KEY or ID; NULL: none */
	enum out_form form;
	const char *namespace;
	const char *kind;
	const char *from;
	const char *take;
	const char *id;
	const char *column;
	size_t limit;
	bool all;
	bool full;
	bool forgets;	   /* of `kedge undelete` */
	bool accepts_loss; /* a decision may make Kubernetes delete a volume or dependents */
	bool is_forced;	   /* a decision may write a value whose encryption no other object has */
	bool is_dry_run;   /* a decision is prepared and reported, but not written */
};

#endif
