/* SPDX-License-Identifier: Apache-2.0 */
/* embedded_files.h - the units and default files of the packages, as constants in the program.
 *
 * deploy/build.mk selects the files.  Threads: any. */
#ifndef SHIM_APP_CONFIG_EMBEDDED_FILES_H
#define SHIM_APP_CONFIG_EMBEDDED_FILES_H

struct embedded_file {
	const char *name; /* without a directory; NULL ends the table */
	const char *text;
};

extern const struct embedded_file embedded_files[];

/* Returns "" if there is no such file. */
const char *embedded_file_text(const char *name);

#endif
