/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/installation.h"

#include "deploy/machine/setup/installed_files.h"
#include "deploy/machine/setup/program_change.h"
#include "deploy/machine/setup/programs.h"
#include "deploy/machine/system/accounts.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/program_path.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/app/config/embedded_files.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "sync/twin/apiserver/child.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#define PROGRAM_BYTES_MAX ((size_t)1 << 30) /* enough for a build with sanitizers */
#define VERSION_TIMEOUT_S 30
#define VERSION_BYTES_MAX 8192
#define SYSTEMD_OLDEST 239 /* The units need its set of system calls, @system-service. */
#define LABEL_ATTRIBUTE "security.selinux"

/* The services that keep running, in the order of their restarts. */
static const char *const services[] = {"kedge", "kedge-witness", "kedge-fleet",
				       "kedge-twin@*.service", NULL};

/* --- the state of the machine ----------------------------------------------------------------- */

static const char *program_in(const char *directory, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/kedge", directory);
	return path;
}

static bool is_file(const char *path)
{
	struct stat file;

	return !stat(path, &file) && S_ISREG(file.st_mode);
}

bool installation_is_foreign(void)
{
	if (is_file("/usr/lib/systemd/system/kedge.service") ||
	    is_file("/lib/systemd/system/kedge.service"))
		return true;
	return !installed_files_read_record(&(struct installation){0}) &&
	       (is_file(LOCAL_UNITS "/kedge.service") ||
		is_file("/usr/local/lib/systemd/system/kedge.service"));
}

static bool choose_unit_directory(struct installation *installation)
{
	struct buffer output = BUFFER_INIT(VERSION_BYTES_MAX);
	long version = 0;

	if (!bounded_command(VERSION_TIMEOUT_S, (const char *[]){"systemctl", "--version", NULL},
			     &output) &&
	    buffer_append(&output, bytes_of("", 1))) {
		const char *line = strstr((const char *)buffer_bytes(&output).data, "systemd ");

		version = line ? strtol(line + strlen("systemd "), NULL, 10) : 0;
	}
	buffer_fini(&output);
	if (version < SYSTEMD_OLDEST)
		return setup_fail("this command needs systemd %d or newer. Instead, save the "
				  "output of `kedge setup show kedge.yaml` as " SERVICE_CONFIG_FILE
				  ". Then let your init system create /run/kedge and run `kedge "
				  "serve --config-file " SERVICE_CONFIG_FILE
				  "`. For a hub, a witness and k3s, see " SETUP_MANUAL
				  "reference/static-binary.md",
				  SYSTEMD_OLDEST);
	if (!installation->has_record)
		snprintf(installation->unit_directory, INSTALLATION_PATH_BYTES, "%s",
			 version > SYSTEMD_OLDEST ? ATTACHED_UNITS : LOCAL_UNITS);
	return true;
}

static bool read_own_program(struct buffer *program)
{
	int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC), error;
	char path[PATH_MAX];

	if (fd < 0 && child_find(program_invocation_name, path)) /* A chroot may have no /proc. */
		fd = open(path, O_RDONLY | O_CLOEXEC);
	error = small_file_take(fd, program);
	return !error || setup_fail("cannot read this program: %s", strerror(error));
}

/* A link may lead into a home directory, which the services cannot see. */
static bool has_copy(const struct installation *installation, const char *directory)
{
	struct buffer copy = BUFFER_INIT(PROGRAM_BYTES_MAX);
	char path[PATH_MAX];
	struct stat file;
	const bool is_same = !lstat(program_in(directory, path), &file) && S_ISREG(file.st_mode) &&
			     program_path_has_safe_mode(&file) && !access(path, X_OK) &&
			     !small_file_take(open(path, O_RDONLY | O_CLOEXEC), &copy) &&
			     bytes_equal(buffer_bytes(&copy), buffer_bytes(&installation->program));

	buffer_fini(&copy);
	return is_same;
}

/* The directory never changes by itself, because the drop-in file of k3s names it.  A program that
 * is part of the system's image stays where it is, so that a new image upgrades it. */
