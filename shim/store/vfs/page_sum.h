/* SPDX-License-Identifier: Apache-2.0 */
/* page_sum.h - the checksum in a page of the database file, and what a wrong one tells.
 *
 * The last PAGE_SUM_BYTES of a page, which SQLite leaves alone (its "reserved" bytes), are the
 * CRC-32C (little endian) of the page number and of all bytes before them.
 *
 * Another program that writes pages leaves there what it found: zeros in a page that is new, or
 * that came from the WAL, else the sum of the page as it had read it.  A disk or a memory that
 * flips a bit leaves a page that fits again when the bit is flipped back; of the pages that others
 * wrote that is so by chance for one in 260,000, and never where there are zeros. */
#ifndef SHIM_STORE_VFS_PAGE_SUM_H
#define SHIM_STORE_VFS_PAGE_SUM_H

#include "shim/base/limits.h"

#include <stdbool.h>
#include <stdint.h>

#define PAGE_SUM_BYTES 4
#define PAGE_SUMMED_BYTES (DB_PAGE_BYTES - PAGE_SUM_BYTES)

enum page_state {
	PAGE_SOUND,
	PAGE_FOREIGN, /* its sum is none of this page: ask what is in it */
	PAGE_FLIPPED, /* but for one bit it is as it was written */
};

void page_sum_set(uint8_t *page, int64_t number);
bool page_sum_fits(const uint8_t *page, int64_t number);
enum page_state page_state(const uint8_t *page, int64_t number);
/* The one page number for which the checksum would be right; 0 if the page has no checksum. */
uint32_t page_sum_number(const uint8_t *page);
/* Restores a page that is PAGE_FLIPPED.  Returns false and changes nothing for any other page. */
bool page_sum_correct(uint8_t *page, int64_t number);

#endif
