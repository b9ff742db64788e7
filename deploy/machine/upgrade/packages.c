/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/packages.h"

#include "deploy/machine/system/upgrade_source.h"
#include "deploy/machine/upgrade/host.h"
#include "shim/base/buffer.h"
#include "shim/base/disk_space.h"
#include "shim/base/limits.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DPKG_DIR "/var/lib/dpkg"
#define APT_DIR UPGRADE_DIR "/apt"
#define APT_CONFIG APT_DIR "/apt.conf"
#define INCOMING_DIR APT_DIR "/incoming"
#define PACKAGES_DIR UPGRADE_DIR "/packages"
#define APT(...) WORDS("env", "-C", INCOMING_DIR, "APT_CONFIG=" APT_CONFIG, __VA_ARGS__)

#define UPDATE_TIMEOUT_S 600
#define DOWNLOAD_TIMEOUT_S 3600
#define DOWNLOAD_STOP "59m" /* only a download that ends by SIGTERM can be resumed */
#define APT_HELPER "/usr/lib/apt/apt-helper"
#define DPKG_TIMEOUT_S 120 /* without the start of the server */
#define OLD_START_S 900 /* as in kedge.service, because there is no other version to try */
#define SPARE_BYTES ((int64_t)128 * MIB)
#define MISMATCH "A package does not match the signed index."
#define SHA256_DIGITS 64
#define ARGUMENT_BYTES (PACKAGE_VERSION_BYTES + 16)

/* apt reads this before the system's files, so none of their settings, hooks or keys applies. */
static const char apt_settings[] = "Dir::Etc::main \"/dev/null\";\n"
				   "Dir::Etc::parts \"" APT_DIR "/empty\";\n"
				   "Dir::Etc::sourcelist \"" UPGRADE_SOURCE_FILE "\";\n"
				   "Dir::Etc::sourceparts \"" APT_DIR "/empty\";\n"
				   "Dir::Etc::preferences \"" APT_DIR "/empty/none\";\n"
				   "Dir::Etc::preferencesparts \"" APT_DIR "/empty\";\n"
				   "Dir::Etc::trusted \"" APT_DIR "/empty/none.gpg\";\n"
				   "Dir::Etc::trustedparts \"" APT_DIR "/empty\";\n"
				   "Dir::Etc::netrc \"" UPGRADE_AUTH_FILE "\";\n"
				   "Dir::State \"" APT_DIR "\";\n"
				   "Dir::State::status \"/dev/null\";\n"
				   "Dir::Log \"" APT_DIR "\";\n"
				   "Dir::Cache \"" APT_DIR "\";\n"
				   "Dir::Cache::pkgcache \"\";\n"
				   "Dir::Cache::srcpkgcache \"\";\n"
				   "APT::Update::Error-Mode \"any\";\n"
				   "Acquire::Languages \"none\";\n"
				   "Acquire::Retries \"0\";\n";

/* A package as the signed index describes it. */
struct listed_package {
	const char *version;
	char argument[ARGUMENT_BYTES]; /* for apt */
	char pattern[ARGUMENT_BYTES];  /* matches its files */
	char sha256[SHA256_DIGITS + 1];
	char incoming[PATH_MAX];
	uint32_t file_bytes;
	int64_t bytes; /* packed and unpacked */
};

/* --- dpkg ------------------------------------------------------------------------------------- */

static bool is_locked(const char *path)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct flock lock = {.l_type = F_WRLCK};
	const bool is_taken = fd >= 0 && !fcntl(fd, F_GETLK, &lock) && lock.l_type != F_UNLCK;

	if (fd >= 0)
		close(fd);
	return is_taken;
}

