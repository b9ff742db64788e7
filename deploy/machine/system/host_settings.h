/* SPDX-License-Identifier: Apache-2.0 */
/* host_settings.h - finds settings in the files of a Kubernetes distribution on this machine.
 *
 * The files are YAML, JSON, systemd units and environment files.  They are searched as text for
 * `NAME: VALUE`, `NAME=VALUE` and `--NAME VALUE`, with optional quotes.  Comment lines are ignored.
 * The settings of k3s need more than a search: see k3s_settings.h.
 *
 * Ownership: the caller owns all buffers.  Threads: any.
 * Errors: a file that cannot be read, or is not a regular file, has no settings.
 * Limits: a longer file or value is cut off. */
#ifndef DEPLOY_MACHINE_SYSTEM_HOST_SETTINGS_H
#define DEPLOY_MACHINE_SYSTEM_HOST_SETTINGS_H

#include <stdbool.h>

#define HOST_FILE_BYTES (64 * 1024)
#define HOST_VALUE_BYTES 1024

/* Reads a file as a string, with its comment lines blanked. */
bool host_file_read(const char *path, char text[HOST_FILE_BYTES]);

/* Finds the first setting with this name.  Returns the text after its value, or NULL. */
const char *host_setting_next(const char *text, const char *name, char ret_value[HOST_VALUE_BYTES]);

/* Finds the last setting with this name in the files that match a glob pattern. */
bool host_setting_find(const char *pattern, const char *name, char ret_value[HOST_VALUE_BYTES]);

#endif
