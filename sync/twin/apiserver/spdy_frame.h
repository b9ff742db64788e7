/* SPDX-License-Identifier: Apache-2.0 */
/* spdy_frame.h - the head of a SPDY frame: 4 bytes of type or stream ID, flags, and a length. */
#ifndef SYNC_TWIN_APISERVER_SPDY_FRAME_H
#define SYNC_TWIN_APISERVER_SPDY_FRAME_H

#include <stddef.h>
#include <stdint.h>

#define SPDY_HEAD_BYTES 8
#define SPDY_FLAG_FIN 1
#define SPDY_PING_HEAD "\x80\3\0\6\0\0\0\4"
#define SPDY_PING_BYTES 12

/* Returns the size of the frame, including its head. */
static inline size_t spdy_frame_size(const uint8_t head[SPDY_HEAD_BYTES])
{
	return SPDY_HEAD_BYTES + ((size_t)head[5] << 16 | (size_t)head[6] << 8 | head[7]);
}

#endif