void packages_query(struct installed_package *ret_package)
{
	struct upgrade_child child = {0};
	const char *line;
	char status[4];

	(void)upgrade_spawn(&child, WORDS("dpkg-query", "-Wf",
					  "status=${db:Status-Abbrev} ${Version}\n", "kedge"));
	*ret_package = (struct installed_package){
		.is_known = !child.status || child.status == 1,
		.is_locked = is_locked(DPKG_DIR "/lock-frontend") || is_locked(DPKG_DIR "/lock"),
	};
	line = strstr(child.output, "status=");
	if (!line || sscanf(line, "status=%3c %63s", status, ret_package->version) != 2)
		return;
	/* The letters are the selection, the state and the error flag, as in `dpkg -l`. */
	ret_package->is_held = status[0] == 'h';
	ret_package->is_configured = strchr("iWt", status[1]) && status[2] != 'R';
	if (strchr("nc", status[1]))
		ret_package->version[0] = 0;
}

static const char *stored_path(const char *version, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, PACKAGES_DIR "/kedge_%s_verified.deb", version);
	return path;
}

static bool dpkg(const char *verb, const char *operand, int64_t start_s,
		 char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {.timeout_s = start_s + DPKG_TIMEOUT_S};
	char timeout[ARGUMENT_BYTES];

	snprintf(timeout, sizeof(timeout), "KEDGE_START_TIMEOUT=%lld", (long long)start_s);
	if (upgrade_spawn(&child,
			  WORDS("env", "DEBIAN_FRONTEND=noninteractive", timeout, "dpkg",
				"--force-confold,downgrade", "--refuse-unsafe-io", verb, operand)))
		return true;
	fputs(child.output, stderr);
	return upgrade_child_failed(&child, "", why);
}

bool packages_install(const char *version, int64_t start_s, char why[UPGRADE_TEXT_BYTES])
{
	char path[PATH_MAX];

	return dpkg("--install", stored_path(version, path), start_s, why);
}

bool packages_revert(const char *version, char why[UPGRADE_TEXT_BYTES])
{
	char path[PATH_MAX];

	(void)unlink(UPGRADE_RESERVE);
	if (dpkg("--unpack", stored_path(version, path), 0, why))
		return dpkg("--configure", "kedge", OLD_START_S, why);
	if (is_locked(DPKG_DIR "/lock-frontend"))
		return false;
	/* dpkg has no option to skip the scripts of the bad package, which may hang. */
	(void)unlink(DPKG_DIR "/info/kedge.prerm");
	(void)unlink(DPKG_DIR "/info/kedge.postrm");
	return packages_install(version, OLD_START_S, why);
}

/* --- apt -------------------------------------------------------------------------------------- */

/* Only the system's settings for HTTP, such as its proxy, are copied.  They can have passwords. */
static bool configure(char why[UPGRADE_TEXT_BYTES])
{
	struct buffer text = BUFFER_INIT(sizeof(apt_settings) + UPGRADE_OUTPUT_BYTES);
	struct upgrade_child child = {0};
	bool ok;

	if (!upgrade_spawn(&child, WORDS("mkdir", "-p", APT_DIR "/empty", APT_DIR "/lists",
					 APT_DIR "/archives/partial", INCOMING_DIR, PACKAGES_DIR)))
		return upgrade_child_failed(&child, "The directories for apt cannot be created.",
					    why);
	/* apt downloads as this user if it can write the directory, and otherwise as root. */
	(void)upgrade_spawn(&child, WORDS("chown", "_apt", INCOMING_DIR));
	snprintf(why, UPGRADE_TEXT_BYTES, "`apt-config dump` fails.");
	ok = upgrade_spawn(&child, WORDS("apt-config", "dump", "--no-empty", "Acquire")) &&
	     buffer_append(&text, bytes_of_string(apt_settings));
	for (char *rest = child.output, *line; ok && (line = strsep(&rest, "\n"));)
		if (!strncasecmp(line, "Acquire::http", strlen("Acquire::http")) ||
		    !strncasecmp(line, "Acquire::ForceIP", strlen("Acquire::ForceIP")))
			ok = buffer_append_format(&text, "%s\n", line);
	ok = ok && upgrade_write_file(APT_CONFIG, buffer_bytes(&text), 0600, why);
	buffer_fini(&text);
	return ok;
}

