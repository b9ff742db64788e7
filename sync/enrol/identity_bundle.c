/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/identity_bundle.h"

#include "shim/store/files/data_files.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/site_keys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define NOTE_FILE "sync/follows"

/* --- the files of a bundle -------------------------------------------------------------------- */

static bool is_bundle_file(const char *name)
{
	char path[PATH_BYTES];

	return data_file_is(path_join("sync", name, path), FILE_SHARED);
}

static int select_bundle_file(const struct dirent *entry)
{
	return is_bundle_file(entry->d_name);
}

/* Lists the bundle's files by name, with scandir().  Only a missing directory counts as empty. */
static enum err list(const char *folder, struct dirent ***ret_names, int *ret_count,
		     char problem[ENROL_PROBLEM_BYTES])
{
	int count = scandir(folder, ret_names, select_bundle_file, alphasort);

	if (count < 0 && errno != ENOENT && errno != ENOTDIR)
		return problem_say(problem, ERR_STORAGE, "cannot read %.300s: %s", folder,
				   strerror(errno));
	*ret_count = count < 0 ? 0 : count;
	return ERR_OK;
}

static void free_list(struct dirent **names, int count)
{
	for (int i = 0; i < count; i++)
		free(names[i]);
	free(names);
}

/* --- creating a bundle ------------------------------------------------------------------------ */

bool identity_bundle_put(struct buffer *bundle, const char *name, struct bytes contents)
{
	return wire_put_bytes(bundle, bytes_of_string(name)) && wire_put_bytes(bundle, contents);
}

static enum err add(const char *folder, const char *name, struct buffer *bundle,
		    char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer contents = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	bool found = false;
	enum err e = file_read(folder, name, &contents, &found, problem);

	if (!e && found && !identity_bundle_put(bundle, name, buffer_bytes(&contents)))
		e = problem_no_memory(problem);
	secret_fini(&contents);
	return e;
}

enum err identity_bundle_gather(const char *data_dir, struct buffer *bundle,
				char problem[ENROL_PROBLEM_BYTES])
{
	struct dirent **names = NULL;
	char folder[PATH_BYTES];
	int count = 0;
	enum err e = list(folder_of(data_dir, folder), &names, &count, problem);

	for (int i = 0; i < count && !e; i++)
		e = add(folder, names[i]->d_name, bundle, problem);
	free_list(names, count);
	return e;
}

/* --- installing a bundle ---------------------------------------------------------------------- */

bool identity_bundle_next(struct wire *wire, char name[BUNDLE_NAME_BYTES_MAX + 1],
			  struct bytes *ret_contents)
{
	struct bytes bytes;

	if (!wire_take_bytes(wire, BUNDLE_NAME_BYTES_MAX, &bytes) ||
	    !wire_take_bytes(wire, IDENTITY_BUNDLE_BYTES_MAX, ret_contents))
		return false;
	memcpy(name, bytes.data, bytes.size);
	name[bytes.size] = 0;
	return strlen(name) == bytes.size && !strchr(name, '/') && is_bundle_file(name);
}

/* A bundle is installed only if all of it is valid. */
enum err identity_bundle_check(struct bytes bundle, char problem[ENROL_PROBLEM_BYTES])
{
	struct wire wire = wire_of(bundle);
	char name[BUNDLE_NAME_BYTES_MAX + 1];
	struct bytes contents;

	while (wire_left(&wire))
		if (!identity_bundle_next(&wire, name, &contents))
			return problem_say(problem, ERR_MALFORMED,
					   "cannot read the sync files that the other member sent. "
					   "Run the same version of kedge on both members");
	return ERR_OK;
}

bool identity_bundle_find(struct bytes bundle, const char *wanted, struct bytes *ret_contents)
{
	struct wire wire = wire_of(bundle);
	char name[BUNDLE_NAME_BYTES_MAX + 1];

	while (wire_left(&wire) && identity_bundle_next(&wire, name, ret_contents))
		if (!strcmp(name, wanted))
			return true;
	*ret_contents = bytes_of(NULL, 0);
	return false;
}

bool identity_bundle_same_file(struct bytes a, struct bytes b, const char *name)
{
	struct bytes one, other;

	return identity_bundle_find(a, name, &one) == identity_bundle_find(b, name, &other) &&
	       bytes_equal(one, other);
}

static enum err compare(const char *folder, const char *name, struct bytes contents,
			bool *ret_is_same, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer before = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	bool found = false;
	enum err e = file_read(folder, name, &before, &found, problem);

	*ret_is_same = !e && found && bytes_equal(buffer_bytes(&before), contents);
	secret_fini(&before);
	return e;
}

static enum err replace(const char *folder, const char *name, struct bytes contents,
			char problem[ENROL_PROBLEM_BYTES])
{
	bool is_same;
	enum err e = compare(folder, name, contents, &is_same, problem);

	return e || is_same ? e : file_replace(folder, name, contents, problem);
}

