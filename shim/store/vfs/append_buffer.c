/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/append_buffer.h"

#include <assert.h>
#include <string.h>

int append_buffer_flush(struct append_buffer *buffer, sqlite3_file *file)
{
	int code;

	if (!buffer || !buffer->used_bytes)
		return SQLITE_OK;
	code = file->pMethods->xWrite(file, buffer->bytes, (int)buffer->used_bytes, buffer->offset);
	if (code != SQLITE_OK)
		return code;
	buffer->offset += buffer->used_bytes;
	buffer->used_bytes = 0;
	return SQLITE_OK;
}

int append_buffer_write(struct append_buffer *buffer, sqlite3_file *file, const uint8_t *page,
			int64_t offset)
{
	int64_t at;

	assert(offset % DB_PAGE_BYTES == 0); /* so a page never crosses the end of the buffer */
	if (offset < buffer->offset)
		return file->pMethods->xWrite(file, page, DB_PAGE_BYTES, offset);
	if (offset - buffer->offset >= (int64_t)APPEND_BUFFER_BYTES) {
		int code = append_buffer_flush(buffer, file);

		if (code != SQLITE_OK)
			return code;
		buffer->offset = offset;
	}
	at = offset - buffer->offset;
	if (at > buffer->used_bytes)
		memset(buffer->bytes + buffer->used_bytes, 0, (size_t)(at - buffer->used_bytes));
	memcpy(buffer->bytes + at, page, DB_PAGE_BYTES);
	if (at >= buffer->used_bytes)
		buffer->used_bytes = at + DB_PAGE_BYTES;
	return SQLITE_OK;
}