static const char *choose_program_directory(const struct installation *installation)
{
	if (installation->is_foreign)
		return PACKAGED_DIRECTORY;
	if (installation->has_record)
		return installation->recorded_directory;
	if (has_copy(installation, PACKAGED_DIRECTORY) ||
	    (is_file(PACKAGED_PROGRAM) && program_path_is_usable(PACKAGED_DIRECTORY)))
		return PACKAGED_DIRECTORY;
	if (has_copy(installation, "/usr/local/bin"))
		return "/usr/local/bin";
	if (is_file("/opt/bin/kedge") && program_path_is_usable("/opt/bin"))
		return "/opt/bin";
	return program_path_choose();
}

bool installation_find(struct installation *installation)
{
	const char *directory;

	*installation = (struct installation){
		.is_foreign = installation_is_foreign(),
		.program = BUFFER_INIT(PROGRAM_BYTES_MAX),
	};
	installation->has_record = installed_files_read_record(installation);
	if (!choose_unit_directory(installation) || !read_own_program(&installation->program))
		return false;
	directory = choose_program_directory(installation);
	if (!directory)
		return setup_fail("there is no directory for the program. Make " PROGRAM_DIRECTORIES
				  " writable only for root and accessible to all users, on a file "
				  "system without noexec");
	memcpy(installation->program_directory, directory, strlen(directory) + 1);
	installation->has_program = has_copy(installation, directory);
	return true;
}

void installation_fini(struct installation *installation)
{
	buffer_fini(&installation->program);
}

/* --- installing ------------------------------------------------------------------------------- */

/* With SELinux, systemd needs the usual labels.  Some file systems have one label for all files. */
static void copy_label(const struct setup *setup, const char *path, const char *model)
{
	char label[NAME_MAX];
	const ssize_t size = getxattr(model, LABEL_ATTRIBUTE, label, sizeof(label));

	if (size > 0 && !setup->is_dry_run)
		(void)setxattr(path, LABEL_ATTRIBUTE, label, (size_t)size, 0);
}

/* New files inherit the label of their directory. */
static bool make_directory_like(const struct setup *setup, const char *path, const char *model)
{
	if (!setup->is_dry_run && !setup_make_directory(path, 0755))
		return false;
	copy_label(setup, path, model);
	return true;
}

static bool install_program(struct setup *setup)
{
	const struct installation *installation = &setup->installation;
	const char *directory = installation->program_directory;
	char path[PATH_MAX];
	const struct file_replacement file = {
		.path = program_in(directory, path), .suffix = PART_ENDING, .mode = 0755};

	if (installation->has_program) {
		copy_label(setup, path, PACKAGED_DIRECTORY); /* mv keeps the label of /root. */
		return true;
	}
	if (!program_change_begin(setup, path))
		return false;
	setup_say(setup, SETUP_CHANGES, "Install this program as %s.", path);
	if (!make_directory_like(setup, directory, PACKAGED_DIRECTORY))
		return false;
	return setup->is_dry_run ||
	       (replace_file(&file, buffer_bytes(&installation->program)) &&
		directory_sync(directory)) ||
	       setup_fail("cannot write %s: %s", path, strerror(errno));
}

static bool create_user(struct setup *setup)
{
	const bool has_user = accounts_user_named("kedge"),
		   has_group = accounts_group_named("kedge", &(gid_t){0});
	char path[PATH_MAX];

	if (has_user && has_group)
		return true;
	setup_say(setup, SETUP_CHANGES, "Create the user and the group kedge.");
	if (child_find("systemd-sysusers", path))
		return tool_run(setup, (const char *[]){path, SYSUSERS_FILE, NULL});
	return (has_group ||
		tool_run(setup, (const char *[]){"/usr/sbin/groupadd", "-r", "kedge", NULL})) &&
	       (has_user || tool_run(setup, (const char *[]){"/usr/sbin/useradd", "-r", "-g",
							     "kedge", "-d", "/var/lib/kedge", "-s",
							     "/usr/sbin/nologin", "kedge", NULL}));
}

