/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/row_crc.h"

#include "shim/base/crc32c.h"

#include <sqlite3.h>

/* The type of a column counts, and where it ends. */
static uint32_t add_value(uint32_t crc, sqlite3_value *value)
{
	uint8_t head[9] = {(uint8_t)sqlite3_value_type(value)};
	bool is_number = head[0] == SQLITE_INTEGER;
	uint64_t number = is_number ? (uint64_t)sqlite3_value_int64(value)
				    : (uint64_t)sqlite3_value_bytes(value);

	for (int i = 0; i < 8; i++)
		head[1 + i] = (uint8_t)(number >> (8 * i));
	crc = crc32c(crc, bytes_of(head, sizeof(head)));
	return is_number || !number
		       ? crc
		       : crc32c(crc, bytes_of(sqlite3_value_blob(value), (size_t)number));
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