static enum err remove_others(const char *folder, struct bytes bundle,
			      char problem[ENROL_PROBLEM_BYTES])
{
	struct dirent **names = NULL;
	int count = 0;
	struct bytes contents;
	enum err e = list(folder, &names, &count, problem);

	for (int i = 0; i < count && !e; i++) {
		if (identity_bundle_find(bundle, names[i]->d_name, &contents))
			continue;
		e = file_remove(folder, names[i]->d_name, problem);
	}
	free_list(names, count);
	return e;
}

/* Ignores renewed certificates and their keys, because a running server reloads them. */
static bool is_same(const struct identity_file *a, const struct site_keys *b)
{
	const struct enrol_identity *one = &a->about, *other = &b->about;

	if (!a->pair.key || !b->count)
		return !a->pair.key && !b->count;
	return !strcmp(one->name, other->name) && one->is_shared == other->is_shared &&
	       !memcmp(&one->cluster, &other->cluster, sizeof(one->cluster)) &&
	       one->hub_count == other->hub_count &&
	       !memcmp(one->hubs, other->hubs, sizeof(one->hubs)) &&
	       site_keys_find(b, a->pair.key) < b->count;
}

static enum err check_unchanged(const char *data_dir, struct bytes expected,
				char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer current = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	enum err e = identity_bundle_gather(data_dir, &current, problem);

	if (!e && !bytes_equal(buffer_bytes(&current), expected))
		e = ERR_AGAIN;
	secret_fini(&current);
	return e;
}

/* After any step, the stored successor belongs to the stored CA, or is the same as that CA. */
static enum err replace_ca(const char *folder, struct bytes ca, char problem[ENROL_PROBLEM_BYTES])
{
	bool is_current = false, is_next = false;
	enum err e = compare(folder, "ca.pem", ca, &is_current, problem);

	if (e || is_current)
		return e;
	e = compare(folder, "ca.next.pem", ca, &is_next, problem);
	if (!e && !is_next)
		e = file_remove(folder, "ca.next.pem", problem);
	return e ? e : file_replace(folder, "ca.pem", ca, problem);
}

static enum err take(const char *data_dir, struct bytes bundle, const struct bytes *expected,
		     char problem[ENROL_PROBLEM_BYTES])
{
	struct wire wire = wire_of(bundle);
	char name[BUNDLE_NAME_BYTES_MAX + 1];
	struct bytes contents;
	enum err e = ERR_OK;
	char folder[PATH_BYTES];
	int lock;

	e = folder_lock(folder_of(data_dir, folder), &lock, problem);
	if (e)
		return e;
	if (expected)
		e = check_unchanged(data_dir, *expected, problem);
	if (!e && identity_bundle_find(bundle, "ca.pem", &contents))
		e = replace_ca(folder, contents, problem);
	while (!e && wire_left(&wire) && identity_bundle_next(&wire, name, &contents))
		e = replace(folder, name, contents, problem);
	if (!e)
		e = remove_others(folder, bundle, problem);
	folder_unlock(lock);
	return e;
}

enum err identity_bundle_take(const char *data_dir, struct bytes bundle,
			      const struct bytes *expected, bool *ret_is_another,
			      char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file before = {0};
	struct site_keys now = {.count = 0};
	char folder[PATH_BYTES], unread[ENROL_PROBLEM_BYTES];
	enum err e = identity_bundle_check(bundle, problem);

	if (!e)
		e = folder_make(data_dir, false, folder, problem);
	*ret_is_another = false;
	if (e)
		return e;
	identity_load(folder, &before, unread); /* a corrupt file is replaced */
	e = take(data_dir, bundle, expected, problem);
	if (!e)
		e = site_keys_load(folder, &now, problem);
	else /* The identity may have been stored before the error. */
		(void)site_keys_load(folder, &now, unread);
	*ret_is_another = (!e || now.count) && !is_same(&before, &now);
	identity_fini(&before);
	site_keys_fini(&now);
	return e;
}

void identity_bundle_follow(const char *data_dir, bool follows)
{
	char path[PATH_BYTES];
	int fd;

	path_join(data_dir, NOTE_FILE, path);
	if (!follows) {
		unlink(path);
		return;
	}
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd >= 0)
		close(fd);
}

bool identity_bundle_is_following(const char *data_dir)
{
	return file_exists(data_dir, NOTE_FILE);
}

enum err identity_bundle_check_leads(const char *data_dir, char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];

	if (!identity_bundle_is_following(data_dir))
		return ERR_OK;
	/* A server cannot record its new role in such a directory. */
	if (faccessat(AT_FDCWD, folder_of(data_dir, folder), W_OK, AT_EACCESS))
		return problem_say(problem, ERR_MALFORMED, "%.300s is not writable: %s", folder,
				   strerror(errno));
	return problem_say(problem, ERR_MALFORMED,
			   "this member is the follower of its pair. Run the command on the "
			   "leader, or run `kedge pair switchover` first");
}

void identity_bundle_fini(struct buffer *bundle)
{
	secret_fini(bundle);
}
