/* SPDX-License-Identifier: Apache-2.0 */
/* address_book.h - the addresses at which a site tries to reach its hub.
 *
 * The site's own addresses are in site.pem, and no hub changes them.  ADDRESS_BOOK_FILE adds what
 * the hub advertises, and the addresses that have worked.  Only a successful connection displaces
 * one of those, so a wrong list cannot cut the site off.  A file that is unreadable or belongs to
 * another identity counts as empty.
 *
 * Threads: any; all calls wait for the disk.  Errors: in problem[]. */
#ifndef SYNC_ENROL_ADDRESS_BOOK_H
#define SYNC_ENROL_ADDRESS_BOOK_H

#include "sync/enrol/address_list.h"
#include "sync/enrol/join.h"

#define ADDRESS_BOOK_FILE "box._addresses" /* markers.h explains the name */

struct address_book {
	struct address_list all; /* in the order in which to try them */
	/* The addresses after these are fallbacks.  They may all be wrong, so a caller limits the
	 * time that it spends on them. */
	size_t preferred_count;
	uint32_t owner; /* a checksum of the identity */
};

void address_book_load(const char *data_dir, const struct enrol_identity *identity,
		       struct address_book *ret_book);
/* Records that the hub at `working` has advertised a list, and updates the loaded book.  An empty
 * list leaves the previous one in place.  Writes only if something has changed. */
enum err address_book_learn(struct address_book *book, const char *data_dir, const char *working,
			    const struct address_list *advertised,
			    char problem[ENROL_PROBLEM_BYTES]);
/* Forgets what was learned.  A pinned site ignores each list that lacks one of its own addresses.
 * Call it under the lock of the sync directory. */
enum err address_book_reset(const char *sync_dir, const struct enrol_identity *identity,
			    bool is_pinned, char problem[ENROL_PROBLEM_BYTES]);

#endif
