/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/cells.h"

#include <endian.h>
#include <sys/param.h>

#define OVERFLOW_BYTES ((size_t)PAGE_SUMMED_BYTES - BTREE_LINK_BYTES)

enum { AT_REV, AT_KEY, AT_CREATE_REV, AT_VERSION, AT_LEASE, AT_FLAGS, AT_CRC, AT_META, AT_VALUE };

const char *const table_names[TABLE_COUNT] = {"log", "settings", "leases", "alarms", "state"};

bool cells_read_page(struct salvage *salvage, uint32_t number, unsigned mark, uint8_t *page)
{
	enum page_quality quality;

	if (!number || number > salvage->page_count) {
		memset(page, 0, DB_PAGE_BYTES);
		return false;
	}
	quality = image_read(salvage->image, salvage->view, number, page);
	if (mark && salvage->marks) {
		if (!salvage->marks[number]) {
			salvage->used_pages++;
			salvage->damaged_pages += quality == QUALITY_DAMAGED;
			salvage->corrected_pages += quality == QUALITY_CORRECTED;
		}
		salvage->marks[number] |= mark;
	}
	return quality != QUALITY_DAMAGED;
}

bool cells_record(struct salvage *salvage, const struct btree_cell *cell, struct column *columns,
		  size_t count)
{
	struct buffer *payload = &salvage->payload;
	uint32_t next = cell->overflow;
	uint8_t page[DB_PAGE_BYTES];

	payload->size = 0;
	salvage->is_payload_suspect = false;
	if (cell->payload_bytes > STATE_VALUE_BYTES_MAX &&
	    cell->payload_bytes / DB_PAGE_BYTES > salvage->page_count)
		return false;
	if (!buffer_reserve(payload, cell->payload_bytes)) {
		salvage->error = fault(ERR_NOMEM, "a row of %zu bytes", cell->payload_bytes);
		return false;
	}
	buffer_append(payload, cell->local);
	while (payload->size < cell->payload_bytes) {
		size_t size = MIN(cell->payload_bytes - payload->size, OVERFLOW_BYTES);
		unsigned mark = salvage->is_payload_suspect ? 0 : MARK_OVERFLOW;

		salvage->is_payload_suspect |= !cells_read_page(salvage, next, mark, page);
		buffer_append(payload, bytes_of(page + BTREE_LINK_BYTES, size));
		next = btree_link(page);
	}
	return btree_record(buffer_bytes(payload), columns, count);
}

static uint32_t last_word(struct bytes bytes)
{
	uint32_t word = 0;

	if (bytes.size >= sizeof(word))
		memcpy(&word, bytes.data + bytes.size - sizeof(word), sizeof(word));
	return le32toh(word);
}

static bool decode_header(int64_t number, const struct column *columns, struct row *row)
{
	struct bytes stored = columns[AT_VALUE].bytes;

	*row = (struct row){.rev = number,
			    .key = columns[AT_KEY].bytes,
			    .create_revision = columns[AT_CREATE_REV].number,
			    .version = columns[AT_VERSION].number,
			    .lease = columns[AT_LEASE].number,
			    .flags = (unsigned)columns[AT_FLAGS].number,
			    .meta = columns[AT_META].bytes};
	if (!(row->flags & ROW_TOMBSTONE)) {
		if (stored.size < ROW_VALUE_CRC_BYTES)
			return false;
		row->value = bytes_of(stored.data, stored.size - ROW_VALUE_CRC_BYTES);
	}
	return number > 0 && (int32_t)row_header_crc(row) == columns[AT_CRC].number;
}

void cells_log_row(struct salvage *salvage, const struct btree_cell *cell, struct row_entry *entry,
		   struct row *row)
{
	struct column columns[ROW_COLUMNS];
	bool is_decoded = cells_record(salvage, cell, columns, ROW_COLUMNS);
	struct row compared;

