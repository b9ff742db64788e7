/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/input_file.h"

#include "shim/base/stream.h"
#include "shim/snapshot/scratch.h"
#include "shim/snapshot/unpack.h"
#include "shim/store/db/schema.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define PIECE_BYTES (64 * 1024)
#define LAYERS_MAX 3 /* of compression: a download service may put a .gz file into a .zip file */

/* The output of one copy or decompression, or the original file. */
struct layer {
	struct input_file *input;
	bool is_unpacked;
	uint8_t head[FILE_FORMAT_HEAD_BYTES];
	size_t head_bytes;
};

static struct bytes head_of(const struct layer *layer)
{
	return bytes_of(layer->head, layer->head_bytes);
}

static enum err unreadable(const struct input_file *input, const char *action, char *problem)
{
	return problem_say(problem, ERR_STORAGE,
			   "cannot %s %s: %s. Check its path, owner and permissions", action,
			   input->name, strerror(errno));
}

static enum err check_format(const struct layer *layer, char *problem)
{
	enum file_format format = file_format_of(head_of(layer));

	if (format != FILE_UNKNOWN && format != FILE_UNSUPPORTED)
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE, "%s%s %s",
			   layer->is_unpacked ? "the content of " : "", layer->input->name,
			   file_format_complaint(head_of(layer)));
}

/* --- copying ---------------------------------------------------------------------------------- */

/* The format is checked as soon as it is known, so that the wrong file does not fill the disk. */
static enum err append(void *context, struct bytes piece, char *problem)
{
	struct layer *layer = context;
	size_t room = sizeof(layer->head) - layer->head_bytes;
	size_t size = piece.size < room ? piece.size : room;
	enum err e;

	memcpy(layer->head + layer->head_bytes, piece.data, size);
	layer->head_bytes += size;
	e = room && size == room ? check_format(layer, problem) : ERR_OK;
	if (!e && !stream_write(layer->input->scratch.fd, piece))
		e = scratch_failed(&layer->input->scratch, errno, problem);
	return e;
}

static enum err copy_stream(struct layer *layer, int fd, char *problem)
{
	uint8_t piece[PIECE_BYTES];
	enum err e = ERR_OK;
	ssize_t size;

	while (!e && (size = stream_read(fd, piece, sizeof(piece))))
		e = size < 0 ? unreadable(layer->input, "read", problem)
			     : append(layer, bytes_of(piece, (size_t)size), problem);
	return e;
}

static bool is_compressed(enum file_format format)
{
	return format == FILE_GZIP || format == FILE_ZIP || format == FILE_ZSTD;
}

/* Writes a new scratch file: the decompressed content of fd, or a copy for any other format. */
static enum err write_layer(struct layer *layer, int fd, enum file_format format, char *problem)
{
	struct input_file *input = layer->input;
	const struct unpack_order order = {format, fd, input->name, append, layer};
	char directory[PATH_MAX];
	enum err e = scratch_open(&input->scratch, user_path_directory(input->target, directory),
				  problem);

	*layer = (struct layer){.input = input, .is_unpacked = is_compressed(format)};
	if (!e)
		e = layer->is_unpacked ? unpack_run(&order, problem)
				       : copy_stream(layer, fd, problem);
	return e ? e : check_format(layer, problem);
}

static enum err unpack_layers(struct layer *layer, int original_fd, char *problem)
{
	struct input_file *input = layer->input;
	enum err e = ERR_OK;

	for (int count = 0; !e && is_compressed(file_format_of(head_of(layer))); count++) {
		int fd;

		if (count == LAYERS_MAX)
			return problem_say(problem, ERR_STORAGE,
					   "%s is compressed more than %d times: decompress it"
					   " first",
					   input->name, LAYERS_MAX);
		fd = input->scratch.path ? scratch_detach(&input->scratch) : original_fd;
		e = write_layer(layer, fd, file_format_of(head_of(layer)), problem);
		if (fd != original_fd)
			close(fd);
	}
	return e;
}

/* --- opening ---------------------------------------------------------------------------------- */

static enum err read_head(struct layer *layer, int fd, char *problem)
{
	ssize_t size = pread(fd, layer->head, sizeof(layer->head), 0);

	if (size < 0)
		return unreadable(layer->input, "read", problem);
	layer->head_bytes = (size_t)size;
	return file_format_of(head_of(layer)) == FILE_UNKNOWN ? ERR_OK
							      : check_format(layer, problem);
}

static enum err prepare(struct input_file *input, int fd, bool is_stream, char *problem)
{
	struct layer layer = {.input = input};
	enum err e;

	if (isatty(fd))
		return problem_say(problem, ERR_STORAGE,
				   "%s is a terminal. Specify a file, or connect a pipe to it",
				   input->name);
	e = is_stream ? write_layer(&layer, fd, FILE_UNKNOWN, problem)
		      : read_head(&layer, fd, problem);
	if (!e)
		e = unpack_layers(&layer, fd, problem);
	if (e || !input->scratch.path)
		return e;
	input->path = input->scratch.path;
	input->lacks_wal = file_format_of(head_of(&layer)) == FILE_SQLITE &&
			   file_format_uses_wal(head_of(&layer));
	return ERR_OK;
}

/* Readers get the target of a link, because a database's log is beside the target. */
enum err input_file_open(struct input_file *input, const char *argument,
			 char problem[STORE_PROBLEM_BYTES])
{
	enum user_path_kind kind;
	enum err e;
	int fd;

	*input = (struct input_file){.name = argument, .path = input->target};
	if (!strcmp(argument, "-")) {
		input->name = "standard input";
		return prepare(input, STDIN_FILENO, true, problem);
	}
	kind = user_path_resolve(argument, input->target);
	if (kind == USER_PATH_ERROR || kind == USER_PATH_MISSING)
		return unreadable(input, "open", problem);
	if (kind != USER_PATH_FILE && kind != USER_PATH_STREAM)
		return problem_say(problem, ERR_STORAGE,
				   "%s is %s. Specify a snapshot or a database file", argument,
				   user_path_kind_text(kind));
	fd = open(input->target, O_RDONLY | O_NOCTTY | O_CLOEXEC);
	if (fd < 0)
		return unreadable(input, "open", problem);
	e = prepare(input, fd, kind == USER_PATH_STREAM, problem);
	close(fd);
	return e;
}

void input_file_close(struct input_file *input)
{
	scratch_close(&input->scratch);
}

void input_file_reword(const struct input_file *input, char message[STORE_PROBLEM_BYTES])
{
	const char *path = input->scratch.path;
	char rest[STORE_PROBLEM_BYTES];
	size_t done = 0;
	char *found;

	while (path && done < strlen(message) && (found = strstr(message + done, path))) {
		done = (size_t)(found - message);
		snprintf(rest, sizeof(rest), "%s", found + strlen(path));
		if (snprintf(found, STORE_PROBLEM_BYTES - done, "%s%s", input->name, rest) < 0)
			return;
		done += strlen(input->name);
	}
}
