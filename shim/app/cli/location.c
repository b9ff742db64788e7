/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/location.h"

#include "shim/app/config/config.h"
#include "shim/app/runtime/control.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/user_path.h"
#include "shim/store/db/wal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* systemd keeps this link while the unit runs. */
#define SERVICE_INVOCATION "/run/systemd/units/invocation:kedge.service"

static const char *variable(const char *name)
{
	const char *value = getenv(name);

	return value && value[0] ? value : NULL;
}

static bool exists(const char *path)
{
	return !access(path, F_OK);
}

/* `base` is put before a relative path. */
static int set_path(char path[PATH_MAX], const char *base, const char *given)
{
	if (snprintf(path, PATH_MAX, "%s%s", given[0] == '/' ? "" : base, given) < PATH_MAX)
		return EXIT_OK;
	plain_line(stderr, "kedge: cannot use the path %.80s...: %s. Specify a shorter one.", given,
		   strerror(ENAMETOOLONG));
	return EXIT_FAILED;
}

static int set_directory(struct location *location, const char *base, const char *data_dir)
{
	int status = set_path(location->data_dir, base, data_dir);

	snprintf(location->control_socket, sizeof(location->control_socket),
		 "%s/" CONTROL_SOCKET_NAME, location->data_dir);
	return status;
}

/* An error in another option, or a file that only the server may read, must not stop a backup. */
static int read_config(const char *path, const char *base, struct location *location)
{
	struct findings findings = {0};
	struct config config;
	char line[8192];
	int status = EXIT_USAGE;

	if (!config_init(&config)) {
		plain_line(stderr, "kedge: cannot read %s: out of memory", path);
		return EXIT_FAILED;
	}
	if (config_load_file(&config, path, &findings) &&
	    (config.data_dir[0] || !findings.wrong_count) && config_name_data_dir(&config)) {
		status = set_directory(location, base, config.data_dir);
		if (!status && config.control_socket[0])
			status = set_path(location->control_socket, base, config.control_socket);
	}
	for (size_t i = 0; status == EXIT_USAGE && i < findings.count; i++) {
		finding_line(&findings.list[i], line, sizeof(line));
		plain_line(stderr, "kedge: %s", line);
	}
	if (status == EXIT_USAGE)
		plain_line(stderr,
			   "kedge: cannot find the data directory in %s. Fix the file, or specify"
			   " --data-dir.",
			   path);
	config_fini(&config);
	findings_fini(&findings);
	return status;
}

/* A configuration that exists but cannot be read is an error, not a reason to start a new store. */
static bool has_service_config(void)
{
	return exists(SERVICE_CONFIG_FILE) || errno == EACCES;
}

static int find_service(struct location *location)
{
	location->is_service = true;
	if (has_service_config())
		return read_config(SERVICE_CONFIG_FILE, "/", location); /* systemd starts in / */
	return set_directory(location, "", SERVICE_DATA_DIR);
}

bool location_is_of_service(const char *data_dir)
{
	char given[PATH_MAX], configured[PATH_MAX];
	struct location service = {0};

	return !access(SERVICE_CONFIG_FILE, R_OK) && !find_service(&service) &&
	       realpath(data_dir, given) && realpath(service.data_dir, configured) &&
	       !strcmp(given, configured);
}

static int find_default(bool asks_server, struct location *location)
{
	bool has_local = exists(DEFAULT_DATA_DIR);
	struct location service = {0};
	int status;

	set_directory(location, "", DEFAULT_DATA_DIR);
	if (exists(location->control_socket) ||
	    (!has_service_config() && !exists(SERVICE_DATA_DIR)))
		return EXIT_OK;
	if (has_local && has_service_config() && access(SERVICE_CONFIG_FILE, R_OK))
		return EXIT_OK;
	status = find_service(&service);
	if (status || (has_local && !exists(service.control_socket)))
		return status;
	if (has_local && !asks_server) {
		plain_line(stderr,
			   "kedge: cannot choose a data directory: ./" DEFAULT_DATA_DIR
			   " exists, and"
			   " the service is running in %s. Specify one with --data-dir.",
			   service.data_dir);
		return EXIT_USAGE;
	}
	*location = service;
	return EXIT_OK;
}

/* A backup of a directory that the service has abandoned would look like a success. */
static void warn_if_not_served(const struct location_flags *flags, const struct location *location)
{
	const bool looks_usual = !flags->config_file &&
				 (!flags->data_dir || !strcmp(flags->data_dir, SERVICE_DATA_DIR));
	char database[PATH_MAX + 16];
	struct location service = {0};

	if (access(SERVICE_CONFIG_FILE, R_OK))
		return;
	snprintf(database, sizeof(database), "%s/" STORE_DB_NAME, location->data_dir);
	if (location->is_service ||
	    (flags->config_file && !strcmp(flags->config_file, SERVICE_CONFIG_FILE))) {
		if (user_path_exists(SERVICE_INVOCATION) && !wal_is_in_use(database))
			plain_line(
				stderr,
				"kedge: warning: kedge.service is running, but has not opened %s. "
				"If it uses another directory, specify that with --data-dir. "
				"Otherwise, run `kedge status` before you stop it.",
				location->data_dir);
	} else if (looks_usual && !find_service(&service) &&
		   strcmp(service.data_dir, location->data_dir) != 0 &&
		   !location_is_of_service(location->data_dir)) {
		plain_line(
			stderr,
			"kedge: warning: this command uses %s, but the installed service uses %s.",
			location->data_dir, service.data_dir);
	}
}

/* A command would otherwise take the files that it cannot see for missing ones. */
static int check_data_dir(const struct location_flags *flags, const struct location *location)
{
	char inside[PATH_MAX + 2];

	snprintf(inside, sizeof(inside), "%s/.", location->data_dir); /* A file gives ENOTDIR. */
	if (!access(inside, R_OK | X_OK) || errno != EACCES) {
		warn_if_not_served(flags, location);
		return EXIT_OK;
	}
	plain_line(stderr, "kedge: cannot use %s: %s. Run the command with sudo.",
		   location->data_dir, strerror(EACCES));
	return EXIT_FAILED;
}

int location_find_target(const struct invocation *call, struct location *location)
{
	const struct location_flags flags = {.data_dir = invocation_text(call, "--data-dir"),
					     .uses_data_dir = true};

	return location_find(&flags, location);
}

int location_find(const struct location_flags *flags, struct location *location)
{
	const char *socket = flags->control_socket;
	int status = EXIT_OK;

	if (flags->data_dir && flags->config_file) {
		plain_line(stderr, "kedge: --data-dir and --config-file both name a data directory."
				   " Specify only one of them.");
		return EXIT_USAGE;
	}
	if (flags->asks_server && !socket && !flags->data_dir && !flags->config_file)
		socket = variable("KEDGE_CONTROL_SOCKET");
	if (socket && !flags->uses_data_dir)
		return set_path(location->control_socket, "", socket);
	if (flags->data_dir)
		status = set_directory(location, "", flags->data_dir);
	else if (flags->config_file)
		status = read_config(flags->config_file, "", location);
	else if (variable("ETCD_DATA_DIR"))
		status = set_directory(location, "", variable("ETCD_DATA_DIR"));
	else
		status = find_default(flags->asks_server, location);
	if (!status && flags->uses_data_dir && !flags->needs_no_access)
		status = check_data_dir(flags, location);
	return status || !socket ? status : set_path(location->control_socket, "", socket);
}
