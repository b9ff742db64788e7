/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/extra.h"

#include "api/key_value.h"
#include "api/reader.h"
#include "api/writer.h"
#include "shim/snapshot/bolt_format.h"

#define TAG_FIXED64(field) ((uint8_t)((field) << 3 | 1))

/* --- rows ------------------------------------------------------------------------------------- */

enum row_field { ROW_FLAGS = 1, ROW_META, ROW_KV };

void extra_row_write(const struct row *row, const struct etcd_row *etcd, bool with_kv,
		     uint8_t text[EXTRA_TEXT_BYTES], struct bytes pieces[EXTRA_PIECES])
{
	uint8_t *meta = pb_put_uint(text, ROW_FLAGS, row->flags);
	uint8_t *kv = pb_put_bytes_head(meta, ROW_META, row->meta.size);
	uint8_t *end;
	size_t kv_bytes = 0;

	for (size_t i = 0; i < ETCD_ROW_PIECES; i++) {
		pieces[3 + i] = with_kv ? etcd->pieces[i] : bytes_of(NULL, 0);
		kv_bytes += pieces[3 + i].size;
	}
	end = pb_put_bytes_head(kv, ROW_KV, kv_bytes);
	pieces[0] = bytes_of(text, (size_t)(kv - text));
	pieces[1] = row->meta;
	pieces[2] = bytes_of(kv, (size_t)(end - kv));
}

bool extra_row_read(struct bytes message, struct extra_row *ret_row)
{
	struct reader reader = reader_of(message);
	struct extra_row row = {.flags = 0};
	struct field field;

	while (reader_next(&reader, &field)) {
		if (field.number == ROW_FLAGS && field.type == FIELD_VARINT)
			row.flags = (unsigned)field.value;
		else if (field.number == ROW_META && field.type == FIELD_BYTES)
			row.meta = field.bytes;
		else if (field.number == ROW_KV && field.type == FIELD_BYTES)
			row.has_kv = key_value_read(field.bytes, &row.kv);
	}
	*ret_row = row;
	return !reader.malformed;
}

/* --- state ------------------------------------------------------------------------------------ */

enum record_field { RECORD_NAME = 1, RECORD_VALUE };

void extra_record_write(struct bytes name, struct bytes value, uint8_t text[EXTRA_TEXT_BYTES],
			struct bytes pieces[EXTRA_RECORD_PIECES])
{
	uint8_t *second = pb_put_bytes_head(text, RECORD_NAME, name.size);
	uint8_t *end = pb_put_bytes_head(second, RECORD_VALUE, value.size);

	pieces[0] = bytes_of(text, (size_t)(second - text));
	pieces[1] = name;
	pieces[2] = bytes_of(second, (size_t)(end - second));
	pieces[3] = value;
}

bool extra_record_read(struct bytes message, struct bytes *ret_name, struct bytes *ret_value)
{
	struct reader reader = reader_of(message);
	struct field field;

	*ret_name = *ret_value = bytes_of("", 0);
	while (reader_next(&reader, &field)) {
		if (field.number == RECORD_NAME && field.type == FIELD_BYTES)
			*ret_name = field.bytes;
		else if (field.number == RECORD_VALUE && field.type == FIELD_BYTES)
			*ret_value = field.bytes;
	}
	return !reader.malformed;
}

/* --- numbers ---------------------------------------------------------------------------------- */

enum numbers_field { NUMBERS_HEAD = 1, NUMBERS_SUMS };

static uint8_t *put_fixed(uint8_t *to, unsigned field, uint64_t value)
{
	*to++ = TAG_FIXED64(field);
	return bolt_put(to, value, 8);
}

void extra_numbers_write(const struct extra_numbers *numbers, uint8_t to[EXTRA_NUMBERS_BYTES])
{
	to = put_fixed(to, NUMBERS_HEAD, (uint64_t)numbers->head);
	for (unsigned i = 0; i < SUM_COUNT; i++)
		to = put_fixed(to, NUMBERS_SUMS + i, numbers->sums[i]);
}

bool extra_numbers_read(struct bytes message, struct extra_numbers *ret_numbers)
{
	struct reader reader = reader_of(message);
	struct extra_numbers numbers = {.head = 0};
	struct field field;

	while (reader_next(&reader, &field)) {
		if (field.type != FIELD_FIXED64)
			continue;
		if (field.number == NUMBERS_HEAD)
			numbers.head = (int64_t)field.value;
		else if (field.number >= NUMBERS_SUMS && field.number < NUMBERS_SUMS + SUM_COUNT)
			numbers.sums[field.number - NUMBERS_SUMS] = (uint32_t)field.value;
	}
	*ret_numbers = numbers;
	return !reader.malformed && numbers.head > 0 && numbers.head <= REV_MAIN_MAX;
}
