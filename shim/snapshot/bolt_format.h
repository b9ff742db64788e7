/* SPDX-License-Identifier: Apache-2.0 */
/* bolt_format.h - the layout of a bbolt file, as defined in bbolt's internal/common.
 *
 * All numbers are little endian, as on the machines that etcd runs on.  Pages 0 and 1 are meta
 * pages, which point to the root of the tree.  The newer valid one applies. */
#ifndef SHIM_SNAPSHOT_BOLT_FORMAT_H
#define SHIM_SNAPSHOT_BOLT_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#define BOLT_MAGIC 0xed0cdaedu
#define BOLT_VERSION 2

/* A page.  The numbers in the comments are the sizes of fields in bytes. */
#define BOLT_HEAD_BYTES 16    /* page number 8, kind 2, elements 2, overflow pages 4 */
#define BOLT_ELEMENT_BYTES 16 /* the keys and values follow the last element */
#define BOLT_IS_BRANCH 1      /* element: offset 4, key size 4, page 8 */
#define BOLT_IS_LEAF 2	      /* element: flags 4, offset 4, key size 4, value size 4 */
#define BOLT_IS_META 4
#define BOLT_IS_FREE_LIST 16 /* element: page 8 */

/* A meta page, after its header: magic 4, version 4, page size 4, flags 4, root page 8, sequence 8,
 * free list 8, page count 8, transaction 8, checksum 8. */
#define BOLT_META_BYTES 64
#define BOLT_META_SUMMED_BYTES 56

#define BOLT_ELEMENT_IS_BUCKET 1
#define BOLT_BUCKET_BYTES 16 /* root page 8 (0: an inline page follows), sequence 8 */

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

/* Numbers in etcd's keys and values are big endian, as are those in SQLite's header. */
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
