/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/witness/vote_entry.h"

#include "shim/pair/two_slot_file.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ENTRY_BYTES_OLD 9 /* the epoch and the member */
#define ENTRY_BYTES 17	 /* the epoch, the member and the nonce */
/* A bit in `member`.  It is set only in a registration, whose member release 0.3.0 ignores. */
#define MEMBER_UNUSED 0x80

/* votes_new() has checked that the path fits. */
void vote_entry_path(const struct vote_storage *storage, const uint8_t pair[PAIR_ID_BYTES],
		     char path[VOTE_PATH_BYTES])
{
	char name[VOTE_NAME_LETTERS + 1];

	for (size_t i = 0; i < PAIR_ID_BYTES; i++)
		snprintf(name + 2 * i, 3, "%02x", pair[i]);
	snprintf(path, VOTE_PATH_BYTES, "%s/%s", storage->directory, name);
}

enum err vote_entry_read(const struct vote_storage *storage, struct vote_entry *entry,
			 char problem[PAIR_PROBLEM_BYTES])
{
	struct buffer contents = BUFFER_INIT(SLOT_BYTES);
	struct slot_file slots;
	struct bytes stored;
	char path[VOTE_PATH_BYTES];
	enum err e;

	vote_entry_path(storage, entry->pair, path);
	if (storage->backend)
		e = storage->backend->read(storage->backend->context, path, &contents,
					   &entry->version, problem);
	else if (!(e = slot_file_open(path, false, &slots, &contents, problem)))
		slot_file_close(&slots);
	stored = buffer_bytes(&contents);
	if (e) {
		buffer_fini(&contents);
		return e;
	}
	if (stored.size == ENTRY_BYTES || stored.size == ENTRY_BYTES_OLD) {
		memcpy(&entry->epoch, stored.data, 8);
		entry->member = stored.data[8] & ~MEMBER_UNUSED;
		entry->is_unused = stored.data[8] & MEMBER_UNUSED;
		if (stored.size == ENTRY_BYTES)
			memcpy(&entry->nonce, stored.data + 9, 8);
	} else {
		e = ERR_KEY_NOT_FOUND; /* created, but never written */
	}
	buffer_fini(&contents);
	return e;
}

enum err vote_entry_write(const struct vote_storage *storage, const struct vote_entry *entry,
			  char problem[PAIR_PROBLEM_BYTES])
{
	struct buffer old = BUFFER_INIT(SLOT_BYTES);
	uint8_t contents[ENTRY_BYTES];
	struct slot_file slots;
	char path[VOTE_PATH_BYTES];
	enum err e;

	vote_entry_path(storage, entry->pair, path);
	memcpy(contents, &entry->epoch, 8);
	contents[8] = entry->member | (entry->is_unused ? MEMBER_UNUSED : 0);
	memcpy(contents + 9, &entry->nonce, 8);
	if (storage->backend)
		return storage->backend->write(storage->backend->context, path,
					       bytes_of(contents, ENTRY_BYTES), entry->version,
					       problem);
	e = slot_file_open(path, true, &slots, &old, problem);
	if (e == ERR_DAMAGED && !unlink(path)) /* a corrupt entry counted as unknown */
		e = slot_file_open(path, true, &slots, &old, problem);
	buffer_fini(&old);
	if (e)
		return e;
	e = slot_file_write(&slots, bytes_of(contents, ENTRY_BYTES), problem);
	slot_file_close(&slots);
	return e;
}
