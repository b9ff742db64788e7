/* SPDX-License-Identifier: Apache-2.0 */
/* preflight_paths.c - predicts whether the server could create its directories and files. */
#include "shim/app/serve/preflight_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* systemd creates these for kedge.service when it starts, and closes them to other users. */
static const char *const service_directories[] = {"/var/lib/kedge", "/var/log/kedge", "/run/kedge"};

/* --- names ------------------------------------------------------------------------------------ */

static void cut_to_parent(char path[PATH_MAX])
{
	char *slash = strrchr(path, '/');

	if (slash)
		slash[slash == path] = 0;
}

void preflight_resolve_path(const char *path, char ret_path[PATH_MAX])
{
	char real[PATH_MAX];

	if (path[0] == '/' || !getcwd(ret_path, PATH_MAX))
		snprintf(ret_path, PATH_MAX, "/");
	while (*(path += strspn(path, "/"))) {
		size_t length = strcspn(path, "/"), used = strlen(ret_path);

		if (length != 1 || path[0] != '.')
			snprintf(ret_path + used, PATH_MAX - used, "%s%.*s", used > 1 ? "/" : "",
				 (int)length, path);
		if (realpath(ret_path, real))
			snprintf(ret_path, PATH_MAX, "%s", real);
		path += length;
	}
}

/* Both paths are resolved; a directory is within itself. */
static bool is_within(const char *path, const char *directory)
{
	size_t length = strlen(directory);

	return !strncmp(path, directory, length) && (!path[length] || path[length] == '/');
}

static bool is_within_option(const char *directory, const char *option_value)
{
	char path[PATH_MAX];

	preflight_resolve_path(option_value, path);
	return option_value[0] && is_within(path, directory);
}

/* --- predictions: 0, or the errno that the server would get ----------------------------------- */

static int try_access(const char *path, int mode)
{
	return faccessat(AT_FDCWD, path, mode, AT_EACCESS) ? errno : 0;
}

static int try_directory(const char *path, int mode)
{
	struct stat status;

	if (stat(path, &status))
		return errno;
	return S_ISDIR(status.st_mode) ? try_access(path, mode) : ENOTDIR;
}

/* The server creates missing parent directories, but not the target of a dangling link. */
static int try_making_directory(const char *resolved, int mode)
{
	char path[PATH_MAX];
	struct stat status;
	int error = try_directory(resolved, mode);

	snprintf(path, sizeof(path), "%s", resolved);
	while (error == ENOENT && lstat(path, &status) && path[1]) {
		cut_to_parent(path);
		error = try_directory(path, W_OK | X_OK);
	}
	return error;
}

/* --- reports ---------------------------------------------------------------------------------- */

/* Before the first start, or as another user, the service's directories cannot be examined. */
static bool is_left_to_service(const char *path, int error)
{
	for (size_t i = 0; i < sizeof(service_directories) / sizeof(*service_directories); i++) {
		const char *directory = service_directories[i];

		if (is_within(path, directory))
			return (error == ENOENT && access(directory, F_OK)) ||
			       (error == EACCES && try_access(directory, W_OK));
	}
	return false;
}

static void report(const struct preflight *preflight, enum config_option option, const char *path,
		   int error)
{
	char text[1024];

	if (error && is_left_to_service(path, error)) {
		snprintf(text, sizeof(text),
			 "%.400s was not checked (%s), because systemd prepares its directory for"
			 " kedge.service; check as root after the first start",
			 path, strerror(error));
		config_report(preflight->config, option, FINDING_WARNING, text,
			      preflight->findings);
	} else if (error) {
		preflight_refuse(
			preflight, option, "cannot create or write %.400s: %s; %s", path,
			strerror(error),
			error == ENOENT
				? "create its directory first"
				: "check its type, owner and permissions, or choose another path");
	}
}

bool preflight_directory(const struct preflight *preflight, enum config_option option,
			 const char *path, bool must_be_writable)
{
	char resolved[PATH_MAX];
	int error;

	preflight_resolve_path(path, resolved);
	error = try_making_directory(resolved, must_be_writable ? W_OK | X_OK : X_OK);
	report(preflight, option, resolved, error);
	return !error;
}

/* The audit log is opened before the server creates any directory. */
void preflight_log_file(const struct preflight *preflight, enum config_option option,
			const char *path)
{
	char resolved[PATH_MAX], parent[PATH_MAX];
	struct stat status;
	int error = stat(path, &status) ? errno : 0;

	preflight_resolve_path(path, resolved);
	snprintf(parent, sizeof(parent), "%s", resolved);
	cut_to_parent(parent);
	if (path[strlen(path) - 1] == '/' || (!error && S_ISDIR(status.st_mode)) ||
	    (error && is_within_option(resolved, preflight->config->data_dir)))
		error = EISDIR;
	else if (error == ENOENT)
		error = try_directory(parent, W_OK | X_OK);
	else if (!error)
		error = S_ISSOCK(status.st_mode) ? ENXIO : try_access(path, W_OK);
	report(preflight, option, resolved, error);
}

/* Sockets are bound after the server has created data-dir and cert-dir with their parents. */
void preflight_socket_file(const struct preflight *preflight, enum config_option option,
			   const char *path)
{
	const struct config *config = preflight->config;
	char resolved[PATH_MAX], parent[PATH_MAX];
	struct stat status;
	bool exists = !lstat(path, &status);
	int error;

	preflight_resolve_path(path, resolved);
	if (exists ? !S_ISSOCK(status.st_mode) : is_within_option(resolved, config->data_dir)) {
		preflight_refuse(preflight, option,
				 "cannot listen on %.400s: it is a file or a directory, not a"
				 " socket; move it away or choose another path",
				 path);
		return;
	}
	snprintf(parent, sizeof(parent), "%s", resolved);
	cut_to_parent(parent);
	/* An existing socket may come from systemd, and then needs no writable directory. */
	error = try_directory(parent, exists ? X_OK : W_OK | X_OK);
	if (error != ENOENT || (!is_within_option(parent, config->data_dir) &&
				!is_within_option(parent, config->cert_dir)))
		report(preflight, option, resolved, error);
}
