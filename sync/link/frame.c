/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/frame.h"

#include "api/reader.h"
#include "api/writer.h"
#include "shim/base/utf8.h"
#include "sync/core/wire.h"

#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

#define COMPRESSION_LEVEL 3

/* Field numbers of api/proto/link.proto with their wire type. */
#define TAG_BYTES(number) ((number) << 3 | 2)
#define TAG_NUMBER(number) ((number) << 3)

enum { PLAIN = 1, ZSTD = 2, PIECE = 3, BYE = 4 };
enum { COMPRESSED_SIZE = 1, COMPRESSED_DATA = 2 };
enum { PIECE_BULK = 1, PIECE_LAST = 2, PIECE_DATA = 3 };

struct frame_codec {
	ZSTD_CCtx *compress;
	ZSTD_DCtx *decompress;
};

enum err frame_codec_new(struct frame_codec **ret_codec)
{
	struct frame_codec *codec = calloc(1, sizeof(*codec));

	if (!codec)
		return fault(ERR_NOMEM, "a link's codec");
	codec->compress = ZSTD_createCCtx();
	codec->decompress = ZSTD_createDCtx();
	if (!codec->compress || !codec->decompress) {
		frame_codec_free(codec);
		return fault(ERR_NOMEM, "zstd's memory");
	}
	*ret_codec = codec;
	return ERR_OK;
}

void frame_codec_free(struct frame_codec *codec)
{
	if (!codec)
		return;
	ZSTD_freeCCtx(codec->compress);
	ZSTD_freeDCtx(codec->decompress);
	free(codec);
}

/* --- sending ---------------------------------------------------------------------------------- */

void frame_writer_fini(struct frame_writer *writer)
{
	buffer_fini(&writer->encoded);
	*writer = (struct frame_writer){.taken = 0};
}

/* Tag, length and what the caller appends next. */
static bool put_head(struct buffer *out, int field, size_t size)
{
	return wire_put_number(out, TAG_BYTES((unsigned)field)) && wire_put_number(out, size);
}

static size_t field_bytes(size_t size)
{
	return 1 + pb_varint_size(size) + size;
}

/* False where it does not get shorter, or zstd has no memory: then it goes plain. */
static bool put_compressed(struct frame_codec *codec, struct bytes message, struct buffer *out)
{
	size_t bound = ZSTD_compressBound(message.size);
	uint8_t *scratch = message.size < LINK_COMPRESS_BYTES_MIN ? NULL : malloc(bound);
	size_t size, inner;
	bool ok;

	if (!scratch)
		return false;
	size = ZSTD_compressCCtx(codec->compress, scratch, bound, message.data, message.size,
				 COMPRESSION_LEVEL);
	inner = 1 + pb_varint_size(message.size) + field_bytes(size);
	ok = !ZSTD_isError(size) && field_bytes(inner) < field_bytes(message.size) &&
	     put_head(out, ZSTD, inner) && wire_put_number(out, TAG_NUMBER(COMPRESSED_SIZE)) &&
	     wire_put_number(out, message.size) && put_head(out, COMPRESSED_DATA, size) &&
	     buffer_append(out, bytes_of(scratch, size));
	free(scratch);
	return ok;
}

