/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/recovery_record.h"

enum {
	AFFECTS_ALL = 1,
	BLOCKS_CLIENTS = 2,
	MAY_LACK_HOLDS = 4,
	MAY_LACK_OWNERS = 8,
	HAS_SERVED = 16,
	FLAGS_MAX = 31
};

/* A peer's record has a number after its site ID, and no number begins with so many such bytes. */
#define MARK_BYTE 0xff
#define MARK_BYTES (SITE_BYTES + 10)

static enum err malformed(void)
{
	return fault(ERR_DAMAGED, "cannot decode a record of the recovery after a repair");
}

bool recovery_record_encode(const struct recovery_record *record, struct buffer *buffer)
{
	unsigned flags = (record->affects_all ? AFFECTS_ALL : 0) |
			 (record->blocks_clients ? BLOCKS_CLIENTS : 0) |
			 (record->may_lack_holds ? MAY_LACK_HOLDS : 0) |
			 (record->may_lack_owners ? MAY_LACK_OWNERS : 0) |
			 (record->has_served ? HAS_SERVED : 0);
	uint8_t mark[MARK_BYTES];

	memset(mark, MARK_BYTE, sizeof(mark));
	return buffer_append(buffer, bytes_of(mark, sizeof(mark))) &&
	       wire_put_number(buffer, (uint64_t)record->revision) &&
	       wire_put_number(buffer, record->groups) && wire_put_number(buffer, flags) &&
	       wire_put_number(buffer, (uint64_t)record->received) &&
	       vector_encode(&record->own, buffer);
}

enum err recovery_record_decode(struct bytes value, struct recovery_record *ret_record)
{
	struct wire wire = wire_of(value);
	uint64_t revision = 0, groups = 0, flags = 0, received = 0;
	struct vector own = {0};
	struct bytes mark;

	if (value.size &&
	    (!wire_take_fixed(&wire, MARK_BYTES, &mark) ||
	     !wire_take_number(&wire, REV_MAIN_MAX, &revision) ||
	     !wire_take_number(&wire, (1u << GROUPS) - 1, &groups) ||
	     !wire_take_number(&wire, FLAGS_MAX, &flags) ||
	     !wire_take_number(&wire, REV_MAIN_MAX, &received) || vector_decode(&wire, &own)))
		return malformed();
	*ret_record = (struct recovery_record){
		.revision = (int64_t)revision,
		.groups = (unsigned)groups,
		.affects_all = flags & AFFECTS_ALL,
		.blocks_clients = flags & BLOCKS_CLIENTS,
		.may_lack_holds = flags & MAY_LACK_HOLDS,
		.may_lack_owners = flags & MAY_LACK_OWNERS,
		.has_served = flags & HAS_SERVED,
		.own = own,
		.received = (int64_t)received,
	};
	return ERR_OK;
}

bool intact_key_encode(const struct intact_key *key, struct buffer *buffer)
{
	return wire_put_number(buffer, (uint64_t)key->revision) &&
	       wire_put_number(buffer, key->object) && vector_encode(&key->seen, buffer);
}

enum err intact_key_decode(struct bytes value, struct intact_key *ret_key)
{
	struct wire wire = wire_of(value);
	struct vector seen = {0};
	uint64_t revision = 0, object = 0;

	if (value.size &&
	    (!wire_take_number(&wire, REV_MAIN_MAX, &revision) ||
	     !wire_take_number(&wire, UINT64_MAX, &object) || vector_decode(&wire, &seen)))
		return malformed();
	*ret_key = (struct intact_key){(int64_t)revision, seen, object};
	return ERR_OK;
}