static bool update_index(char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {.timeout_s = UPDATE_TIMEOUT_S};

	if (!configure(why))
		return false;
	if (upgrade_spawn(&child, APT("apt-get", "-qq", "update")))
		return true;
	/* The hub gets this message, so it does not quote the URL. */
	if (strstr(child.output, "a Release file")) {
		snprintf(why, UPGRADE_TEXT_BYTES,
			 "apt finds no repository. Check its proxy, and the URL in %s.",
			 UPGRADE_SOURCE_FILE);
		return false;
	}
	if (strstr(child.output, "signature"))
		return upgrade_child_failed(&child, "The repository's signature is invalid.", why);
	return upgrade_child_failed(&child, "The repository's index cannot be downloaded.", why);
}

static bool choose(const char *from, const char *target, char ret_to[PACKAGE_VERSION_BYTES],
		   char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {0};

	if (!upgrade_spawn(&child, APT("apt-cache", "madison", "kedge")))
		return upgrade_child_failed(&child, "The index of the repository is invalid.", why);
	if (release_next(from, target, child.output, ret_to))
		return true;
	snprintf(why, UPGRADE_TEXT_BYTES,
		 "The repository lacks kedge %s, or a minor version between %s and it.", target,
		 from);
	return false;
}

static const char *field(const char *record, const char *label)
{
	const char *at = strstr(record, label);

	return at ? at + strlen(label) : "";
}

static bool look_up(struct listed_package *package, char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {0};

	snprintf(package->argument, ARGUMENT_BYTES, "kedge=%s", package->version);
	snprintf(package->pattern, ARGUMENT_BYTES, "kedge_%s_*.deb", package->version);
	if (!upgrade_spawn(&child, APT("apt-cache", "show", package->argument)) ||
	    sscanf(field(child.output, "\nSHA256:"), " %64[0-9a-f]", package->sha256) != 1) {
		snprintf(why, UPGRADE_TEXT_BYTES,
			 "The repository lacks kedge %s. A revert needs the installed version too.",
			 package->version);
		return false;
	}
	snprintf(package->incoming, PATH_MAX, INCOMING_DIR "/kedge_%s_partial.deb",
		 package->version);
	package->file_bytes = (uint32_t)strtoul(field(child.output, "\nSize:"), NULL, 10);
	package->bytes = package->file_bytes +
			 INT64_C(1024) * (uint32_t)strtoul(field(child.output, "\nInstalled-Size:"),
							   NULL, 10);
	return true;
}

/* A revert could not undo changes to other packages. */
static bool check_dependencies(const struct listed_package *package, char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {0};
	bool ok = upgrade_spawn(&child,
				APT("apt-get", "-s", "-oDir::State::status=/var/lib/dpkg/status",
				    "--no-remove", "--no-install-recommends", "install",
				    package->argument));

	for (const char *at = child.output; ok && *(at = field(at, "\nInst "));)
		ok = !strncmp(at, "kedge ", strlen("kedge "));
	return ok || upgrade_child_failed(
			     &child, "The dependencies of the new package are not installed.", why);
}

static bool check_space(const char *path, int64_t bytes, char why[UPGRADE_TEXT_BYTES])
{
	struct disk_space disk = disk_space_of(path);

	if (disk.size_bytes && !disk.is_read_only && disk.free_bytes >= bytes)
		return true;
	snprintf(why, UPGRADE_TEXT_BYTES,
		 "The upgrade needs %lld MiB of writable disk space in %s.",
		 (long long)(bytes / MIB), path);
	return false;
}

