/* SPDX-License-Identifier: Apache-2.0 */
/* bolt_format.h - what a bbolt file consists of, for who reads and who writes one.
 *
 * All numbers are little endian, as on all machines that etcd runs on.  Page 0 and page 1 say where
 * the tree begins, and the newer one that is whole counts.  Source: bbolt, internal/common. */
#ifndef SHIM_COPY_BOLT_FORMAT_H
#define SHIM_COPY_BOLT_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#define BOLT_MAGIC 0xed0cdaedu
#define BOLT_VERSION 2

/* Of a page: */
#define BOLT_HEAD_BYTES 16    /* number 8, kind 2, elements 2, further pages 4 */
#define BOLT_ELEMENT_BYTES 16 /* each; their keys and values follow behind the last */
#define BOLT_IS_BRANCH 1      /* elements: place 4, key size 4, page 8 */
#define BOLT_IS_LEAF 2	      /* elements: flags 4, place 4, key size 4, value size 4 */
#define BOLT_IS_META 4
#define BOLT_IS_FREE_LIST 16 /* elements: pages, 8 each */

/* Of one of the first two, behind its head: magic 4, version 4, page size 4, flags 4; root page 8,
 * sequence 8; free list 8, end of all pages 8, transaction 8, sum 8. */
#define BOLT_META_BYTES 64
#define BOLT_META_SUMMED_BYTES 56

#define BOLT_ELEMENT_IS_BUCKET 1
#define BOLT_BUCKET_BYTES 16 /* root page, or 0: the page follows here; sequence */

static inline uint64_t bolt_sum(const uint8_t *from) /* FNV-1a */
{
	uint64_t sum = UINT64_C(0xcbf29ce484222325);

	for (size_t i = 0; i < BOLT_META_SUMMED_BYTES; i++)
		sum = (sum ^ from[i]) * UINT64_C(0x100000001b3);
	return sum;
}

static inline uint64_t bolt_number(const uint8_t *from, size_t bytes)
{
	uint64_t value = 0;

	for (size_t i = 0; i < bytes; i++)
		value |= (uint64_t)from[i] << (8 * i);
	return value;
}

/* In keys and values numbers are big endian, as SQLite's are in its header. */
static inline uint64_t big_endian(const uint8_t *from, size_t bytes)
{
	uint64_t value = 0;

	for (size_t i = 0; i < bytes; i++)
		value = value << 8 | from[i];
	return value;
}

static inline uint8_t *bolt_put(uint8_t *to, uint64_t value, size_t bytes)
{
	for (size_t i = 0; i < bytes; i++)
		to[i] = (uint8_t)(value >> (8 * i));
	return to + bytes;
}

#endif
