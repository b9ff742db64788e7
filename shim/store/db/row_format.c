/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/row_format.h"

#include "shim/base/crc32c.h"

#include <assert.h>

static uint8_t *put_number(uint8_t *to, uint64_t number, size_t bytes)
{
	for (size_t i = 0; i < bytes; i++)
		*to++ = (uint8_t)(number >> (8 * i));
	return to;
}

uint32_t row_header_crc(const struct row *row)
{
	uint8_t fixed[5 * 8 + 3 * 4];
	uint8_t *to = fixed;
	uint32_t crc;

	to = put_number(to, (uint64_t)row->rev, 8);
	to = put_number(to, (uint64_t)row->create_revision, 8);
	to = put_number(to, (uint64_t)row->version, 8);
	to = put_number(to, (uint64_t)row->lease, 8);
	to = put_number(to, row->value.size, 8);
	to = put_number(to, row->flags, 4);
	to = put_number(to, row->key.size, 4);
	to = put_number(to, row->meta.size, 4);
	assert(to == fixed + sizeof(fixed));
	crc = crc32c(0, bytes_of(fixed, sizeof(fixed)));
	crc = crc32c(crc, row->key);
	return crc32c(crc, row->meta);
}

uint32_t row_value_crc(int64_t rev, struct bytes value)
{
	uint8_t number[8];

	put_number(number, (uint64_t)rev, 8);
	return crc32c(crc32c(0, bytes_of(number, 8)), value);
}

bool row_is_placeholder(int64_t rev, struct bytes stored_value)
{
	uint8_t crc[ROW_VALUE_CRC_BYTES];
	struct bytes value;

	if (stored_value.size < sizeof(crc))
		return false;
	value = bytes_of(stored_value.data, stored_value.size - sizeof(crc));
	for (size_t i = 0; i < value.size; i++)
		if (value.data[i])
			return false;
	put_number(crc, row_value_crc(rev, value), sizeof(crc));
	return memcmp(crc, value.data + value.size, sizeof(crc)) != 0;
}

static void bind_bytes(sqlite3_stmt *stmt, int index, struct bytes bytes)
{
	/* A NULL pointer would bind NULL, which is not the empty blob. */
	sqlite3_bind_blob64(stmt, index, bytes.size ? (const void *)bytes.data : "", bytes.size,
			    SQLITE_STATIC);
}

uint8_t *row_bind(sqlite3_stmt *stmt, int before, const struct row *row, uint8_t *room)
{
	sqlite3_bind_int64(stmt, before + 1, row->rev);
	bind_bytes(stmt, before + 2, row->key);
	sqlite3_bind_int64(stmt, before + 3, row->create_revision);
	sqlite3_bind_int64(stmt, before + 4, row->version);
	sqlite3_bind_int64(stmt, before + 5, row->lease);
	sqlite3_bind_int64(stmt, before + 6, row->flags);
	sqlite3_bind_int64(stmt, before + 7, (int32_t)row_header_crc(row));
	if (row->meta.size)
		bind_bytes(stmt, before + 8, row->meta);
	else
		sqlite3_bind_null(stmt, before + 8);
	if (row->flags & ROW_TOMBSTONE) {
		sqlite3_bind_null(stmt, before + 9);
		return room;
	}
	if (row->value.size)
		memcpy(room, row->value.data, row->value.size);
	bind_bytes(stmt, before + 9, bytes_of(room, row->value.size + ROW_VALUE_CRC_BYTES));
	return put_number(room + row->value.size, row_value_crc(row->rev, row->value),
			  ROW_VALUE_CRC_BYTES);
}
