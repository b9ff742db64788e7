/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/ping_filter.h"

/* Returns the number of bytes written. */
static size_t add_to_start(struct ping_filter *filter, uint8_t byte, uint8_t *to)
{
	filter->start[filter->start_size++] = byte;
	if (filter->start_size == SPDY_PING_BYTES) {
		memcpy(filter->ping, filter->start, SPDY_PING_BYTES);
		filter->has_ping = true;
		filter->start_size = 0;
	}
	if (filter->start_size != SPDY_HEAD_BYTES ||
	    !memcmp(filter->start, SPDY_PING_HEAD, SPDY_HEAD_BYTES))
		return 0;
	memcpy(to, filter->start, SPDY_HEAD_BYTES);
	filter->frame_bytes_left = spdy_frame_size(filter->start) - SPDY_HEAD_BYTES;
	filter->start_size = 0;
	return SPDY_HEAD_BYTES;
}

size_t ping_filter_copy(struct ping_filter *filter, struct bytes input, uint8_t *to)
{
	size_t size = 0;

	for (size_t i = 0; i < input.size; i++) {
		if (filter->frame_bytes_left) {
			filter->frame_bytes_left--;
			to[size++] = input.data[i];
		} else {
			size += add_to_start(filter, input.data[i], to + size);
		}
	}
	return size;
}

size_t ping_filter_take(struct ping_filter *filter, uint8_t to[SPDY_PING_BYTES])
{
	if (!filter->has_ping || filter->frame_bytes_left)
		return 0;
	memcpy(to, filter->ping, SPDY_PING_BYTES);
	filter->has_ping = false;
	return SPDY_PING_BYTES;
}