enum err frame_write(struct frame_codec *codec, struct bytes message, struct frame_writer *writer,
		     bool *ret_compressed)
{
	struct buffer *out = &writer->encoded;
	bool is_compressed;

	if (message.size > MESSAGE_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	buffer_fini(out);
	*out = BUFFER_INIT(MESSAGE_BYTES_MAX + FRAME_OVERHEAD_BYTES);
	writer->taken = 0;
	is_compressed = put_compressed(codec, message, out);
	if (!is_compressed) {
		out->size = 0;
		if (!put_head(out, PLAIN, message.size) || !buffer_append(out, message))
			return fault(ERR_NOMEM, "a frame of %zu bytes", message.size);
	}
	*ret_compressed = is_compressed;
	return ERR_OK;
}

bool frame_is_pending(const struct frame_writer *writer)
{
	return writer->taken < writer->encoded.size;
}

enum err frame_next(struct frame_writer *writer, struct buffer *ret_frame)
{
	struct bytes all = buffer_bytes(&writer->encoded);
	size_t left = all.size - writer->taken;
	size_t size = left < LINK_PIECE_BYTES ? left : LINK_PIECE_BYTES;
	struct bytes data = bytes_of(all.data + writer->taken, size);
	bool is_last = size == left, ok;

	*ret_frame = BUFFER_INIT(LINK_PIECE_BYTES + FRAME_OVERHEAD_BYTES);
	if (all.size <= LINK_PIECE_BYTES)
		ok = buffer_append(ret_frame, data);
	else
		ok = put_head(ret_frame, PIECE,
			      (writer->is_bulk ? 2 : 0) + (is_last ? 2 : 0) + field_bytes(size)) &&
		     (!writer->is_bulk || (wire_put_number(ret_frame, TAG_NUMBER(PIECE_BULK)) &&
					   wire_put_number(ret_frame, 1))) &&
		     (!is_last || (wire_put_number(ret_frame, TAG_NUMBER(PIECE_LAST)) &&
				   wire_put_number(ret_frame, 1))) &&
		     put_head(ret_frame, PIECE_DATA, size) && buffer_append(ret_frame, data);
	if (!ok) {
		buffer_fini(ret_frame);
		return fault(ERR_NOMEM, "a frame of %zu bytes", size);
	}
	writer->taken += size;
	return ERR_OK;
}

enum err frame_bye(const char *why, struct buffer *ret_frame)
{
	size_t size = strnlen(why, MESSAGE_TEXT_BYTES_MAX);

	*ret_frame = BUFFER_INIT(MESSAGE_TEXT_BYTES_MAX + FRAME_OVERHEAD_BYTES);
	if (put_head(ret_frame, BYE, size) && buffer_append(ret_frame, bytes_of(why, size)))
		return ERR_OK;
	buffer_fini(ret_frame);
	return fault(ERR_NOMEM, "a closing frame");
}

/* --- receiving -------------------------------------------------------------------------------- */

void frame_reader_fini(struct frame_reader *reader)
{
	buffer_fini(&reader->pieces[0]);
	buffer_fini(&reader->pieces[1]);
}

static enum err complain(char why[FRAME_WHY_BYTES], const char *what)
{
	snprintf(why, FRAME_WHY_BYTES, "%s", what);
	return ERR_MALFORMED;
}

static enum err take(struct bytes data, struct frame *ret_frame)
{
	uint8_t *copy = malloc(data.size + 1);

	if (!copy)
		return fault(ERR_NOMEM, "a message of %zu bytes", data.size);
	if (data.size)
		memcpy(copy, data.data, data.size);
	copy[data.size] = 0;
	ret_frame->data = copy;
	ret_frame->size = data.size;
	return ERR_OK;
}

static enum err read_plain(struct bytes data, struct frame *ret_frame, char *why)
{
	if (data.size > MESSAGE_BYTES_MAX)
		return complain(why, "a message exceeds the size limit");
	ret_frame->kind = FRAME_MESSAGE;
	return take(data, ret_frame);
}

static enum err read_bye(struct bytes text, struct frame *ret_frame, char *why)
{
	if (text.size > MESSAGE_TEXT_BYTES_MAX || !utf8_is_valid(text))
		return complain(why, "the reason for closing is not valid text");
	ret_frame->kind = FRAME_BYE;
	return take(text, ret_frame);
}

static enum err decompress(struct frame_codec *codec, struct bytes data, uint64_t size,
			   struct frame *ret_frame, char *why)
{
	uint8_t *plain;

	if (size > MESSAGE_BYTES_MAX)
		return complain(why, "a compressed message exceeds the size limit");
	if (ZSTD_getFrameContentSize(data.data, data.size) != size)
		return complain(why, "a compressed message does not have its declared size");
	plain = malloc(size + 1);
	if (!plain)
		return fault(ERR_NOMEM, "a message of %zu bytes", (size_t)size);
	if (ZSTD_decompressDCtx(codec->decompress, plain, size, data.data, data.size) != size) {
		free(plain);
		return complain(why, "a compressed message cannot be decompressed");
	}
	ret_frame->kind = FRAME_MESSAGE;
	ret_frame->data = plain;
	ret_frame->size = size;
	ret_frame->is_compressed = true;
	return ERR_OK;
}

static enum err read_compressed(struct frame_codec *codec, struct bytes bytes,
				struct frame *ret_frame, char *why)
{
	struct reader reader = reader_of(bytes);
	struct bytes data = bytes_of(NULL, 0);
	struct field field;
	uint64_t size = 0;

	while (reader_next(&reader, &field)) {
		if (field.number == COMPRESSED_SIZE && field.type == FIELD_VARINT)
			size = field.value;
		else if (field.number == COMPRESSED_DATA && field.type == FIELD_BYTES)
			data = field.bytes;
	}
	if (reader.malformed || !data.size)
		return complain(why, "a compressed message is not valid protobuf");
	return decompress(codec, data, size, ret_frame, why);
}

struct piece {
	struct bytes data;
	bool is_bulk;
	bool is_last;
};

static bool read_piece(struct bytes bytes, struct piece *ret_piece)
{
	struct reader reader = reader_of(bytes);
	struct field field;

	*ret_piece = (struct piece){.is_bulk = false};
	while (reader_next(&reader, &field)) {
		if (field.number == PIECE_BULK && field.type == FIELD_VARINT)
			ret_piece->is_bulk = field.value != 0;
		else if (field.number == PIECE_LAST && field.type == FIELD_VARINT)
			ret_piece->is_last = field.value != 0;
		else if (field.number == PIECE_DATA && field.type == FIELD_BYTES)
			ret_piece->data = field.bytes;
	}
	return !reader.malformed && ret_piece->data.size;
}

static enum err read_kind(struct frame_codec *codec, const struct field *field,
			  struct frame *ret_frame, char *why)
{
	if (field->number == PLAIN && field->type == FIELD_BYTES)
		return read_plain(field->bytes, ret_frame, why);
	if (field->number == ZSTD && field->type == FIELD_BYTES)
		return read_compressed(codec, field->bytes, ret_frame, why);
	if (field->number == BYE && field->type == FIELD_BYTES)
		return read_bye(field->bytes, ret_frame, why);
	return complain(why,
			"the frame type is unknown; the peer may run a newer version of kedge");
}

/* A frame has one field: its kind. */
static bool sole_field(struct bytes frame, struct field *ret_field)
{
	struct reader reader = reader_of(frame);
	struct field other;

	return reader_next(&reader, ret_field) && !reader_next(&reader, &other) &&
	       !reader.malformed;
}

/* A whole frame came together; pieces in pieces are not taken. */
static enum err read_joined(struct frame_codec *codec, struct buffer *pieces,
			    struct frame *ret_frame, char *why)
{
	struct field field;
	enum err e;

	if (!sole_field(buffer_bytes(pieces), &field))
		e = complain(why, "the fragments do not form a frame");
	else
		e = read_kind(codec, &field, ret_frame, why);
	buffer_fini(pieces);
	return e;
}

static enum err add_piece(struct frame_codec *codec, struct frame_reader *reader,
			  struct bytes bytes, struct frame *ret_frame, char *why)
{
	struct buffer *pieces;
	struct piece piece;

	if (!read_piece(bytes, &piece))
		return complain(why, "a fragment is not valid protobuf");
	pieces = &reader->pieces[piece.is_bulk];
	pieces->bytes_max = MESSAGE_BYTES_MAX + FRAME_OVERHEAD_BYTES;
	if (pieces->size + piece.data.size > pieces->bytes_max)
		return complain(why, "the fragments exceed the message size limit");
	if (!buffer_append(pieces, piece.data))
		return fault(ERR_NOMEM, "fragments of %zu bytes", pieces->size);
	if (piece.is_last)
		return read_joined(codec, pieces, ret_frame, why);
	return ERR_OK;
}

enum err frame_read(struct frame_codec *codec, struct frame_reader *reader, struct bytes frame,
		    struct frame *ret_frame, char why[FRAME_WHY_BYTES])
{
	struct field field;

	*ret_frame = (struct frame){.kind = FRAME_PART};
	if (frame.size > LINK_PIECE_BYTES + FRAME_OVERHEAD_BYTES)
		return complain(why, "a frame exceeds the size limit");
	if (!sole_field(frame, &field))
		return complain(why, "a frame is truncated or not valid protobuf");
	if (field.number == PIECE && field.type == FIELD_BYTES)
		return add_piece(codec, reader, field.bytes, ret_frame, why);
	return read_kind(codec, &field, ret_frame, why);
}
