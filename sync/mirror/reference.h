/* SPDX-License-Identifier: Apache-2.0 */
/* reference.h - the format of a record that is stored in pieces (pieces.h).
 *
 * The record's key holds a reference: "\xffkedge-pieces-1 ID COUNT CRC".  The pieces are at
 * /sites.sync/NAME/p/ID/0 and so on, and the record is their concatenation.  Pure. */
#ifndef SYNC_MIRROR_REFERENCE_H
#define SYNC_MIRROR_REFERENCE_H

#include "shim/store/store.h"
#include "sync/mirror/key_layout.h"

#ifndef PIECE_BYTES_MAX /* the simulator has smaller limits */
#define PIECE_BYTES_MAX (256 * KIB) /* a sixth of etcd's default request limit */
#define WHOLE_BYTES_MAX KIB	    /* a shorter record is never split */
#endif
#define REFERENCE_ID_BYTES 32 /* hexadecimal digits */

struct reference {
	char id[REFERENCE_ID_BYTES + 1];
	unsigned count;
	uint32_t crc; /* of the whole record */
};

/* The ID depends on the head under which the pieces are written.  A retry therefore writes the same
 * pieces again, and a delayed delete of older pieces cannot remove them. */
struct reference reference_of(const struct site_head *head, const struct kv *record);
bool reference_encode(const struct reference *reference, struct arena *arena,
		      struct bytes *ret_text);
/* false: the value is an ordinary record. */
bool reference_decode(struct bytes value, struct reference *ret_reference);

bool reference_piece_name(const char *site, const struct reference *reference, unsigned index,
			  struct arena *arena, struct bytes *ret_name);
/* Parses what follows "/p/" in the key of a piece.  The result has the ID, and a count that ends
 * with that piece. */
bool reference_of_piece(struct bytes tail, struct reference *ret_reference);

#endif
