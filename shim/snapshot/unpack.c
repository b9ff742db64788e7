/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/unpack.h"

#include "shim/snapshot/zip.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/trailer.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define PIECE_BYTES (64 * 1024)
#define GZIP_WINDOW_BITS (16 + MAX_WBITS)
#define RAW_WINDOW_BITS (-MAX_WBITS)

struct unpack {
	const struct unpack_order *order;
	char *problem;
	uint64_t offset, end; /* of the compressed bytes that are still to be read */
	uint64_t output_bytes;
	uint32_t output_crc; /* only for zip */
	uint8_t input[PIECE_BYTES];
	uint8_t output[PIECE_BYTES];
};

static enum err damaged(const struct unpack *unpack, const char *cause)
{
	return problem_say(unpack->problem, ERR_DAMAGED,
			   "cannot decompress %s: the archive is corrupt (%s). Copy it again",
			   unpack->order->name, cause);
}

static enum err truncated(const struct unpack *unpack)
{
	return problem_say(unpack->problem, ERR_DAMAGED,
			   "cannot decompress %s: the archive is truncated. Compare its size "
			   "with the original and copy it again",
			   unpack->order->name);
}

static enum err unreadable(const struct unpack_order *order, char *problem)
{
	return problem_say(problem, ERR_STORAGE,
			   "cannot read %s to its end. Check the disk that it is on", order->name);
}

static enum err out_of_memory(char *problem)
{
	return problem_say(problem, ERR_NOMEM, "out of memory");
}

/* Fills unpack->input. */
static enum err read_piece(struct unpack *unpack, size_t *ret_size)
{
	uint64_t left = unpack->end - unpack->offset;
	size_t size = left < PIECE_BYTES ? (size_t)left : PIECE_BYTES;

	if (!file_read_fully(unpack->order->fd, unpack->input, size, (int64_t)unpack->offset))
		return unreadable(unpack->order, unpack->problem);
	unpack->offset += size;
	*ret_size = size;
	return ERR_OK;
}

static enum err emit(struct unpack *unpack, const uint8_t *data, size_t size)
{
	const struct unpack_order *order = unpack->order;

	unpack->output_bytes += size;
	if (order->format == FILE_ZIP)
		unpack->output_crc = (uint32_t)crc32(unpack->output_crc, data, (uInt)size);
	return size ? order->sink(order->context, bytes_of(data, size), unpack->problem) : ERR_OK;
}

/* --- deflate, as gzip and zip contain it ------------------------------------------------------ */

static enum err refill(struct unpack *unpack, z_stream *stream)
{
	size_t size = 0;
	enum err e;

	if (stream->avail_in)
		return ERR_OK;
	e = read_piece(unpack, &size);
	stream->next_in = unpack->input;
	stream->avail_in = (uInt)size;
	return e;
}

static enum err inflate_member(struct unpack *unpack, z_stream *stream)
{
	int code = Z_OK;
	enum err e = ERR_OK;

	while (!e && code != Z_STREAM_END && !(e = refill(unpack, stream))) {
		stream->next_out = unpack->output;
		stream->avail_out = PIECE_BYTES;
		code = inflate(stream, Z_NO_FLUSH);
		if (code == Z_BUF_ERROR)
			return truncated(unpack);
		if (code == Z_MEM_ERROR)
			return out_of_memory(unpack->problem);
		if (code != Z_OK && code != Z_STREAM_END)
			return damaged(unpack, stream->msg ? stream->msg : "invalid data");
		e = emit(unpack, unpack->output, PIECE_BYTES - stream->avail_out);
	}
	return e;
}

/* Like gzip(1), this accepts the zeros that pad a file to a block size. */
static enum err skip_padding(struct unpack *unpack, z_stream *stream)
{
	enum err e;

	while (!(e = refill(unpack, stream)) && stream->avail_in && !*stream->next_in) {
		stream->next_in++;
		stream->avail_in--;
	}
	return e;
}

