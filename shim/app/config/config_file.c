/* SPDX-License-Identifier: Apache-2.0 */
/* config_file.c - the configuration file as bytes: YAML, or variables as systemd reads them. */
#include "shim/app/config/config_internal.h"

#include "shim/app/config/embedded_files.h"
#include "shim/base/buffer.h"
#include "shim/base/input.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/base/yaml_text.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PATTERN_BYTES (2 * PATH_MAX + 16)

static bool cannot_read(const char *path, int error, struct findings *findings)
{
	findings_add(findings, &(struct finding){
				       .level = FINDING_WRONG,
				       .where = path,
				       .subject = "cannot read the configuration file",
				       .text = strerror(error),
				       .mend = "check the file's path, owner and permissions",
			       });
	return false;
}

static bool read_file(struct config *config, const char *path, struct findings *findings)
{
	/* One byte more than is allowed tells the readers that it is too long. */
	struct buffer text = BUFFER_INIT(YAML_TEXT_BYTES_MAX + 1);
	int error = small_file_take(input_open(path, INPUT_WAIT_MS), &text);
	bool ok = false;

	if (error == EFBIG)
		error = 0;
	if (error)
		cannot_read(path, error, findings);
	else if (!config->reading && config_is_variables(buffer_bytes(&text)))
		ok = config_read_variables(config, buffer_bytes(&text), findings);
	else
		ok = config_read_yaml(config, buffer_bytes(&text), findings);
	buffer_fini(&text);
	return ok;
}

static int is_fatal(const char *directory, int error)
{
	(void)directory;
	return error != ENOENT && error != ENOTDIR && error != ENAMETOOLONG;
}

struct planned_file {
	const char *path; /* NULL: there is none, or it has been read */
	struct bytes text;
};

static bool read_planned(struct config *config, struct planned_file *planned,
			 struct findings *findings)
{
	bool ok;

	config->reading = planned->path;
	ok = !planned->path || !planned->text.size ||
	     config_read_yaml(config, planned->text, findings);
	config->reading = planned->path = NULL;
	return ok;
}

static void make_pattern(struct bytes path, const char *suffix, char pattern[PATTERN_BYTES])
{
	size_t size = 0;

	for (size_t i = 0; i < path.size && i < PATH_MAX; i++) {
		if (strchr("*?[\\", path.data[i]))
			pattern[size++] = '\\';
		pattern[size++] = (char)path.data[i];
	}
	snprintf(pattern + size, PATTERN_BYTES - size, "%s", suffix);
}

/* Backups and disabled files, such as a.yaml~ and a.yaml.dpkg-old, match none of the patterns. */
static bool looks_like_settings(const char *name)
{
	static const char *const patterns[] = {
		"*[.,_-]yaml", "*.yml",	 "*.y*ml[ .\r]", "*.y*ml.txt", "*.yam",
		"*.yalm",      "*.ymal", "*.conf",	 "*.cfg",      "*.json",
	};

	for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++)
		if (!fnmatch(patterns[i], name, FNM_CASEFOLD))
			return true;
	return !fnmatch("[0-9]*-*", name, 0) && !strpbrk(name, ".~");
}

static bool is_drop_in(const struct config *config, const struct stat *file)
{
	struct stat other;

	for (size_t i = 0; i < config->drop_ins.gl_pathc; i++)
		if (!stat(config->drop_ins.gl_pathv[i], &other) && other.st_dev == file->st_dev &&
		    other.st_ino == file->st_ino)
			return true;
	return false;
}

/* These files are not read, because an upgrade would then activate forgotten settings. */
static void warn_of_unread(const struct config *config, const char *pattern,
			   struct findings *findings)
{
	char remedy[PATH_MAX + 80];
	glob_t found = {0};
	struct stat file;

	snprintf(remedy, sizeof(remedy),
		 "rename it to %s.d/NAME.yaml, or append .disabled to its name", config->file);
	glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const char *path = found.gl_pathv[i];

		if (looks_like_settings(strrchr(path, '/') + 1) && !stat(path, &file) &&
		    S_ISREG(file.st_mode) && !is_drop_in(config, &file))
			findings_report(findings,
					&(struct finding){.level = FINDING_WARNING,
							  .where = path,
							  .mend = remedy},
					"this file is ignored, because its path is not that of a "
					"drop-in file");
	}
	globfree(&found);
}

/* For kedge.yaml, this searches kedge.yaml.d, kedge.yml.d and kedge.d. */
static void warn_of_near_misses(const struct config *config, struct findings *findings)
{
	const bool is_yaml = !fnmatch("*.yaml", config->file, 0);
	static const char *const suffixes[] = {".d/*", ".yaml.d/*", ".yml.d/*"};
	struct bytes stem = bytes_of_string(config->file);
	char pattern[PATTERN_BYTES];

	stem.size -= is_yaml ? strlen(".yaml") : 0;
	for (size_t i = 0; i < sizeof(suffixes) / sizeof(*suffixes); i++) {
		make_pattern(stem, suffixes[i], pattern);
		warn_of_unread(config, pattern, findings);
	}
}

/* Reads FILE.d/NAME.yaml in the order of the names. */
static bool read_drop_ins(struct config *config, struct planned_file planned,
			  struct findings *findings)
{
	char pattern[PATTERN_BYTES];
	bool ok = true;
	int result;

	make_pattern(bytes_of_string(config->file), ".d/*.yaml", pattern);
	result = glob(pattern, 0, is_fatal, &config->drop_ins);
	if (result && result != GLOB_NOMATCH)
		return cannot_read(pattern, errno, findings);
	warn_of_near_misses(config, findings);
	for (size_t i = 0; ok && i < config->drop_ins.gl_pathc; i++) {
		const int order =
			planned.path ? strcmp(config->drop_ins.gl_pathv[i], planned.path) : -1;

		ok = order < 0 || read_planned(config, &planned, findings);
		config->reading = config->drop_ins.gl_pathv[i];
		ok = ok && (!order || read_file(config, config->reading, findings));
	}
	config->reading = NULL;
	return ok && read_planned(config, &planned, findings);
}

bool config_load_file(struct config *config, const char *path, struct findings *findings)
{
	return config_load_planned(config, path, NULL, (struct bytes){0}, findings);
}

bool config_load_planned(struct config *config, const char *path, const char *planned_path,
			 struct bytes text, struct findings *findings)
{
	struct planned_file planned = {planned_path, text};

	if (!path)
		return read_planned(config, &planned, findings);
	config->file = strdup(path);
	if (!config->file)
		return cannot_read(path, ENOMEM, findings);
	if (planned_path && !user_path_exists(path))
		return config_read_yaml(config, bytes_of_string(embedded_file_text("kedge.yaml")),
					findings) &&
		       read_drop_ins(config, planned, findings);
	return read_file(config, path, findings) && read_drop_ins(config, planned, findings);
}
