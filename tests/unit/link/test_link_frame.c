/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/frame.h"

#include "api/proto/link.pb-c.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct frame_codec *codec;

static int set_up(void **state)
{
	(void)state;
	random_start("test_link_frame");
	return frame_codec_new(&codec);
}

static int tear_down(void **state)
{
	(void)state;
	frame_codec_free(codec);
	return 0;
}

/* One that compresses, or does not. */
static uint8_t *message_of(size_t size, bool is_noise)
{
	uint8_t *data = malloc(size + 1);

	for (size_t i = 0; i < size; i++)
		data[i] = (uint8_t)(is_noise ? random_next() : i / 64);
	return data;
}

static enum err feed(struct frame_reader *reader, struct bytes frame, struct frame *ret_frame)
{
	char why[FRAME_WHY_BYTES] = "";
	enum err e = frame_read(codec, reader, frame, ret_frame, why);

	assert_true((e == ERR_MALFORMED) == (why[0] != 0));
	return e;
}

static void pass(struct frame_writer *writer, struct frame_reader *reader, struct frame *ret_frame)
{
	struct buffer frame;

	*ret_frame = (struct frame){.kind = FRAME_PART};
	while (frame_is_pending(writer)) {
		assert_int_equal(ret_frame->kind, FRAME_PART);
		assert_int_equal(frame_next(writer, &frame), ERR_OK);
		assert_true(frame.size <= LINK_PIECE_BYTES + FRAME_OVERHEAD_BYTES);
		assert_int_equal(feed(reader, buffer_bytes(&frame), ret_frame), ERR_OK);
		buffer_fini(&frame);
	}
}

static void test_what_is_written_is_read(void **state)
{
	static const size_t sizes[] = {0,
				       1,
				       127,
				       128,
				       511,
				       512,
				       513,
				       65530,
				       65531,
				       LINK_PIECE_BYTES - 1,
				       LINK_PIECE_BYTES,
				       65537,
				       200000,
				       MESSAGE_BYTES_MAX};

	(void)state;
	for (size_t i = 0; i < 2 * sizeof(sizes) / sizeof(*sizes); i++) {
		size_t size = sizes[i / 2];
		uint8_t *data = message_of(size, i % 2);
		struct frame_writer writer = {.is_bulk = i % 3 == 0};
		struct frame_reader reader = {.pieces[0].size = 0};
		struct frame frame;
		bool is_compressed;

		assert_int_equal(frame_write(codec, bytes_of(data, size), &writer, &is_compressed),
				 ERR_OK);
		assert_int_equal(is_compressed, !(i % 2) && size >= LINK_COMPRESS_BYTES_MIN);
		pass(&writer, &reader, &frame);
		assert_int_equal(frame.kind, FRAME_MESSAGE);
		assert_int_equal(frame.is_compressed, is_compressed);
		assert_int_equal(frame.size, size);
		assert_memory_equal(frame.data, data, size);
		free(frame.data);
		free(data);
		frame_writer_fini(&writer);
		frame_reader_fini(&reader);
	}
}

/* A peer that decodes with the schema sees the same. */
static void test_frames_are_what_the_schema_says(void **state)
{
	uint8_t *data = message_of(100000, true);
	struct frame_writer writer = {.is_bulk = true};
	Kedge__Sync__Link__V1__Frame *frame;
	struct buffer bytes;
	bool is_compressed;

	(void)state;
	frame_write(codec, bytes_of(data, 300), &writer, &is_compressed);
	frame_next(&writer, &bytes);
	frame = kedge__sync__link__v1__frame__unpack(NULL, bytes.size, buffer_bytes(&bytes).data);
	assert_non_null(frame);
	assert_int_equal(frame->kind_case, KEDGE__SYNC__LINK__V1__FRAME__KIND_PLAIN);
	assert_int_equal(frame->plain.len, 300);
	kedge__sync__link__v1__frame__free_unpacked(frame, NULL);
	buffer_fini(&bytes);

	frame_write(codec, bytes_of(data, 100000), &writer, &is_compressed);
	for (int i = 0; i < 2; i++) {
		frame_next(&writer, &bytes);
		frame = kedge__sync__link__v1__frame__unpack(NULL, bytes.size,
							     buffer_bytes(&bytes).data);
		assert_non_null(frame);
		assert_int_equal(frame->kind_case, KEDGE__SYNC__LINK__V1__FRAME__KIND_PIECE);
		assert_true(frame->piece->bulk);
		assert_int_equal(frame->piece->last, i);
		kedge__sync__link__v1__frame__free_unpacked(frame, NULL);
		buffer_fini(&bytes);
	}

	memset(data, 7, 1000);
	frame_write(codec, bytes_of(data, 1000), &writer, &is_compressed);
	frame_next(&writer, &bytes);
	frame = kedge__sync__link__v1__frame__unpack(NULL, bytes.size, buffer_bytes(&bytes).data);
	assert_non_null(frame);
	assert_int_equal(frame->kind_case, KEDGE__SYNC__LINK__V1__FRAME__KIND_ZSTD);
	assert_int_equal(frame->zstd->size, 1000);
	kedge__sync__link__v1__frame__free_unpacked(frame, NULL);
	buffer_fini(&bytes);
	frame_writer_fini(&writer);
	free(data);
}