/* A gzip file may consist of several members, whose contents are concatenated. */
static enum err inflate_all(struct unpack *unpack, int window_bits)
{
	z_stream stream = {0};
	enum err e;

	if (inflateInit2(&stream, window_bits) != Z_OK)
		return out_of_memory(unpack->problem);
	do {
		inflateReset(&stream);
		e = inflate_member(unpack, &stream);
		if (!e)
			e = skip_padding(unpack, &stream);
	} while (!e && stream.avail_in);
	inflateEnd(&stream);
	return e;
}

/* --- zip -------------------------------------------------------------------------------------- */

static enum err copy_stored(struct unpack *unpack)
{
	size_t size = 0;
	enum err e = ERR_OK;

	while (!e && !(e = read_piece(unpack, &size)) && size)
		e = emit(unpack, unpack->input, size);
	return e;
}

static enum err unpack_zip(struct unpack *unpack)
{
	const struct zip_archive archive = {unpack->order->fd, unpack->end, unpack->order->name};
	struct zip_entry entry;
	enum err e = zip_find_only_file(&archive, &entry, unpack->problem);

	if (e)
		return e;
	unpack->offset = entry.offset;
	unpack->end = entry.offset + entry.compressed_bytes;
	e = entry.is_deflated ? inflate_all(unpack, RAW_WINDOW_BITS) : copy_stored(unpack);
	if (!e && (unpack->output_bytes != entry.bytes || unpack->output_crc != entry.crc))
		return damaged(unpack, "the checksum does not match");
	return e;
}

/* --- zstd ------------------------------------------------------------------------------------- */

static enum err zstd_failed(const struct unpack *unpack, size_t code)
{
	if (ZSTD_getErrorCode(code) == ZSTD_error_memory_allocation)
		return out_of_memory(unpack->problem);
	if (ZSTD_getErrorCode(code) != ZSTD_error_frameParameter_windowTooLarge)
		return damaged(unpack, ZSTD_getErrorName(code));
	return problem_say(unpack->problem, ERR_STORAGE,
			   "cannot decompress %s: it needs more than 128 MiB of memory. "
			   "Decompress it with `unzstd --long=31` first",
			   unpack->order->name);
}

static enum err zstd_frames(struct unpack *unpack, ZSTD_DCtx *context)
{
	ZSTD_inBuffer input = {.src = unpack->input};
	size_t code = 1; /* 0 at the end of a frame */
	enum err e = ERR_OK;

	while (!e) {
		ZSTD_outBuffer output = {.dst = unpack->output, .size = PIECE_BYTES};

		if (input.pos == input.size) {
			input.pos = 0;
			e = read_piece(unpack, &input.size);
		}
		if (e || (!input.size && !code))
			break;
		code = ZSTD_decompressStream(context, &output, &input);
		if (ZSTD_isError(code))
			return zstd_failed(unpack, code);
		if (code && !input.size && !output.pos)
			return truncated(unpack);
		e = emit(unpack, unpack->output, output.pos);
	}
	return e;
}

static enum err unpack_zstd(struct unpack *unpack)
{
	ZSTD_DCtx *context = ZSTD_createDCtx();
	enum err e = context ? zstd_frames(unpack, context) : out_of_memory(unpack->problem);

	ZSTD_freeDCtx(context);
	return e;
}

enum err unpack_run(const struct unpack_order *order, char problem[STORE_PROBLEM_BYTES])
{
	struct unpack *unpack;
	struct stat status;
	enum err e;

	if (fstat(order->fd, &status))
		return unreadable(order, problem);
	unpack = calloc(1, sizeof(*unpack));
	if (!unpack)
		return out_of_memory(problem);
	unpack->order = order;
	unpack->problem = problem;
	unpack->end = (uint64_t)status.st_size;
	if (order->format == FILE_ZIP)
		e = unpack_zip(unpack);
	else if (order->format == FILE_ZSTD)
		e = unpack_zstd(unpack);
	else
		e = inflate_all(unpack, GZIP_WINDOW_BITS);
	free(unpack);
	return e;
}
