/* SPDX-License-Identifier: Apache-2.0 */
/* spec_base.h - remembers the value from which a site's own edits of a field started.
 *
 * A state has no history, so the site needs this *base* to combine its version of a spec, or of
 * another combinable field, with a concurrent one from the twin (combination.h).  A wrong base
 * would undo an edit silently.  A value therefore becomes the base only if every later version from
 * the hub must have been written after it had arrived there: the hub wrote it, or had it in a
 * window that the site has merged.
 *
 * The record base:KEY lists the bases of a key.  Each has the members of struct spec_base in their
 * order.  A record of release 0.7.0 ends after the value of its only base, which is that of a spec.
 * The record hub-context has the hub's actor and its vector at the last merge.  That vector omits
 * the hub's own writes and the site's writes after its newest base, so that it seldom changes.
 *
 * Ownership: bases are valid until the op ends, or are in the arena.
 * Threads: the writer, but for spec_base_read() and the functions without `apply`.
 * Errors: those of the store; NOMEM (a fault).  A malformed record counts as absent.
 * Limits: an edit of further fields, or of larger ones, has no base. */
#ifndef SYNC_CORE_LEDGER_SPEC_BASE_H
#define SYNC_CORE_LEDGER_SPEC_BASE_H

#include "sync/core/ledger/stamper.h"

/* At a hub: the revision of the newest write of a combinable field while a change to its key was
 * held. */
#define SPEC_BASE_BEHIND_RECORD "written-behind"
#define SPEC_BASES_MAX 8		 /* fields of one object */
#define SPEC_BASE_BYTES_MAX (256 * KIB) /* of their values together */

struct spec_base {
	struct actor hub;  /* The base is proven only for the writes of this actor. */
	struct dot dot;	   /* of the value; that of the birth if the field never existed */
	struct dot first;  /* the site's first write of the field since the base */
	struct dot latest; /* and its last */
	hlc_stamp stamp;
	struct bytes value; /* empty if the field was absent */
	struct bytes field;
	struct dot peer; /* the twin's write that is proven to start from this base, if any */
	/* If the site has applied a manifest since the base: the key of that manager's entry in
	 * managedFields, and the time that the entry had before. */
	struct bytes applier;
	struct bytes applied_at;
	/* If the base is a version of the twin that the site has combined: the revision of that
	 * write, and the site's version before it, unless that is too large to keep. */
	int64_t combined_at;
	struct sibling combined;
	struct bytes outcome; /* why the versions have not been combined, for people */
	bool is_void;	      /* They never will be, and only the outcome counts. */
};

struct spec_bases {
	struct spec_base list[SPEC_BASES_MAX];
	size_t count;
};

struct spec_write { /* a client's write; each pair is before and after */
	const struct stamp_row *row;
	const struct rules_subject *subject;
	const struct object *objects[2];
	const struct state *states[2]; /* The first is the client's view. */
	bool is_behind;		       /* A change to the key is held, for any reason. */
	bool awaits_combination;       /* That reason is a combination. */
};

/* Whether the rules and the kind allow a site to combine versions of such a key. */
bool spec_base_is_of_kind(const struct rules_subject *subject);
/* Whether the write must be noted although nothing is held.  It does not read the states. */
bool spec_base_is_changed(const struct stamper *stamper, const struct spec_write *write);
enum err spec_base_note_write(struct stamper *stamper, struct space_apply *apply,
			      const struct spec_write *write);
/* Call this when everything that the hub had written at `vector` has been merged. */
enum err spec_base_note_merge(struct stamper *stamper, struct space_apply *apply,
			      const struct actor *hub, const struct vector *vector);

struct spec_base *spec_base_find(struct spec_bases *bases, struct bytes field); /* or NULL */
enum err spec_base_get(struct space_apply *apply, struct bytes key, struct spec_bases *ret_bases);
enum err spec_base_read(struct space_reader *reader, struct bytes key, struct arena *arena,
			struct spec_bases *ret_bases);
/* Without a base, this deletes the record. */
enum err spec_base_put(struct space_apply *apply, struct bytes key, const struct spec_bases *bases);

#endif