/* The file belongs to the operator from then on. */
static bool create_configuration(struct setup *setup)
{
	if (user_path_exists(SERVICE_CONFIG_FILE))
		return true;
	setup_say(setup, SETUP_CHANGES, "Write " SERVICE_CONFIG_FILE ".");
	return setup->is_dry_run ||
	       setup_write_file(SERVICE_CONFIG_FILE,
				bytes_of_string(embedded_file_text("kedge.yaml")), 0644);
}

/* An image gets these directories when it boots. */
static bool create_state_directories(const struct setup *setup)
{
	return !setup->has_systemd ||
	       tool_run(setup,
			(const char *[]){"systemd-tmpfiles", "--create", TMPFILES_FILE, NULL});
}

static bool note_restarts(struct setup *setup, const struct managed_files *files)
{
	bool changes = !setup->installation.has_program;

	for (size_t i = 0; i < files->count; i++)
		changes |= files->list[i].differs;
	for (const char *const *unit = services; changes && *unit; unit++)
		if (unit_is_active(setup, *unit) && !unit_note_change(setup, *unit))
			return false;
	return true;
}

/* The link that enables a unit follows a unit that has moved, and disappears with a removed one. */
static void repair_links(const struct setup *setup)
{
	char ignored[PROBLEM_BYTES];
	glob_t links = {0};

	if (!setup->is_dry_run)
		(void)glob(LOCAL_UNITS "/*.wants/" UNIT_PATTERN, GLOB_BRACE, NULL, &links);
	for (size_t i = 0; i < links.gl_pathc; i++) {
		const char *link = links.gl_pathv[i];

		if (access(link, F_OK) && !systemctl_run("reenable", basename(link), ignored))
			(void)user_path_remove(link, S_IFLNK);
	}
	globfree(&links);
}

static bool install(struct setup *setup)
{
	const struct installation *installation = &setup->installation;
	struct managed_files files = {0};
	bool ok;

	if (access(LOCAL_UNITS, W_OK) && errno == EROFS)
		return setup_fail("/etc is read-only. Run this command while you build the image");
	if (!installation->has_program && !program_path_is_usable(installation->program_directory))
		return setup_fail(
			"cannot replace the program in %s, which is read-only or has unsuitable "
			"permissions. Correct that, or upgrade kedge in the system's image",
			installation->program_directory);
	installed_files_describe(installation, &files);
	ok = managed_files_check(&files) && note_restarts(setup, &files) &&
	     install_program(setup) &&
	     make_directory_like(setup, installation->unit_directory, LOCAL_UNITS) &&
	     managed_files_write(setup, &files) && create_user(setup) &&
	     create_state_directories(setup) && units_reload(setup);
	if (ok) {
		repair_links(setup);
		installed_files_report_overrides(setup);
	}
	managed_files_fini(&files);
	return ok;
}

bool installation_apply(struct setup *setup, const char *service)
{
	const struct installation *installation = &setup->installation;
	const char *obstacle = unit_obstacle(service);

	if (obstacle)
		return setup_fail("%s is %s. Run `systemctl unmask %s`, or reinstall kedge",
				  service, obstacle, service);
	if (!installation->is_foreign)
		return install(setup);
	return !installation->has_record || installation_remove(setup);
}

bool installation_meets_etcd(const struct setup *setup)
{
	const struct sockaddr_in port = {.sin_family = AF_INET,
					 .sin_port = htons(2379),
					 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	bool is_taken;
	int fd;

	if (!setup->has_systemd || !strstr(setup->config.listen_client_urls, ":2379") ||
	    unit_is_active(setup, "kedge.socket") || unit_is_active(setup, "kedge"))
		return false;
	fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	is_taken = !setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) &&
		   bind(fd, (const struct sockaddr *)&port, sizeof(port)) && errno == EADDRINUSE;
	close(fd);
	return is_taken;
}

bool installation_apply_stopped(struct setup *setup)
{
	return installation_apply(setup, "kedge.service") && create_configuration(setup);
}

