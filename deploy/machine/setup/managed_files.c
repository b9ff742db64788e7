/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/managed_files.h"

#include "deploy/machine/setup/programs.h"
#include "shim/base/crc32c.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Later releases recognize their files by this line, so it must not change. */
#define FIRST_LINE "# Written by `kedge setup`, which refuses to overwrite edits. Checksum: %08x\n"
#define FIRST_LINE_BYTES (sizeof(FIRST_LINE) - sizeof("%08x") + 8)

bool setup_make_directory(const char *path, mode_t mode)
{
	char part[PATH_MAX], parent[PATH_MAX];

	for (size_t end = 1; end <= strlen(path); end++) {
		if (path[end] && path[end] != '/')
			continue;
		snprintf(part, sizeof(part), "%.*s", (int)end, path);
		if (!user_path_exists(part) && (mkdir(part, path[end] ? 0755 : mode) ||
						!directory_sync(user_path_directory(part, parent))))
			return setup_fail("cannot create %s: %s", part, strerror(errno));
	}
	return true;
}

bool setup_write_file(const char *path, struct bytes contents, mode_t mode)
{
	char storage[PATH_MAX];
	const char *directory = user_path_directory(path, storage);

	if (!setup_make_directory(directory, mode & S_IROTH ? 0755 : 0700))
		return false;
	return (small_file_replace(path, contents, mode) && directory_sync(directory)) ||
	       setup_fail("cannot write %s: %s", path, strerror(errno));
}

struct managed_file *managed_files_add(struct managed_files *files, const char *path,
				       const char *unit)
{
	struct managed_file *file = &files->list[files->count++];

	assert(files->count <= MANAGED_FILES_MAX);
	*file = (struct managed_file){.unit = unit, .text = BUFFER_INIT(MANAGED_FILE_BYTES_MAX)};
	snprintf(file->path, sizeof(file->path), "%s", path);
	return file;
}

/* The text is not on the stack.  With -fstack-clash-protection, clang loses the floating-point
 * arguments of a variadic function that has a frame of that size. */
void managed_file_print(struct managed_file *file, const char *format, ...)
{
	va_list arguments;
	char *text;

	va_start(arguments, format);
	if (vasprintf(&text, format, arguments) < 0)
		text = NULL;
	va_end(arguments);
	file->is_incomplete |= !text || !buffer_append(&file->text, bytes_of_string(text));
	free(text);
}

struct bytes managed_files_text(const struct managed_files *files, const char *path)
{
	for (size_t i = 0; i < files->count; i++)
		if (!strcmp(files->list[i].path, path))
			return buffer_bytes(&files->list[i].text);
	return BYTES_LITERAL("");
}

static bool check_file(struct managed_file *file)
{
	char old[FIRST_LINE_BYTES + MANAGED_FILE_BYTES_MAX + 1], first_line[FIRST_LINE_BYTES + 1];
	ssize_t size = -1;

	if (file->is_incomplete)
		return setup_fail("cannot prepare %s: out of memory", file->path);
	if (user_path_is_free_or(file->path, S_IFREG))
		size = small_file_read(file->path, old, sizeof(old));
	if (size > (ssize_t)FIRST_LINE_BYTES) {
		struct bytes text =
			bytes_of(old + FIRST_LINE_BYTES, (size_t)size - FIRST_LINE_BYTES);

		snprintf(first_line, sizeof(first_line), FIRST_LINE, crc32c(0, text));
		if (!memcmp(old, first_line, FIRST_LINE_BYTES)) {
			file->differs = !bytes_equal(text, buffer_bytes(&file->text));
			return true;
		}
	}
	file->differs = file->text.size > 0;
	/* An edited file of ours could keep a setting that this run is meant to remove. */
	if (!user_path_exists(file->path) ||
	    (!file->differs && (size <= 0 || !strstr(old, "kedge setup"))))
		return true;
	return setup_fail("%s was written or edited by somebody else, and kedge does not overwrite "
			  "it. Move the file to another directory, and repeat the command",
			  file->path);
}

bool managed_files_check(struct managed_files *files)
{
	bool ok = true;

	for (size_t i = 0; i < files->count; i++)
		ok &= check_file(&files->list[i]);
	return ok;
}

static bool write_file(const struct managed_file *file)
{
	char whole[FIRST_LINE_BYTES + MANAGED_FILE_BYTES_MAX], directory[PATH_MAX];
	const struct bytes text = buffer_bytes(&file->text);

	if (!text.size)
		return (!unlink(file->path) &&
			directory_sync(user_path_directory(file->path, directory))) ||
		       setup_fail("cannot remove %s: %s", file->path, strerror(errno));
	snprintf(whole, sizeof(whole), FIRST_LINE, crc32c(0, text));
	memcpy(whole + FIRST_LINE_BYTES, text.data, text.size);
	return setup_write_file(file->path, bytes_of(whole, FIRST_LINE_BYTES + text.size), 0644);
}

bool managed_files_write(struct setup *setup, const struct managed_files *files)
{
	for (size_t i = 0; i < files->count; i++) {
		const struct managed_file *file = &files->list[i];

		if (!file->differs)
			continue;
		setup_say(setup, SETUP_CHANGES, "%s %s.", file->text.size ? "Write" : "Remove",
			  file->path);
		if ((file->unit && !unit_note_change(setup, file->unit)) ||
		    (!setup->is_dry_run && !write_file(file)))
			return false;
	}
	return true;
}

void managed_files_fini(struct managed_files *files)
{
	for (size_t i = 0; i < files->count; i++)
		buffer_fini(&files->list[i].text);
}
