/* SPDX-License-Identifier: Apache-2.0 */
/* hub_given.c - a CA, and its successor, that were made elsewhere: the same for several hubs. */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/problem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CA_BYTES_MAX (32 * KIB)

static enum err read_given(const char *path, struct buffer *text, char problem[ENROL_PROBLEM_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t size = -1;

	if (fd >= 0 && buffer_reserve(text, CA_BYTES_MAX))
		size = read(fd, buffer_end(text), CA_BYTES_MAX);
	if (fd >= 0)
		close(fd);
	if (size <= 0)
		return problem_say(problem, ERR_MALFORMED, "the CA %.200s cannot be read: %s", path,
				   size ? strerror(errno) : "it is empty");
	text->size = (size_t)size;
	return ERR_OK;
}

/* What a file of the folder is to one that is given. */
enum likeness { IS_MISSING, IS_SAME, IS_ANOTHER };

static enum err compare(const char *folder, const char *name, struct bytes given,
			enum likeness *ret_likeness, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer own = BUFFER_INIT(CA_BYTES_MAX);
	bool found = false;
	enum err e = file_read(folder, name, &own, &found, problem);

	if (!e && !found)
		*ret_likeness = IS_MISSING;
	else if (!e)
		*ret_likeness = bytes_equal(given, buffer_bytes(&own)) ? IS_SAME : IS_ANOTHER;
	secret_fini(&own);
	return e;
}

static enum err refuse(const char *folder, const char *name, const char *path,
		       char problem[ENROL_PROBLEM_BYTES])
{
	return problem_say(problem, ERR_PEER_URL_EXISTS,
			   "%.180s/%s is another CA than %.180s: sites that trust the one would not"
			   " trust the other; take another --data-dir",
			   folder, name, path);
}

/* What is no CA does not stay. */
static enum err put(const char *folder, const char *name, struct bytes given,
		    char problem[ENROL_PROBLEM_BYTES])
{
	struct pair pair = {0};
	enum err e = file_replace(folder, name, given, problem);

	if (!e && (e = pair_load(folder, name, &pair, problem)))
		file_remove(folder, name, (char[ENROL_PROBLEM_BYTES]){""});
	pair_fini(&pair);
	return e;
}

/* One that was the successor here takes over.  Under the folder's lock. */
static enum err give_ca(const char *folder, const char *path, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer given = BUFFER_INIT(CA_BYTES_MAX);
	enum likeness ca = IS_MISSING, next = IS_MISSING;
	enum err e = read_given(path, &given, problem);

	if (!e)
		e = compare(folder, CA_FILE, buffer_bytes(&given), &ca, problem);
	if (!e)
		e = compare(folder, NEXT_FILE, buffer_bytes(&given), &next, problem);
	if (!e && ca == IS_ANOTHER && next != IS_SAME)
		e = refuse(folder, CA_FILE, path, problem);
	if (!e && ca != IS_SAME)
		e = put(folder, CA_FILE, buffer_bytes(&given), problem);
	if (!e && next == IS_SAME)
		e = file_remove(folder, NEXT_FILE, problem);
	secret_fini(&given);
	return e;
}

/* If there is one beside the CA.  Under the folder's lock. */
static enum err give_next(const char *folder, const char *ca_path,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer given = BUFFER_INIT(CA_BYTES_MAX);
	const char *slash = strrchr(ca_path, '/');
	enum likeness ca = IS_MISSING, next = IS_MISSING;
	char path[4096];
	enum err e;

	snprintf(path, sizeof(path), "%.*s" NEXT_FILE, slash ? (int)(slash + 1 - ca_path) : 0,
		 ca_path);
	if (access(path, F_OK))
		return ERR_OK;
	e = read_given(path, &given, problem);
	if (!e)
		e = compare(folder, CA_FILE, buffer_bytes(&given), &ca, problem);
	if (!e)
		e = compare(folder, NEXT_FILE, buffer_bytes(&given), &next, problem);
	if (!e && next == IS_ANOTHER)
		e = refuse(folder, NEXT_FILE, path, problem);
	if (!e && next == IS_MISSING && ca != IS_SAME) {
		/* Another one is made, and says to sites that there is news. */
		e = file_remove(folder, OWN_FILE, problem);
		if (!e)
			e = put(folder, NEXT_FILE, buffer_bytes(&given), problem);
	}
	secret_fini(&given);
	return e;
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
		e = give_ca(folder, path, problem);
		if (!e)
			e = give_next(folder, path, problem);
		folder_unlock(lock);
	}
	return e;
}
