/* SPDX-License-Identifier: Apache-2.0 */
/* record.h - encodes struct member_record as PairMember of api/proto/pair.proto.  Internal to
 * state.c and invitation.c. */
#ifndef SHIM_PAIR_RECORD_H
#define SHIM_PAIR_RECORD_H

#include "shim/pair/state.h"

enum err member_record_encode(const struct member_record *member, struct buffer *to);
/* MALFORMED: the record is corrupt, or has a newer version, which *ret_version then shows. */
enum err member_record_decode(struct bytes from, struct member_record *ret_member,
			      uint32_t *ret_version);

#endif
