/* SPDX-License-Identifier: Apache-2.0 */
/* frame.h - how a message travels on a link: plain, compressed or in pieces (api/proto/link.proto).
 *
 * A sender encodes each message once and then takes pieces off it; a receiver hands in one frame
 * after the other and gets the messages.  Pure.
 * Ownership: encoded bytes are in the buffer; a decoded message is malloc()ed and the taker's.
 * Threads: a codec serves one thread; writers and readers are one stream's each.
 * Errors: MALFORMED with its reason in words for what no peer sends; NOMEM.
 * Limits: a message has MESSAGE_BYTES_MAX; sizes are checked before memory is taken. */
#ifndef SYNC_LINK_FRAME_H
#define SYNC_LINK_FRAME_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/core/limits.h"

#define FRAME_OVERHEAD_BYTES 32 /* what stands around a piece, or around a whole message */
#define FRAME_WHY_BYTES 128

struct frame_codec; /* zstd's memory, some MB after its first use */

enum err frame_codec_new(struct frame_codec **ret_codec);
void frame_codec_free(struct frame_codec *codec);

/* --- sending ---------------------------------------------------------------------------------- */

/* One message, encoded; sent piece by piece.  Zeroed memory has nothing to send. */
struct frame_writer {
	struct buffer encoded;
	size_t taken; /* bytes of it that were sent as pieces */
	bool is_bulk;
};

void frame_writer_fini(struct frame_writer *writer);
/* Compressed where it is long enough and gets shorter. */
enum err frame_write(struct frame_codec *codec, struct bytes message, struct frame_writer *writer,
		     bool *ret_compressed);
bool frame_is_pending(const struct frame_writer *writer);
/* The next frame of it, LINK_PIECE_BYTES and some at most, in a buffer of the caller's. */
enum err frame_next(struct frame_writer *writer, struct buffer *ret_frame);
/* The last frame: why the link is closed. */
enum err frame_bye(const char *why, struct buffer *ret_frame);

/* --- receiving -------------------------------------------------------------------------------- */

struct frame_reader {		 /* zeroed memory is a new one */
	struct buffer pieces[2]; /* of an urgent and of a bulk frame */
};

void frame_reader_fini(struct frame_reader *reader);

enum frame_kind { FRAME_PART, FRAME_MESSAGE, FRAME_BYE };

struct frame {
	enum frame_kind kind; /* PART: nothing to deliver yet */
	uint8_t *data;	      /* MESSAGE: the message, BYE: a text that ends in NUL; malloc()ed */
	size_t size;
	bool is_compressed;
};

enum err frame_read(struct frame_codec *codec, struct frame_reader *reader, struct bytes frame,
		    struct frame *ret_frame, char why[FRAME_WHY_BYTES]);

#endif
