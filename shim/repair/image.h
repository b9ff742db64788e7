/* SPDX-License-Identifier: Apache-2.0 */
/* image.h - reads the pages of a database and its WAL without SQLite, whatever their damage.
 *
 * A single flipped bit in a page or in a frame of the WAL is corrected by its checksum.  A "hole"
 * is a part of the WAL that cannot be corrected and that committed frames follow.  A damaged frame
 * is no hole if its page number is certain and a later commit has replaced that page.
 *
 * If the newest frame of a page is damaged but still names the page, IMAGE_NEWEST returns it as a
 * damaged page.  If a checkpoint has passed a hole, the file is newer than IMAGE_BEFORE_HOLE, and
 * that view mixes both states.  If it has passed all surviving commits, IMAGE_NEWEST is the file.
 *
 * Ownership: image_open(), then image_close(), which accepts NULL.  Nothing is written.
 * Threads: one.  The process must not have the database open in SQLite, because closing any
 * descriptor of a file drops the process's locks on it. */
#ifndef SHIM_REPAIR_IMAGE_H
#define SHIM_REPAIR_IMAGE_H

#include "shim/base/err.h"
#include "shim/base/limits.h"

#include <stdbool.h>
#include <stdint.h>

struct image;

enum image_view {
	IMAGE_NEWEST,	   /* with every committed frame that is intact, also after a hole */
	IMAGE_BEFORE_HOLE, /* with the commits before the first hole */
	IMAGE_FILE,	   /* the database file alone */
};

enum page_quality {
	QUALITY_INTACT,
	QUALITY_CORRECTED, /* one bit was wrong, and the returned page is right */
	QUALITY_DAMAGED,   /* the page is returned as it is, with zeros for unreadable parts */
};

struct image_facts {
	bool has_hole;	    /* some pages of IMAGE_NEWEST may be outdated */
	bool has_lost_tail; /* there is evidence of commits after those of IMAGE_NEWEST */
	int64_t corrected_frames;
};

enum err image_open(const char *db_path, struct image **ret_image);
void image_close(struct image *image);
/* From now on, a page without a valid checksum counts as intact, as it would after adopt(). */
void image_trust_foreign_pages(struct image *image);

struct image_facts image_facts(const struct image *image);
/* By the last commit of the view, or else by the size of the file, rounded up. */
uint32_t image_page_count(const struct image *image, enum image_view view);
/* Pages count from 1.  A page that does not exist, or that gives an I/O error, is damaged. */
enum page_quality image_read(struct image *image, enum image_view view, uint32_t number,
			     uint8_t page[DB_PAGE_BYTES]);

#endif
