/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/small_file.h"

#include "shim/base/replace_file.h"
#include "shim/base/user_path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

ssize_t small_file_read(const char *path, void *to, size_t to_bytes)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t got = fd < 0 ? -1 : 1;
	char *text = to;
	size_t size = 0;

	while (got > 0 && size < to_bytes - 1) {
		got = read(fd, text + size, to_bytes - 1 - size);
		size += got > 0 ? (size_t)got : 0;
	}
	text[size] = 0;
	if (fd >= 0)
		close(fd);
	return got < 0 ? -1 : (ssize_t)size;
}

uint64_t small_file_number(const char *path, const char *label, uint64_t missing)
{
	char text[4096], *end;
	const char *at = small_file_read(path, text, sizeof(text)) < 0 ? NULL : strstr(text, label);
	uint64_t number;

	if (!at)
		return missing;
	at += strlen(label);
	number = strtoull(at, &end, 10);
	return end == at ? missing : number;
}

int small_file_take(int fd, struct buffer *to)
{
	int error = 0;
	uint8_t piece[4096];
	ssize_t got;

	if (fd < 0)
		return errno;
	while (!error && (got = read(fd, piece, sizeof(piece)))) {
		size_t size = (size_t)got, room = to->bytes_max - to->size;

		if (got < 0)
			error = errno;
		else if (!buffer_append(to, bytes_of(piece, size < room ? size : room)))
			error = ENOMEM;
		else if (size > room)
			error = EFBIG;
	}
	close(fd);
	return error;
}

bool small_file_replace(const char *path, struct bytes contents, mode_t mode)
{
	const struct file_replacement file = {.path = path, .suffix = PART_ENDING, .mode = mode};

	return user_path_is_free_or(path, S_IFREG) && replace_file(&file, contents);
}