/* The upgrade also proceeds on a file system that cannot reserve space. */
static void reserve(int64_t bytes)
{
	const int fd = open(UPGRADE_RESERVE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return;
	(void)fallocate(fd, 0, 0, bytes);
	close(fd);
}

static bool has_checksum(const char *path, const struct listed_package *package)
{
	struct upgrade_child child = {0};

	return upgrade_spawn(&child, WORDS("sha256sum", path)) &&
	       !strncmp(child.output, package->sha256, SHA256_DIGITS);
}

/* Unlike `apt-get download`, the helper continues a partial file.  It takes only one checksum, and
 * gets the size, so that a server cannot fill the disk. */
static bool download(const struct listed_package *package, struct upgrade_child *child)
{
	char url[PATH_MAX], size[ARGUMENT_BYTES];

	if (!upgrade_spawn(child,
			   APT("apt-get", "-qq", "--print-uris", "download", package->argument)) ||
	    sscanf(field(child->output, "'"), "%4095s", url) != 1)
		return false;
	url[strlen(url) - 1] = 0; /* the closing quote */
	snprintf(size, sizeof(size), "Checksum-FileSize:%u", package->file_bytes);
	return upgrade_spawn(child, APT("timeout", DOWNLOAD_STOP, APT_HELPER, "-qq",
					"download-file", url, package->incoming, size));
}

/* The checksum of root's copy counts, because the user _apt can change the downloaded file. */
static bool fetch(const struct listed_package *package, char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {.timeout_s = DOWNLOAD_TIMEOUT_S};
	char path[PATH_MAX];
	bool is_copied;

	if (has_checksum(stored_path(package->version, path), package))
		return true;
	if (!download(package, &child))
		return upgrade_child_failed(&child,
					    strstr(child.output, "mismatch") ||
							    strstr(child.output, "unexpected size")
						    ? MISMATCH
						    : "A package cannot be downloaded.",
					    why);
	is_copied = upgrade_spawn(&child, WORDS("install", "-m600", package->incoming, path));
	(void)unlink(package->incoming);
	if (is_copied && has_checksum(path, package))
		return true;
	(void)unlink(path);
	return upgrade_child_failed(&child, is_copied ? MISMATCH : "A package cannot be stored.",
				    why);
}

static off_t downloaded_bytes(const struct listed_package *package)
{
	struct stat file;

	return stat(package->incoming, &file) ? 0 : file.st_size;
}

/* An attempt that gains data resets the back-off, so a weak link does not stall the rollout. */
static bool advance(struct upgrade_state *state, const struct listed_package *package,
		    char why[UPGRADE_TEXT_BYTES])
{
	const off_t before = downloaded_bytes(package);

	if (fetch(package, why))
		return true;
	if (downloaded_bytes(package) > before && downloaded_bytes(package) < package->file_bytes)
		state->delays = 0;
	return false;
}

bool packages_check(const char *version, char why[UPGRADE_TEXT_BYTES])
{
	return update_index(why) && look_up(&(struct listed_package){.version = version}, why);
}

bool packages_download(struct upgrade_state *state, const char *target, int64_t database_bytes,
		       char why[UPGRADE_TEXT_BYTES])
{
	char to[PACKAGE_VERSION_BYTES];
	struct listed_package old = {.version = state->from}, new = {.version = to};
	struct upgrade_child child = {0};
	int64_t bytes;

	if (!update_index(why) || !choose(state->from, target, to, why) || !look_up(&old, why) ||
	    !look_up(&new, why) || !check_dependencies(&new, why))
		return false;
	(void)upgrade_spawn(&child,
			    WORDS("find", PACKAGES_DIR, INCOMING_DIR, "-type", "f", "!", "-name",
				  old.pattern, "!", "-name", new.pattern, "-delete"));
	(void)unlink(UPGRADE_RESERVE);
	bytes = 2 * old.bytes + new.bytes + SPARE_BYTES;
	if (!check_space(UPGRADE_DIR, bytes + 2 * database_bytes, why))
		upgrade_prune_snapshots(state->from);
	if (!check_space("/usr/bin", bytes, why) ||
	    !check_space(UPGRADE_DIR, bytes + 2 * database_bytes, why) ||
	    !advance(state, &old, why) || !advance(state, &new, why))
		return false;
	reserve(old.bytes);
	if (!upgrade_spawn(&child, WORDS("sync", "-f", PACKAGES_DIR)))
		return upgrade_child_failed(&child, "The packages cannot be flushed to disk.", why);
	UPGRADE_SET(state->to, to);
	return true;
}
