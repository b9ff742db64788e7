/* SPDX-License-Identifier: Apache-2.0 */
/* peer_record.h - what a site durably knows of another: how far into its log it is, and points of
 * that log by which it recognises it again.
 *
 * A cursor of 0 says that states must be compared.  It counts in the log in which it was taken: the
 * next incarnation may be of a copy, whose log went on otherwise, and the groups meet it one after
 * the other.  So one that was taken before the newest incarnation is good until the link ends, as
 * the peer has judged it, and is 0 from then on.
 *
 * Points are newest first; older ones are kept ever more thinly.  They outlive the incarnation that
 * wrote them: a machine that is set back may not know that there was a later one.
 * Values, but for peer_record_put(). */
#ifndef SYNC_CORE_LEDGER_PEER_RECORD_H
#define SYNC_CORE_LEDGER_PEER_RECORD_H

#include "shim/base/buffer.h"
#include "sync/core/ledger/space.h"
#include "sync/core/message/message.h"

#define HORIZON_OPEN REV_MAIN_MAX

struct peer_record {
	struct site site;
	uint32_t incarnation; /* of the peer, when the newest of the cursors was taken */
	int64_t cursors[GROUPS];
	bool is_former[GROUPS]; /* taken before that incarnation */
	int64_t acked[GROUPS];	/* how far it is into our log; a hint for what may be swept */
	int64_t horizon; /* of our log, at most; HORIZON_OPEN: whatever there is (horizon.h) */
	struct chain_point points[POINTS_MAX];
	size_t point_count;
};

/* Acknowledgements come while a job with a copy of the record runs: they stay. */
static inline void peer_record_take(struct peer_record *record, struct peer_record *copy)
{
	memcpy(copy->acked, record->acked, sizeof(record->acked));
	*record = *copy;
}

/* The site is that far into the log of the peer in this incarnation. */
void peer_record_read(struct peer_record *record, enum group group, uint32_t incarnation,
		      int64_t cursor);
/* Where a new link goes on. */
int64_t peer_record_cursor(const struct peer_record *record, enum group group);
void peer_record_point(struct peer_record *record, struct chain_point point);
bool peer_record_encode(const struct peer_record *record, struct buffer *buffer);
/* On the writer. */
enum err peer_record_put(struct space_apply *apply, const struct peer_record *record);
bool peer_record_decode(struct bytes bytes, struct peer_record *ret_record);

#endif