static void test_last_words_are_read(void **state)
{
	struct frame_reader reader = {.pieces[0].size = 0};
	struct buffer bytes;
	struct frame frame;

	(void)state;
	assert_int_equal(frame_bye("enough", &bytes), ERR_OK);
	assert_int_equal(feed(&reader, buffer_bytes(&bytes), &frame), ERR_OK);
	assert_int_equal(frame.kind, FRAME_BYE);
	assert_string_equal((char *)frame.data, "enough");
	free(frame.data);
	buffer_fini(&bytes);
}

/* An urgent message goes between the pieces of a bulk one. */
static void test_priorities_are_put_together_apart(void **state)
{
	uint8_t *bulk = message_of(150000, true), *urgent = message_of(70000, true);
	struct frame_writer slow = {.is_bulk = true}, fast = {.is_bulk = false};
	struct frame_reader reader = {.pieces[0].size = 0};
	struct frame frame;
	struct buffer bytes;
	bool is_compressed;

	(void)state;
	frame_write(codec, bytes_of(bulk, 150000), &slow, &is_compressed);
	frame_write(codec, bytes_of(urgent, 70000), &fast, &is_compressed);
	frame_next(&slow, &bytes);
	assert_int_equal(feed(&reader, buffer_bytes(&bytes), &frame), ERR_OK);
	assert_int_equal(frame.kind, FRAME_PART);
	buffer_fini(&bytes);
	pass(&fast, &reader, &frame);
	assert_int_equal(frame.size, 70000);
	assert_memory_equal(frame.data, urgent, 70000);
	free(frame.data);
	pass(&slow, &reader, &frame);
	assert_int_equal(frame.size, 150000);
	assert_memory_equal(frame.data, bulk, 150000);
	free(frame.data);
	frame_writer_fini(&slow);
	frame_writer_fini(&fast);
	free(bulk);
	free(urgent);
}

/* --- what no peer sends ----------------------------------------------------------------------- */

static void expect_malformed(const void *data, size_t size)
{
	struct frame_reader reader = {.pieces[0].size = 0};
	struct frame frame;

	assert_int_equal(feed(&reader, bytes_of(data, size), &frame), ERR_MALFORMED);
	frame_reader_fini(&reader);
}

static void test_frames_that_nobody_sends_are_refused(void **state)
{
	uint8_t *big = calloc(1, LINK_PIECE_BYTES + FRAME_OVERHEAD_BYTES + 1);

	(void)state;
	expect_malformed("", 0);
	expect_malformed("\x0a\x05xx", 4);		     /* cut off */
	expect_malformed("\x0a\x01x\x0a\x01y", 6);	     /* two kinds */
	expect_malformed("\x7a\x01x", 3);		     /* a kind of the future */
	expect_malformed("\x08\x01", 2);		     /* a number where bytes belong */
	expect_malformed("\x22\x02\xff\xfe", 4);	     /* last words that are no text */
	expect_malformed("\x12\x03\x08\x05x", 5);	     /* compressed, broken inside */
	expect_malformed("\x12\x02\x08\x05", 4);	     /* compressed, without data */
	expect_malformed("\x1a\x02\x10\x01", 4);	     /* a piece of nothing */
	expect_malformed("\x1a\x05\x10\x01\x1a\x01\xff", 7); /* a last piece that makes no frame */
	expect_malformed("\x1a\x0b\x10\x01\x1a\x07\x1a\x05\x10\x01\x1a\x01x",
			 13); /* pieces in one */
	expect_malformed(big, LINK_PIECE_BYTES + FRAME_OVERHEAD_BYTES + 1);
	free(big);
}

