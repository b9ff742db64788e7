/* SPDX-License-Identifier: Apache-2.0 */
/* hub_import_ca.c - installs a CA and its successor from outside, so that several hubs share
 * them. */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/problem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CA_BYTES_MAX (32 * KIB)

static enum err read_imported(const char *path, struct buffer *text,
			      char problem[ENROL_PROBLEM_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t size = -1;

	if (fd >= 0 && buffer_reserve(text, CA_BYTES_MAX))
		size = read(fd, buffer_end(text), CA_BYTES_MAX);
	if (fd >= 0)
		close(fd);
	if (size <= 0)
		return problem_say(problem, ERR_MALFORMED, "cannot read the CA %.200s: %s", path,
				   size ? strerror(errno) : "the file is empty");
	text->size = (size_t)size;
	return ERR_OK;
}

/* How a file in the data directory compares with an imported file. */
enum file_match { IS_MISSING, IS_SAME, IS_ANOTHER };

static enum err compare(const char *folder, const char *name, struct bytes imported,
			enum file_match *ret_match, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer own = BUFFER_INIT(CA_BYTES_MAX);
	bool found = false;
	enum err e = file_read(folder, name, &own, &found, problem);

	if (!e && !found)
		*ret_match = IS_MISSING;
	else if (!e)
		*ret_match = bytes_equal(imported, buffer_bytes(&own)) ? IS_SAME : IS_ANOTHER;
	secret_fini(&own);
	return e;
}

static enum err refuse(const char *folder, const char *name, const char *path,
		       char problem[ENROL_PROBLEM_BYTES])
{
	return problem_say(problem, ERR_PEER_URL_EXISTS,
			   "the CA in %.180s/%s differs from %.180s, and sites trust only the CA "
			   "that they joined with. Use another --data-dir",
			   folder, name, path);
}

/* An imported CA or successor, compared with both CA files of the data directory. */
struct imported_ca {
	struct buffer text; /* empty: there is no such file */
	enum file_match ca;
	enum file_match next;
};

static enum err inspect_ca(const char *folder, const char *path, struct imported_ca *imported,
			   char problem[ENROL_PROBLEM_BYTES])
{
	struct pair pair = {0};
	enum err e = read_imported(path, &imported->text, problem);

	if (e)
		return e;
	e = pair_read(buffer_bytes(&imported->text), "", "", &pair, problem);
	pair_fini(&pair);
	if (e)
		return problem_say(problem, e,
				   "the CA file %.200s does not contain a private key and its "
				   "certificate. Use the file sync/" CA_FILE
				   " from the data directory of a hub",
				   path);
	e = compare(folder, CA_FILE, buffer_bytes(&imported->text), &imported->ca, problem);
	return e ? e
		 : compare(folder, NEXT_FILE, buffer_bytes(&imported->text), &imported->next,
			   problem);
}

/* Reads the CA, and the successor if one is beside it, and refuses those that do not fit. */
static enum err inspect_both(const char *folder, const char *path, struct imported_ca *ca,
			     struct imported_ca *next, char problem[ENROL_PROBLEM_BYTES])
{
	const char *slash = strrchr(path, '/');
	char next_path[4096];
	enum err e = inspect_ca(folder, path, ca, problem);

	if (e)
		return e;
	if (ca->ca == IS_ANOTHER && ca->next != IS_SAME)
		return refuse(folder, CA_FILE, path, problem);
	snprintf(next_path, sizeof(next_path), "%.*s" NEXT_FILE,
		 slash ? (int)(slash + 1 - path) : 0, path);
	if (access(next_path, F_OK))
		return ERR_OK;
	e = inspect_ca(folder, next_path, next, problem);
	/* A stored successor that becomes the CA now makes room for the next one. */
	if (ca->next == IS_SAME)
		next->next = IS_MISSING;
	return !e && next->next == IS_ANOTHER ? refuse(folder, NEXT_FILE, next_path, problem) : e;
}

/* Installs both.  If the imported CA was the stored successor, the rotation completes.  Call with
 * the directory locked. */
static enum err install_both(const char *folder, const struct imported_ca *ca,
			     const struct imported_ca *next, char problem[ENROL_PROBLEM_BYTES])
{
	struct bytes ca_text = buffer_bytes(&ca->text), next_text = buffer_bytes(&next->text);
	enum err e = ca->ca == IS_SAME ? ERR_OK : file_replace(folder, CA_FILE, ca_text, problem);

	if (!e && ca->next == IS_SAME)
		e = file_remove(folder, NEXT_FILE, problem);
	if (e || !next_text.size || next->next != IS_MISSING || bytes_equal(ca_text, next_text))
		return e;
	/* The hub then creates a new certificate, from which sites learn that the CAs have
	 * changed. */
	e = file_remove(folder, OWN_FILE, problem);
	return e ? e : file_replace(folder, NEXT_FILE, next_text, problem);
}

static enum err import_ca(const char *folder, const char *path, bool is_dry_run,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct imported_ca ca = {.text = BUFFER_INIT(CA_BYTES_MAX)};
	struct imported_ca next = {.text = BUFFER_INIT(CA_BYTES_MAX)};
	enum err e = inspect_both(folder, path, &ca, &next, problem);

	if (!e && !is_dry_run)
		e = install_both(folder, &ca, &next, problem);
	secret_fini(&ca.text);
	secret_fini(&next.text);
	return e;
}

enum err enrol_hub_check_ca(const char *data_dir, const char *path,
			    char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];

	return import_ca(folder_of(data_dir, folder), path, true, problem);
}

enum err enrol_hub_take_ca(const char *data_dir, const char *path,
			   char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	int lock;
	enum err e = folder_make(data_dir, true, folder, problem);

	if (!e)
		e = folder_lock(folder, &lock, problem);
	if (!e) {
		e = import_ca(folder, path, false, problem);
		folder_unlock(lock);
	}
	return e;
}
