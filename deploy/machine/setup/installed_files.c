/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/installed_files.h"

#include "shim/app/config/embedded_files.h"
#include "shim/base/crc32c.h"
#include "shim/base/small_file.h"

#include <fnmatch.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PROFILE_FILE "/etc/profile.d/kedge.sh"
/* Other releases read these two lines, so they must not change. */
#define RECORD_PROGRAM "# Program directory: "
#define RECORD_UNITS "# Unit directory: "

bool installed_files_read_record(struct installation *installation)
{
	char text[MANAGED_FILE_BYTES_MAX];
	const char *record = small_file_read(TMPFILES_FILE, text, sizeof(text)) > 0
				     ? strstr(text, RECORD_PROGRAM)
				     : NULL;

	return record &&
	       sscanf(record, RECORD_PROGRAM "%63s " RECORD_UNITS "%63s",
		      installation->recorded_directory, installation->unit_directory) == 2;
}

static void describe_unit(const struct installation *installation, const struct embedded_file *unit,
			  struct managed_files *files)
{
	char path[PATH_MAX], target[PATH_MAX];
	const char *text = unit->text;
	struct managed_file *file;

	snprintf(path, sizeof(path), "%s/%s", installation->unit_directory, unit->name);
	if (realpath(path, target) && !strcmp(target, "/dev/null")) /* It is masked. */
		return;
	file = managed_files_add(files, path, NULL);
	for (const char *at; (at = strstr(text, PACKAGED_PROGRAM));
	     text = at + strlen(PACKAGED_DIRECTORY))
		managed_file_print(file, "%.*s%s", (int)(at - text), text,
				   installation->program_directory);
	managed_file_print(file, "%s", text);
}

/* The record comes first, so that the units of an interrupted run do not look foreign.  Its
 * checksum causes a restart even if the operator has already replaced the program. */
void installed_files_describe(const struct installation *installation, struct managed_files *files)
{
	const char *directory = installation->program_directory;

	managed_file_print(managed_files_add(files, TMPFILES_FILE, NULL),
			   RECORD_PROGRAM "%s\n" RECORD_UNITS "%s\n# Program checksum: %08x\n%s",
			   directory, installation->unit_directory,
			   crc32c(0, buffer_bytes(&installation->program)),
			   embedded_file_text("kedge.tmpfiles"));
	managed_file_print(managed_files_add(files, SYSUSERS_FILE, NULL), "%s",
			   embedded_file_text("kedge.sysusers"));
	if (strncmp(directory, "/usr/", strlen("/usr/")) != 0)
		managed_file_print(managed_files_add(files, PROFILE_FILE, NULL),
				   "case :$PATH: in *:%s:*) ;; *) PATH=$PATH:%s ;; esac\n",
				   directory, directory);
	for (const struct embedded_file *file = embedded_files; file->name; file++)
		if (!fnmatch("*.@(service|socket|timer|path|target)", file->name, FNM_EXTMATCH))
			describe_unit(installation, file, files);
	installed_files_describe_unneeded(installation, files);
}

void installed_files_describe_unneeded(const struct installation *installation,
				       struct managed_files *files)
{
	char pattern[PATH_MAX];
	glob_t found = {0};

	snprintf(pattern, sizeof(pattern),
		 "{%s/" UNIT_PATTERN "," SYSUSERS_FILE "," PROFILE_FILE "}",
		 installation->unit_directory);
	(void)glob(pattern, GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc && files->count < MANAGED_FILES_MAX; i++)
		if (!managed_files_text(files, found.gl_pathv[i]).size)
			managed_files_add(files, found.gl_pathv[i], NULL);
	globfree(&found);
}

void installed_files_report_overrides(struct setup *setup)
{
	char path[PATH_MAX];
	struct stat found;

	if (!strcmp(setup->installation.unit_directory, LOCAL_UNITS))
		return;
	for (const struct embedded_file *file = embedded_files; file->name; file++) {
		snprintf(path, sizeof(path), LOCAL_UNITS "/%s", file->name);
		if (!stat(path, &found) && S_ISREG(found.st_mode))
			setup_say(setup, SETUP_CHOICES,
				  "Your %s overrides the unit of this release. Delete it unless "
				  "you need it.",
				  path);
	}
}
