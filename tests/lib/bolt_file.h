/* SPDX-License-Identifier: Apache-2.0 */
/* bolt_file.h - a database of an etcd, made in memory: the caller says which changes of keys and
 * which leases it has, in the order of revisions.
 *
 * Pages have 1024 bytes, so that a few changes make a tree with branches.  The bucket of leases
 * lies in its parent's page, as bbolt puts small ones.  Ownership: init .. fini. */
#ifndef TESTS_LIB_BOLT_FILE_H
#define TESTS_LIB_BOLT_FILE_H

#include "api/op.h"

#define BOLT_FILE_PAGE 1024
#define BOLT_FILE_PAGES_MAX 64

struct bolt_file {
	uint8_t *data;
	size_t size;		      /* complete after bolt_file_end() */
	uint8_t leaf[BOLT_FILE_PAGE]; /* of changes, that is being filled */
	size_t leaf_count;
	size_t leaf_used; /* bytes of keys and values, which are gathered in: */
	uint8_t contents[BOLT_FILE_PAGE];
	uint8_t first_keys[BOLT_FILE_PAGES_MAX][18]; /* of each leaf of changes */
	size_t leaves;
	uint8_t leases[BOLT_FILE_PAGE];
	size_t lease_count;
	size_t members;	   /* of the cluster; for the caller to set, like the next */
	int64_t compacted; /* all up to this revision */
	bool has_users;	   /* authentication is enabled */
};

void bolt_file_init(struct bolt_file *file);
void bolt_file_fini(struct bolt_file *file);

/* kv->mod_revision and sub make the key that it stands under; a deletion has a key alone, and a
 * change without one has nothing: it is the mark of a revision that was moved forward. */
void bolt_file_change(struct bolt_file *file, const struct kv *kv, int64_t sub, bool is_deleted);
void bolt_file_lease(struct bolt_file *file, int64_t id, int64_t ttl_seconds);
/* Branches, buckets, and the two pages that the file begins with. */
void bolt_file_end(struct bolt_file *file);

/* Makes the checksums of the first two pages right again. */
void bolt_file_mend(uint8_t *data, size_t size);
void bolt_file_write(const char *path, struct bytes contents, bool with_sum);

#endif
