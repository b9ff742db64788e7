/* SPDX-License-Identifier: Apache-2.0 */
/* spelling.h - recognizes a key that matches no object, and finds the key that its author meant.
 *
 * Ownership: a result points into the key and into itself, so do not copy it.  Pure; any thread. */
#ifndef SYNC_CORE_RULES_SPELLING_H
#define SYNC_CORE_RULES_SPELLING_H

#include "shim/base/bytes.h"
#include "sync/core/limits.h"

#define SPELLING_RESOURCES_MAX 16 /* more than any API group except the core group has */
#define SPELLING_ADVICE_BYTES 512

struct spelling {
	const char *cause; /* NULL: the key looks right */
	bool is_guess;	   /* The correction is only probable. */
	/* The corrected keys are each of these resources, followed by a slash and `rest`. */
	struct bytes resources[SPELLING_RESOURCES_MAX];
	size_t count;
	struct bytes rest;
	char custom[RULES_TEXT_BYTES_MAX + 8]; /* holds the name of a custom resource */
};

/* `key` is the pattern of a rule, in which file_key() has replaced the names that it accepts. */
void spelling_of_key(struct bytes key, struct spelling *spelling);
/* `name` is an entry of a gate's `kinds`. */
void spelling_of_kind(struct bytes name, struct spelling *spelling);
/* Writes the cause and the correction, and returns `advice`. */
const char *spelling_advise(const struct spelling *spelling, char advice[SPELLING_ADVICE_BYTES]);

#endif
