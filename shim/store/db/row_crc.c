/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/row_crc.h"

#include "shim/base/crc32c.h"

#include <sqlite3.h>

/* The type of a column counts, and where it ends. */
uint32_t row_crc_add(uint32_t crc, const struct column *column)
{
	uint8_t head[9] = {(uint8_t)column->type};
	bool is_number = column->type == SQLITE_INTEGER;
	uint64_t number = is_number ? (uint64_t)column->number : column->bytes.size;

	for (int i = 0; i < 8; i++)
		head[1 + i] = (uint8_t)(number >> (8 * i));
	crc = crc32c(crc, bytes_of(head, sizeof(head)));
	return is_number || !number ? crc : crc32c(crc, column->bytes);
}

static uint32_t add_value(uint32_t crc, sqlite3_value *value)
{
	struct column column = {.type = sqlite3_value_type(value)};

	if (column.type == SQLITE_INTEGER) {
		column.number = sqlite3_value_int64(value);
	} else {
		column.bytes.size = (size_t)sqlite3_value_bytes(value);
		column.bytes.data = sqlite3_value_blob(value);
	}
	return row_crc_add(crc, &column);
}

static void row_crc(sqlite3_context *context, int count, sqlite3_value **values)
{
	uint32_t crc = 0;

	for (int i = 0; i < count; i++)
		crc = add_value(crc, values[i]);
	sqlite3_result_int64(context, crc);
}

static int add_function(sqlite3 *db)
{
	return sqlite3_create_function_v2(db, "row_crc", -1, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
					  NULL, row_crc, NULL, NULL, NULL);
}

void row_crc_register(void)
{
	sqlite3_auto_extension((void (*)(void))add_function);
}
