/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/apiserver_files.h"

#include "shim/app/cli/verb.h"
#include "shim/base/base64.h"
#include "shim/base/exit.h"
#include "shim/base/small_file.h"
#include "shim/net/cert_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEMPORARY_PREFIX "kedge-twin."
#define TEMPORARY_MARK ".kedge-temporary" /* created once the directory is locked */
#define PEM_BYTES_MAX (16 * 1024)

const char *apiserver_files_path(const struct apiserver_files *files, const char *name,
				 char ret_path[APISERVER_PATH_BYTES])
{
	snprintf(ret_path, APISERVER_PATH_BYTES, "%s/%s", files->dir, name);
	return ret_path;
}

/* --- the directory ---------------------------------------------------------------------------- */

static int open_locked(int parent_fd, const char *name)
{
	int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0 || !flock(fd, LOCK_EX | LOCK_NB))
		return fd;
	close(fd);
	return -1;
}

static void remove_tree(int parent_fd, const char *name)
{
	int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *list = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;

	while (list && (entry = readdir(list)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
		    unlinkat(fd, entry->d_name, 0) && errno == EISDIR)
			remove_tree(fd, entry->d_name);
	if (list)
		closedir(list);
	unlinkat(parent_fd, name, AT_REMOVEDIR);
}

static void remove_abandoned(const char *parent)
{
	DIR *list = opendir(parent);
	const struct dirent *entry;
	struct stat status;

	while (list && (entry = readdir(list))) {
		int fd = -1;

		if (!strncmp(entry->d_name, TEMPORARY_PREFIX, strlen(TEMPORARY_PREFIX)) &&
		    !fstatat(dirfd(list), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) &&
		    status.st_uid == geteuid())
			fd = openat(dirfd(list), entry->d_name,
				    O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (fd < 0)
			continue;
		if (!faccessat(fd, TEMPORARY_MARK, F_OK, 0) && !flock(fd, LOCK_EX | LOCK_NB))
			remove_tree(dirfd(list), entry->d_name);
		close(fd);
	}
	if (list)
		closedir(list);
}

static int open_directory(struct apiserver_files *files, const char *dir)
{
	char problem[256];

	if (realpath(dir, files->dir))
		files->lock_fd = open_locked(AT_FDCWD, files->dir);
	if (files->lock_fd >= 0)
		return EXIT_OK;
	snprintf(problem, sizeof(problem), "%s. Specify another --dir.",
		 errno == EWOULDBLOCK ? "another API server is using it" : strerror(errno));
	files->dir[0] = 0;
	return verb_cannot(problem, "use the directory %s", dir);
}

static int open_temporary(struct apiserver_files *files)
{
	const char *parent = getenv("TMPDIR");
	char path[PATH_MAX];
	int status;

	parent = parent && parent[0] ? parent : "/tmp";
	remove_abandoned(parent);
	snprintf(path, sizeof(path), "%s/" TEMPORARY_PREFIX "XXXXXX", parent);
	if (!mkdtemp(path))
		return verb_cannot(strerror(errno), "create a temporary directory in %s", parent);
	status = open_directory(files, path);
	if (status)
		rmdir(path);
	else
		mknodat(files->lock_fd, TEMPORARY_MARK, S_IFREG | 0600, 0);
	return status;
}

int apiserver_files_open(struct apiserver_files *files, const char *dir)
{
	*files = (struct apiserver_files){.lock_fd = -1, .is_temporary = !dir};
	if (!dir)
		return open_temporary(files);
	if (mkdir(dir, 0700) && errno != EEXIST)
		return verb_cannot(strerror(errno), "create the directory %s", dir);
	return open_directory(files, dir);
}

void apiserver_files_close(struct apiserver_files *files)
{
	if (!files || !files->dir[0])
		return;
	if (files->is_temporary)
		remove_tree(AT_FDCWD, files->dir);
	close(files->lock_fd);
	files->dir[0] = 0;
}

/* --- its contents ----------------------------------------------------------------------------- */

static bool append_file(struct buffer *text, const char *lead, const struct apiserver_files *files,
			const char *name)
{
	char pem[PEM_BYTES_MAX], base64[BASE64_BYTES(PEM_BYTES_MAX)];
	char path[APISERVER_PATH_BYTES];
	ssize_t size = small_file_read(apiserver_files_path(files, name, path), pem, sizeof(pem));

	return size > 0 &&
	       base64_encode(base64, bytes_of(pem, (size_t)size), BASE64_STANDARD) > 0 &&
	       buffer_append_format(text, "    %s: %s\n", lead, base64);
}

/* A directory that is complete may be read-only. */
static bool store(const char *path, struct bytes text)
{
	struct buffer old = BUFFER_INIT(text.size + 1);
	bool is_current = !small_file_take(open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), &old) &&
			  bytes_equal(buffer_bytes(&old), text);

	buffer_fini(&old);
	return is_current || small_file_replace(path, text, 0600);
}

/* The certificates are embedded, so that the file can be copied to another machine. */
static int write_kubeconfig(const struct apiserver_files *files, const char *name, const char *url)
{
	struct buffer text = BUFFER_INIT(8 * PEM_BYTES_MAX);
	char path[APISERVER_PATH_BYTES];
	bool ok =
		buffer_append_format(&text,
				     "apiVersion: v1\nkind: Config\ncurrent-context: \"%s\"\n"
				     "contexts:\n- name: \"%s\"\n"
				     "  context: {cluster: \"%s\", user: \"%s-admin\"}\n"
				     "clusters:\n- name: \"%s\"\n  cluster:\n    server: \"%s\"\n",
				     name, name, name, name, name, url) &&
		append_file(&text, "certificate-authority-data", files, CERT_DIR_CA) &&
		buffer_append_format(&text, "users:\n- name: \"%s-admin\"\n  user:\n", name) &&
		append_file(&text, "client-certificate-data", files, APISERVER_ADMIN ".crt") &&
		append_file(&text, "client-key-data", files, APISERVER_ADMIN ".key") &&
		store(apiserver_files_path(files, APISERVER_KUBECONFIG, path), buffer_bytes(&text));
	int status =
		ok ? EXIT_OK : verb_cannot(strerror(errno), "write a kubeconfig in %s", files->dir);

	buffer_fini(&text);
	return status;
}

int apiserver_files_write(const struct apiserver_files *files, const char *context_name,
			  const char *host, const char *url)
{
	static const struct cert_dir_client clients[] = {
		{APISERVER_ADMIN, "kedge-admin", "system:masters"},
		{APISERVER_SIGNER, "kedge-token-signer", NULL},
		{0},
	};
	const char *const hosts[] = {host, NULL};
	char problem[SERVER_PROBLEM_BYTES] = "out of memory";

	if (cert_dir_make_for(files->dir, hosts, clients, problem))
		return verb_cannot(problem, "create the API server's certificates");
	return write_kubeconfig(files, context_name, url);
}