	entry->number = cell->rowid;
	entry->state = STATE_BAD_HEADER;
	entry->value_crc = last_word(buffer_bytes(&salvage->payload));
	if (!is_decoded || !decode_header(cell->rowid, columns, row))
		return;
	compared = *row;
	compared.flags &= (1u << ROW_BEFORE_SHIFT) - 1;
	entry->header_crc = row_header_crc(&compared);
	entry->has_meta = row->meta.size > 0;
	entry->value_crc = last_word(columns[AT_VALUE].bytes);
	entry->state = STATE_INTACT;
	if (entry->value_crc == row_value_crc(row->rev, row->value) || row->flags & ROW_TOMBSTONE)
		return;
	if (row->value.size) {
		entry->state = row_is_placeholder(row->rev, columns[AT_VALUE].bytes)
				       ? STATE_PLACEHOLDER
				       : STATE_BAD_VALUE;
		return;
	}
	/* The header proves that the value is empty, so only the checksum is damaged. */
	entry->value_crc = row_value_crc(row->rev, row->value);
	salvage->is_inconsistent = true;
}

bool cells_small_row(struct salvage *salvage, const struct btree_cell *cell, enum table_id table,
		     bool is_page_intact, struct column columns[SMALL_COLUMNS])
{
	struct column name = {.type = SQLITE_TEXT, .bytes = bytes_of_string(table_names[table])};
	size_t count = table == TABLE_ALARMS ? 1 : 2;
	uint32_t crc = row_crc_add(0, &name);

	if (!cells_record(salvage, cell, columns, SMALL_COLUMNS))
		return false;
	if (table == TABLE_LEASES || table == TABLE_ALARMS)
		columns[0] = (struct column){.type = SQLITE_INTEGER, .number = cell->rowid};
	if (columns[count].type == SQLITE_NULL)
		return is_page_intact && !salvage->is_payload_suspect &&
		       columns[count - 1].type != SQLITE_NULL;
	for (size_t i = 0; i < count; i++)
		crc = row_crc_add(crc, &columns[i]);
	return crc == columns[count].number;
}

/* --- reading an entry again ------------------------------------------------------------------- */

static bool find_cell(const struct row_entry *entry, struct btree_cell *ret_cell)
{
	struct salvage *salvage = entry->source;

	if (salvage->cached_number != entry->page)
		cells_read_page(salvage, entry->page, 0, salvage->cached.data);
	salvage->cached_number = entry->page;
	return btree_parse(&salvage->cached, entry->page) &&
	       btree_cell(&salvage->cached, entry->cell, ret_cell);
}

static enum err reads_differently(const struct row_entry *entry)
{
	if (!entry->source->error)
		entry->source->error =
			fault(ERR_STORAGE, "page %u has changed since it was read", entry->page);
	return entry->source->error;
}

enum err salvage_row(const struct row_entry *entry, struct row *ret_row)
{
	struct row_entry again = {.state = STATE_BAD_HEADER};
	struct btree_cell cell;

	if (find_cell(entry, &cell))
		cells_log_row(entry->source, &cell, &again, ret_row);
	if (again.state > entry->state || again.header_crc != entry->header_crc)
		return reads_differently(entry);
	return ERR_OK;
}

enum err salvage_small_row(const struct row_entry *entry, enum table_id table,
			   struct column ret_columns[SMALL_COLUMNS])
{
	struct btree_cell cell;

	if (find_cell(entry, &cell) &&
	    cells_small_row(entry->source, &cell, table, true, ret_columns))
		return ERR_OK;
	return reads_differently(entry);
}

int64_t salvage_setting(const struct salvage *salvage, const char *name, int64_t missing)
{
	const struct catalog *settings = &salvage->tables[TABLE_SETTINGS];
	struct column columns[SMALL_COLUMNS] = {0};

	for (size_t i = 0; i < settings->count; i++)
		if (!salvage_small_row(&settings->entries[i], TABLE_SETTINGS, columns) &&
		    bytes_equal(columns[0].bytes, bytes_of_string(name)))
			return columns[1].number;
	return missing;
}
