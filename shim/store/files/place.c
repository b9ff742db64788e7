/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/place.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>

#define LOOK_NS (10 * NS_PER_SECOND)

/* Held for writing while a file is replaced, so that nobody sees the new file in the old place. */
static pthread_rwlock_t lock = PTHREAD_RWLOCK_INITIALIZER;

static bool matches(const struct place *place, const struct stat *status)
{
	return status->st_dev == place->device && status->st_ino == place->inode;
}

bool place_holds(const struct place *place, const char *db_path)
{
	struct stat status;
	bool holds;

	pthread_rwlock_rdlock(&lock);
	holds = !stat(db_path, &status) && matches(place, &status);
	pthread_rwlock_unlock(&lock);
	return holds;
}

bool place_is_file(const struct place *place, int fd)
{
	struct stat status;
	bool is_file;

	pthread_rwlock_rdlock(&lock);
	is_file = fstat(fd, &status) || matches(place, &status);
	pthread_rwlock_unlock(&lock);
	return is_file;
}

bool place_replace(struct place *place, const char *db_path, const char *successor_path)
{
	struct stat successor;
	bool is_replaced;

	errno = ESTALE;
	if (!place_holds(place, db_path) || stat(successor_path, &successor))
		return false;
	pthread_rwlock_wrlock(&lock);
	is_replaced = !rename(successor_path, db_path);
	if (is_replaced) {
		place->device = successor.st_dev;
		place->inode = successor.st_ino;
	}
	pthread_rwlock_unlock(&lock);
	return is_replaced;
}

void place_note(struct place *place, const char *db_path)
{
	struct stat status = {0};

	(void)stat(db_path, &status); /* without it nothing holds, which will be said */
	*place = (struct place){.device = status.st_dev, .inode = status.st_ino};
}

enum err place_check(const struct place *place, const char *db_path)
{
	return place_holds(place, db_path)
		       ? ERR_OK
		       : fault(ERR_STORAGE,
			       "%s is not the file that this server has open: a disk was mounted "
			       "over its directory, or the file was deleted, moved or replaced",
			       db_path);
}

void place_watch(struct place *place, const char *db_path, int64_t now_ns)
{
	if (place->is_lost || now_ns < place->next_ns)
		return;
	place->next_ns = now_ns + LOOK_NS;
	place->is_lost = !place_holds(place, db_path);
	if (place->is_lost)
		log_error("the database is no longer at its path: a disk was mounted over its "
			  "directory, or the file was deleted, moved or replaced. New writes go to "
			  "a file that the next start will not find. Do not stop kedge yet, "
			  "because it may have the only copy open. Run `kedge status` for the "
			  "remedy",
			  LOG_STRING("file", db_path));
}