/* A compressed frame whose size is a lie: smaller, greater, or beyond what any may have. */
static void expect_lie(uint32_t claimed, bool is_valid)
{
	static uint8_t data[5000];
	struct frame_writer writer = {.is_bulk = false};
	struct frame_reader reader = {.pieces[0].size = 0};
	Kedge__Sync__Link__V1__Frame *frame;
	struct buffer bytes;
	struct frame read;
	bool is_compressed;
	uint8_t packed[1000];
	size_t size;

	frame_write(codec, bytes_of(data, sizeof(data)), &writer, &is_compressed);
	frame_next(&writer, &bytes);
	frame = kedge__sync__link__v1__frame__unpack(NULL, bytes.size, buffer_bytes(&bytes).data);
	frame->zstd->size = claimed;
	size = kedge__sync__link__v1__frame__pack(frame, packed);
	assert_int_equal(feed(&reader, bytes_of(packed, size), &read),
			 is_valid ? ERR_OK : ERR_MALFORMED);
	if (is_valid)
		free(read.data);
	kedge__sync__link__v1__frame__free_unpacked(frame, NULL);
	buffer_fini(&bytes);
	frame_writer_fini(&writer);
}

static void test_a_compressed_frame_cannot_lie(void **state)
{
	(void)state;
	expect_lie(5000, true);
	expect_lie(4999, false);
	expect_lie(5001, false);
	expect_lie(0, false);
	expect_lie(UINT32_MAX, false);
}

/* Pieces without an end are refused at the bound, not gathered. */
static void test_pieces_have_a_bound(void **state)
{
	struct frame_reader reader = {.pieces[0].size = 0};
	static uint8_t piece[LINK_PIECE_BYTES + 8] = {0x1a, 0x84, 0x80, 0x04,
						      0x1a, 0x80, 0x80, 0x04};
	size_t taken = 0;
	struct frame frame;
	enum err e;

	(void)state;
	while ((e = feed(&reader, bytes_of(piece, sizeof(piece)), &frame)) == ERR_OK)
		assert_true((taken += LINK_PIECE_BYTES) <= MESSAGE_BYTES_MAX);
	assert_int_equal(e, ERR_MALFORMED);
	assert_int_equal(taken, MESSAGE_BYTES_MAX);
	frame_reader_fini(&reader);
}

/* Any bytes, and any change of real ones: taken or refused, nothing else (the sanitizers watch). */
static void test_noise_is_refused(void **state)
{
	uint8_t data[600];
	struct frame_writer writer = {.is_bulk = false};
	struct frame_reader reader = {.pieces[0].size = 0};
	struct buffer bytes;
	struct frame frame;
	bool is_compressed;

	(void)state;
	for (unsigned i = 0; i < random_runs(20000); i++) {
		memset(data, (int)i, sizeof(data));
		frame_write(codec, bytes_of(data, sizeof(data)), &writer, &is_compressed);
		frame_next(&writer, &bytes);
		for (unsigned j = random_below(4); j; j--)
			bytes.data[BUFFER_HEADROOM + random_below((unsigned)bytes.size)] ^=
				(uint8_t)(1u << random_below(8));
		if (feed(&reader, buffer_bytes(&bytes), &frame) == ERR_OK &&
		    frame.kind != FRAME_PART)
			free(frame.data);
		buffer_fini(&bytes);
	}
	frame_writer_fini(&writer);
	frame_reader_fini(&reader);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_is_written_is_read),
		cmocka_unit_test(test_frames_are_what_the_schema_says),
		cmocka_unit_test(test_last_words_are_read),
		cmocka_unit_test(test_priorities_are_put_together_apart),
		cmocka_unit_test(test_frames_that_nobody_sends_are_refused),
		cmocka_unit_test(test_a_compressed_frame_cannot_lie),
		cmocka_unit_test(test_pieces_have_a_bound),
		cmocka_unit_test(test_noise_is_refused),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
