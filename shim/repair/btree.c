/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/btree.h"

#include "shim/snapshot/bolt_format.h"

#include <sqlite3.h>
#include <sys/param.h>

#define USABLE ((size_t)PAGE_SUMMED_BYTES)
#define FILE_HEADER_BYTES 100
#define CELL_BYTES_MIN 4

enum { INDEX_INTERIOR = 2, TABLE_INTERIOR = 5, INDEX_LEAF = 10, TABLE_LEAF = 13 };

uint32_t btree_link(const uint8_t *from)
{
	return (uint32_t)big_endian(from, BTREE_LINK_BYTES);
}

static bool take(struct bytes *rest, uint64_t size, struct bytes *ret_taken)
{
	if (size > rest->size)
		return false;
	*ret_taken = bytes_of(rest->data, size);
	*rest = bytes_of(rest->data + size, rest->size - size);
	return true;
}

static bool take_link(struct bytes *rest, uint32_t *ret_number)
{
	struct bytes link;

	if (!take(rest, BTREE_LINK_BYTES, &link))
		return false;
	*ret_number = btree_link(link.data);
	return true;
}

static bool take_varint(struct bytes *rest, uint64_t *ret_number)
{
	uint64_t number = 0;
	struct bytes byte;

	for (int i = 0; take(rest, 1, &byte); i++) {
		number = i == 8 ? number << 8 | *byte.data : number << 7 | (*byte.data & 0x7f);
		if (i == 8 || *byte.data < 0x80) {
			*ret_number = number;
			return true;
		}
	}
	return false;
}

bool btree_parse(struct btree_page *page, uint32_t number)
{
	size_t header = number == 1 ? FILE_HEADER_BYTES : 0;
	uint8_t type = page->data[header];

	page->header = header;
	page->is_leaf = type == INDEX_LEAF || type == TABLE_LEAF;
	page->is_index = type == INDEX_LEAF || type == INDEX_INTERIOR;
	page->pointers = header + (page->is_leaf ? 8 : 12);
	page->cell_count = (unsigned)big_endian(page->data + header + 3, 2);
	page->last_child = page->is_leaf ? 0 : btree_link(page->data + header + 8);
	return (page->is_leaf || page->is_index || type == TABLE_INTERIOR) &&
	       page->pointers + 2 * page->cell_count <= USABLE;
}

static size_t local_bytes(const struct btree_page *page, uint64_t payload_bytes)
{
	size_t most = page->is_index ? (USABLE - 12) * 64 / 255 - 23 : USABLE - 35;
	size_t least = (USABLE - 12) * 32 / 255 - 23, rest;

	if (payload_bytes <= most)
		return payload_bytes;
	rest = least + (payload_bytes - least) % (USABLE - BTREE_LINK_BYTES);
	return rest <= most ? rest : least;
}

bool btree_cell(const struct btree_page *page, unsigned index, struct btree_cell *ret_cell)
{
	struct btree_cell cell = {0};
	uint64_t payload_bytes = 0, rowid = 0;
	struct bytes rest;

	if (index >= page->cell_count)
		return false;
	cell.offset = big_endian(page->data + page->pointers + 2 * index, 2);
	if (cell.offset < page->pointers + 2 * page->cell_count || cell.offset >= USABLE)
		return false;
	rest = bytes_of(page->data + cell.offset, USABLE - cell.offset);
	if ((!page->is_leaf && !take_link(&rest, &cell.child)) ||
	    ((page->is_leaf || page->is_index) && !take_varint(&rest, &payload_bytes)) ||
	    (!page->is_index && !take_varint(&rest, &rowid)) ||
	    payload_bytes > CALL_ARENA_BYTES_MAX ||
	    !take(&rest, local_bytes(page, payload_bytes), &cell.local) ||
	    (cell.local.size < payload_bytes && !take_link(&rest, &cell.overflow)))
		return false;
	cell.rowid = (int64_t)rowid;
	cell.payload_bytes = payload_bytes;
	cell.size = MAX(USABLE - cell.offset - rest.size, CELL_BYTES_MIN);
	*ret_cell = cell;
	return true;
}

/* Marks a part of the page as used.  False: it is not a valid part, or was used already. */
static bool claim(uint8_t *used, size_t offset, size_t size)
{
	if (size < CELL_BYTES_MIN || offset + size > USABLE || memchr(used + offset, 1, size))
		return false;
	memset(used + offset, 1, size);
	return true;
}

bool btree_is_complete(const struct btree_page *page)
{
	const uint8_t *header = page->data + page->header;
	uint8_t used[DB_PAGE_BYTES] = {0};
	size_t fragments = 0;
	struct btree_cell cell;

	if (!claim(used, 0, big_endian(header + 5, 2)))
		return false;
	for (unsigned i = 0; i < page->cell_count; i++)
		if (!btree_cell(page, i, &cell) || !claim(used, cell.offset, cell.size))
			return false;
	for (size_t at = big_endian(header + 1, 2); at; at = big_endian(page->data + at, 2))
		if (at >= USABLE || !claim(used, at, big_endian(page->data + at + 2, 2)))
			return false;
	for (size_t i = 0; i < USABLE; i++)
		fragments += !used[i];
	return fragments == header[7];
}

static bool take_column(struct bytes *body, uint64_t serial_type, struct column *column)
{
	static const uint8_t integer_bytes[] = {0, 1, 2, 3, 4, 6, 8};
	struct bytes digits;
	uint64_t sign;

	*column = (struct column){.type = serial_type ? SQLITE_INTEGER : SQLITE_NULL,
				  .number = serial_type == 9};
	if (serial_type >= 12) {
		column->type = serial_type & 1 ? SQLITE_TEXT : SQLITE_BLOB;
		return take(body, (serial_type - 12) / 2, &column->bytes);
	}
	if (!serial_type || serial_type == 8 || serial_type == 9)
		return true;
	if (serial_type >= sizeof(integer_bytes) ||
	    !take(body, integer_bytes[serial_type], &digits))
		return false;
	sign = UINT64_C(1) << (8 * digits.size - 1);
	column->number = (int64_t)((big_endian(digits.data, digits.size) ^ sign) - sign);
	return true;
}

bool btree_record(struct bytes payload, struct column *columns, size_t count)
{
	struct bytes header = payload;
	uint64_t header_bytes;

	if (!take_varint(&header, &header_bytes) || !take(&payload, header_bytes, &header) ||
	    !take_varint(&header, &header_bytes))
		return false;
	for (size_t i = 0; i < count; i++) {
		uint64_t serial_type = 0;

		if ((header.size && !take_varint(&header, &serial_type)) ||
		    !take_column(&payload, serial_type, &columns[i]))
			return false;
	}
	return true;
}
