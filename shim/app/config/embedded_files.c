/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/embedded_files.h"

#include <string.h>

const struct embedded_file embedded_files[] = {
#include "shim/app/config/embedded_files.inc"
	{0},
};

const char *embedded_file_text(const char *name)
{
	for (const struct embedded_file *file = embedded_files; file->name; file++)
		if (!strcmp(file->name, name))
			return file->text;
	return "";
}