bool installation_apply_server(struct setup *setup)
{
	if (installation_meets_etcd(setup))
		return setup_fail(ETCD_PORT_IS_TAKEN
				  ". If that is the cluster's etcd, see " SETUP_MANUAL
				  "how-to/migrate.md");
	if (!installation_apply_stopped(setup))
		return false;
	if (!setup->installation.is_foreign && !unit_obstacle("kedge.socket") &&
	    !unit_enable(setup, "kedge.socket"))
		return false;
	/* Later steps need the data directory and the certificates of the first start. */
	return setup->is_dry_run || user_path_exists(setup->config.data_dir) ||
	       unit_bring_up(setup, "kedge");
}

static void say_how_to_run(struct setup *setup)
{
	const char *directory = setup->installation.program_directory;
	char path[PATH_MAX], found[PATH_MAX];

	program_in(directory, path);
	if (!setup->is_dry_run && (!child_find("kedge", found) || strcmp(found, path) != 0))
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Run `export PATH=%s:$PATH`, so that this shell finds the installed "
			  "kedge. With sudo, use the full path %s.",
			  directory, path);
	if (!setup->has_systemd)
		setup_say(setup, SETUP_NEXT_STEPS,
			  "systemd is not running, so the services start when this system boots. "
			  "If it boots without systemd, create /run/kedge and run `kedge serve "
			  "--config-file " SERVICE_CONFIG_FILE "` instead.");
}

bool installation_finish(struct setup *setup)
{
	char path[PATH_MAX];

	for (const char *const *unit = services; *unit; unit++)
		if (!unit_refresh(setup, *unit))
			return false;
	if (!setup->installation.is_foreign)
		say_how_to_run(setup);
	else if (!setup->installation.has_program)
		setup_say(setup, SETUP_CHOICES,
			  "The services do not run this copy of kedge, because their units come "
			  "from a package or were installed by hand.");
	return setup->installation.is_foreign ||
	       program_change_verify(setup,
				     program_in(setup->installation.program_directory, path));
}

/* --- removing --------------------------------------------------------------------------------- */

static bool stop_units(struct setup *setup)
{
	if (!setup->has_systemd)
		return true;
	setup_say(setup, SETUP_CHANGES, "Stop all units of kedge.");
	/* Sockets and timers come first, because they start services. */
	return tool_run(setup, (const char *[]){"systemctl", "stop", "kedge*.socket",
						"kedge*.timer", NULL}) &&
	       tool_run(setup, (const char *[]){"systemctl", "stop", "kedge.*", "kedge-*", NULL});
}

/* After the move to a package, a link keeps the drop-in file of k3s and any scripts working. */
static bool remove_program(struct setup *setup)
{
	const char *directory = setup->installation.recorded_directory;
	const bool has_package = setup->installation.is_foreign;
	char path[PATH_MAX];

	if ((has_package && !strcmp(directory, PACKAGED_DIRECTORY)) || access(directory, W_OK))
		return true;
	snprintf(path, sizeof(path), "%s/kedge" PREVIOUS_ENDING, directory);
	if (!setup->is_dry_run)
		unlink(path);
	program_in(directory, path);
	if (has_package)
		setup_say(setup, SETUP_CHANGES, "Replace %s with a link to " PACKAGED_PROGRAM ".",
			  path);
	else
		setup_say(setup, SETUP_CHANGES, "Remove %s.", path);
	return setup->is_dry_run ||
	       ((!unlink(path) || errno == ENOENT) &&
		(!has_package || !symlink(PACKAGED_PROGRAM, path)) && directory_sync(directory)) ||
	       setup_fail("cannot remove %s: %s", path, strerror(errno));
}

/* The record is removed last, so that an interrupted run can be repeated. */
bool installation_remove(struct setup *setup)
{
	struct managed_files files = {0}, record = {0};
	bool ok;

	installed_files_describe_unneeded(&setup->installation, &files);
	managed_files_add(&record, TMPFILES_FILE, NULL);
	ok = managed_files_check(&files) && managed_files_check(&record) &&
	     (setup->installation.is_foreign ? note_restarts(setup, &record) : stop_units(setup)) &&
	     managed_files_write(setup, &files);
	if (ok)
		repair_links(setup);
	ok = ok && units_reload(setup) && remove_program(setup) &&
	     managed_files_write(setup, &record);
	managed_files_fini(&files);
	managed_files_fini(&record);
	return ok;
}
