/* SPDX-License-Identifier: Apache-2.0 */
/* verifier.h - finds corruption in the database of a running server before clients do.
 *
 * Once a day, the verifier reads every page from the disk (page_scan.h) and then every row, at a
 * low rate.  It runs the complete check of `kedge check` after that scan, if any read has found a
 * wrong checksum, or on request.  It repeats a check that has failed, so its report ends when the
 * damage is gone.
 *
 * It only reports: it writes nothing, and raises no alarm.  A check gives up, and is repeated
 * later, before its read transaction could fill the WAL.
 *
 * Ownership: verifier_start() after store_open(), verifier_stop() before store_close(), and
 * verifier_free() after it.  The last two accept NULL.
 * Threads: it has its own.  verifier_state() and verifier_request() may be called from any. */
#ifndef SHIM_SNAPSHOT_VERIFIER_H
#define SHIM_SNAPSHOT_VERIFIER_H

#include "shim/base/err.h"

#include <stdint.h>

struct store;
struct verifier;

struct verifier_state {
	bool is_damaged;    /* a read has found corruption, and no later check has cleared that */
	bool is_confirmed;  /* the verifier has found corruption itself */
	bool is_repairable; /* ... other than the placeholders of an earlier repair */
	uint64_t passed;    /* the newest request for which a check found nothing */
	int64_t scanned_s;  /* Unix time of the latest scan that found nothing; 0: none yet */
};

enum err verifier_start(struct store *store, const char *data_dir, struct verifier **ret_verifier);
void verifier_stop(struct verifier *verifier);
void verifier_free(struct verifier *verifier);

struct verifier_state verifier_state(struct verifier *verifier); /* zeroed for NULL */
/* Asks for a complete check that begins after this call.  Returns the number of the request. */
uint64_t verifier_request(struct verifier *verifier);

#endif
