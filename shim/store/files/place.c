/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/place.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"

#include <sys/stat.h>

#define LOOK_NS (10 * NS_PER_SECOND)

bool place_holds(const struct place *place, const char *db_path)
{
	struct stat status;

	return !stat(db_path, &status) && status.st_dev == place->device &&
	       status.st_ino == place->inode;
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
			       "over its directory, or the file was moved or replaced",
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
			  "directory, or the file was moved or replaced. New writes go to a file "
			  "that the next start will not find. Do not stop kedge yet, because it "
			  "may have the only copy open. Run `kedge status` for the remedy",
			  LOG_STRING("file", db_path));
}
