/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/box.h"

#include "shim/base/replace_file.h"
#include "sync/enrol/file.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define RUN_FILE "run"
#define OUT_FILE "kept-out"
#define FILE_BYTES_MAX (64 * KIB)

/* --- who has the place ------------------------------------------------------------------------ */

static bool is_left(const struct box_record *record, uint64_t run)
{
	for (size_t i = 0; run && i < record->left_count; i++)
		if (record->left[i] == run)
			return true;
	return false;
}

static void leave(struct box_record *record, uint64_t run)
{
	if (record->left_count == BOX_LEFT_MAX)
		memmove(record->left, record->left + 1,
			--record->left_count * sizeof(*record->left));
	record->left[record->left_count++] = run;
}

bool box_may_have(const struct box_record *record, uint64_t run, uint64_t before)
{
	return run == record->run || (!is_left(record, run) && !is_left(record, before));
}

bool box_take(struct box_record *record, uint64_t run, uint64_t before)
{
	if (run == record->run)
		return false;
	if (record->run && record->run != before)
		leave(record, record->run);
	record->run = run;
	return true;
}

bool box_shut_out(struct box_record *record, uint64_t run)
{
	if (!run || is_left(record, run))
		return false;
	leave(record, run);
	return true;
}

/* --- the hub's file --------------------------------------------------------------------------- */

static bool take_number(struct bytes text, uint64_t *ret_number)
{
	uint8_t bytes[sizeof(*ret_number)];

	if (!take_hex(text, bytes, sizeof(bytes)))
		return false;
	*ret_number = 0;
	for (size_t i = 0; i < sizeof(bytes); i++)
		*ret_number = *ret_number << 8 | bytes[i];
	return true;
}

/* What is not known was written by a newer release, and is left aside. */
static bool take_line(struct box_record *record, struct bytes name, struct bytes value)
{
	uint64_t run;

	if (bytes_equal(name, BYTES_LITERAL("key")))
		return take_text(value, record->key, sizeof(record->key));
	if (bytes_equal(name, BYTES_LITERAL("address")))
		return take_text(value, record->address, sizeof(record->address));
	if (bytes_equal(name, BYTES_LITERAL("serial")))
		return take_text(value, record->serial, sizeof(record->serial));
	if (bytes_equal(name, BYTES_LITERAL("since")))
		return take_time(value, &record->since_s);
	if (bytes_equal(name, BYTES_LITERAL("run")))
		return take_number(value, &record->run);
	if (!bytes_equal(name, BYTES_LITERAL("left")))
		return true;
	if (!take_number(value, &run))
		return false;
	leave(record, run);
	return true;
}

static bool parse(struct bytes text, struct box_record *record)
{
	struct bytes line, name, value;

	while (line_next(&text, &line))
		if (!line_split(line, &name, &value) || !take_line(record, name, value))
			return false;
	return true;
}

static void name_file(const char *site, char ret_name[ENROL_NAME_BYTES_MAX + 8])
{
	snprintf(ret_name, ENROL_NAME_BYTES_MAX + 8, "box.%.63s", site);
}

static enum err read_file(const char *data_dir, const char *name, struct buffer *text,
			  char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	bool found;

	return file_read(folder_of(data_dir, folder), name, text, &found, problem);
}

/* Not synced: at a hub, hundreds of sites may come at once, and what a power cut takes away is
 * missed by nobody but who would have been kept out. */
static enum err write_file(const char *data_dir, const char *name, struct bytes text,
			   char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES], path[PATH_BYTES];
	const struct file_replacement file = {
		.path = path, .suffix = ".new", .mode = 0600, .skips_sync = true};
	enum err e = folder_make(data_dir, false, folder, problem);

	if (e)
		return e;
	path_join(folder, name, path);
	if (replace_file(&file, text))
		return ERR_OK;
	return problem_say(problem, ERR_STORAGE, "cannot write %.300s: %s", path, strerror(errno));
}

enum err box_load(const char *data_dir, const char *site, const char *key,
		  struct box_record *ret_record, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(FILE_BYTES_MAX);
	char name[ENROL_NAME_BYTES_MAX + 8];
	struct box_record record = {.run = 0};
	enum err e;

	name_file(site, name);
	e = read_file(data_dir, name, &text, problem);
	/* One that cannot be understood says nothing against anybody. */
	if (e || !parse(buffer_bytes(&text), &record) ||
	    strncmp(record.key, key, BOX_KEY_BYTES) != 0)
		record = (struct box_record){.run = 0};
	snprintf(record.key, sizeof(record.key), "%.*s", BOX_KEY_BYTES, key);
	buffer_fini(&text);
	*ret_record = record;
	return e;
}

enum err box_save(const char *data_dir, const char *site, const struct box_record *record,
		  char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(FILE_BYTES_MAX);
	char name[ENROL_NAME_BYTES_MAX + 8];
	bool fits = buffer_append_format(
			    &text, "key: %s\naddress: %s\nserial: %s\nrun: %016" PRIx64 "\n",
			    record->key, record->address, record->serial, record->run) &&
		    (!record->since_s || put_time(&text, "since", record->since_s));
	enum err e;

	for (size_t i = 0; fits && i < record->left_count; i++)
		fits = buffer_append_format(&text, "left: %016" PRIx64 "\n", record->left[i]);
	name_file(site, name);
	e = fits ? write_file(data_dir, name, buffer_bytes(&text), problem)
		 : problem_no_memory(problem);
	buffer_fini(&text);
	return e;
}

void box_note_serial(const char *data_dir, const char *site, const char *serial)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct box_record record;

	if (box_load(data_dir, site, serial, &record, problem) || !strcmp(record.serial, serial))
		return;
	snprintf(record.serial, sizeof(record.serial), "%s", serial);
	box_save(data_dir, site, &record, problem); /* else it is noted when it comes again */
}

/* --- the site's ------------------------------------------------------------------------------- */

enum err box_load_run(const char *data_dir, uint64_t *ret_run, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(FILE_BYTES_MAX);
	struct box_record record = {.run = 0};
	enum err e = read_file(data_dir, RUN_FILE, &text, problem);

	*ret_run = !e && parse(buffer_bytes(&text), &record) ? record.run : 0;
	buffer_fini(&text);
	return e;
}

enum err box_save_run(const char *data_dir, uint64_t run, char problem[ENROL_PROBLEM_BYTES])
{
	char text[32];

	snprintf(text, sizeof(text), "run: %016" PRIx64 "\n", run);
	return write_file(data_dir, RUN_FILE, bytes_of_string(text), problem);
}

enum err box_keep_out(const char *data_dir, const char *why, char problem[ENROL_PROBLEM_BYTES])
{
	return write_file(data_dir, OUT_FILE, bytes_of_string(why), problem);
}

bool box_is_out(const char *data_dir, int64_t now_s, char why[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(FILE_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES], folder[PATH_BYTES];
	struct file_look look;
	bool is_out;

	file_look(folder_of(data_dir, folder), OUT_FILE, &look);
	is_out = look.inode && now_s >= look.modified.tv_sec &&
		 now_s - look.modified.tv_sec < BOX_PAUSE_S &&
		 !read_file(data_dir, OUT_FILE, &text, problem) &&
		 take_text(buffer_bytes(&text), why, ENROL_PROBLEM_BYTES);
	buffer_fini(&text);
	return is_out;
}

void box_let_in(const char *data_dir)
{
	char problem[ENROL_PROBLEM_BYTES], folder[PATH_BYTES];

	if (file_exists(folder_of(data_dir, folder), OUT_FILE))
		file_remove(folder, OUT_FILE, problem);
}
