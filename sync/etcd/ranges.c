/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/ranges.h"

#include "shim/base/buffer.h"
#include "shim/base/limits.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/txn.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define FIRST_PAGE_KEYS 16
#define RESULTS_BYTES_MAX MIB /* of one page, without its keys and values */

struct open_range {
	struct key_span span;
	int64_t left; /* keys that have yet to be read */
};

struct ranges_reader {
	struct etcd_client *client;
	const struct ranges_job *job;
	char *problem;
	size_t window_max;
	int64_t page_keys;
	/* The window is the part of the job's ranges that is being read. */
	size_t window_start;
	size_t window_size;
	struct open_range window[RANGES_PER_TXN];
	/* A page can end inside a range.  The next page continues that range at the cursor. */
	const struct open_range *continued;
	struct buffer cursor;
	/* The transaction. */
	size_t op_count;
	struct open_range *asked[RANGES_PER_TXN];
	struct range_op ops[RANGES_PER_TXN];
	struct range_result results[RANGES_PER_TXN];
	struct arena arena;
};

void key_span_format(struct key_span *span, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(span->key, sizeof(span->key), format, arguments);
	va_end(arguments);
	span->key_size = strlen(span->key);
	span->end_size = 0;
	if (!span->key_size || span->key[span->key_size - 1] != '/')
		return;
	span->end_size = span->key_size;
	memcpy(span->end, span->key, span->key_size);
	span->end[span->end_size - 1]++;
}

/* Adds a range to the transaction.  A limit of 0 only counts its keys. */
static void add_op(struct ranges_reader *reader, struct open_range *range, int64_t limit)
{
	const struct key_span *span = &range->span;

	reader->asked[reader->op_count] = range;
	reader->ops[reader->op_count++] = (struct range_op){
		.key = range == reader->continued ? buffer_bytes(&reader->cursor)
						  : bytes_of(span->key, span->key_size),
		.end = bytes_of(span->end, span->end_size),
		.revision = reader->job->revision,
		.limit = limit,
		.count_only = !limit,
		.keys_only = reader->job->keys_only,
	};
}

static enum status take_result(struct ranges_reader *reader, size_t op)
{
	const struct range_result *result = &reader->results[op];
	struct open_range *range = reader->asked[op];
	size_t index = reader->window_start + (size_t)(range - reader->window);

	/* The count and the page have one revision, so every key that was counted must arrive. */
	if ((int64_t)result->kv_count != reader->ops[op].limit)
		return client_not_understood(reader->client, reader->problem);
	if (reader->ops[op].count_only) {
		range->left = reader->job->first_only && result->count ? 1 : result->count;
		return STATUS_OK;
	}
	for (size_t i = 0; i < result->kv_count; i++)
		if (!reader->job->take(reader->job->context, index, &result->kvs[i]))
			return STATUS_CANCELLED;
	range->left -= reader->ops[op].limit;
	reader->continued = range;
	reader->cursor.size = 0;
	if (!buffer_append(&reader->cursor, result->kvs[result->kv_count - 1].key) ||
	    !buffer_append(&reader->cursor, bytes_of("", 1)))
		return client_no_memory(reader->problem);
	return STATUS_OK;
}

static enum status run_txn(struct ranges_reader *reader, size_t *ret_bytes)
{
	struct bytes answer = {0};
	enum status status = etcd_txn_ranges(reader->client, reader->ops, reader->op_count, &answer,
					     reader->problem);

	arena_reset(&reader->arena);
	if (status == STATUS_OK &&
	    !etcd_txn_results(answer, reader->op_count, &reader->arena, reader->results))
		status = client_not_understood(reader->client, reader->problem);
	for (size_t op = 0; status == STATUS_OK && op < reader->op_count; op++)
		status = take_result(reader, op);
	reader->op_count = 0;
	*ret_bytes = answer.size;
	return status;
}

static enum status open_window(struct ranges_reader *reader)
{
	const struct ranges_job *job = reader->job;
	size_t left = job->count - reader->window_start, bytes;
	enum status status;

	reader->continued = NULL;
	do { /* INVALID_ARGUMENT means that the server's --max-txn-ops is lower. */
		reader->window_size = left < reader->window_max ? left : reader->window_max;
		for (size_t i = 0; i < reader->window_size; i++) {
			job->describe(job->context, reader->window_start + i,
				      &reader->window[i].span);
			add_op(reader, &reader->window[i], 0);
		}
		status = run_txn(reader, &bytes);
	} while (status == STATUS_INVALID_ARGUMENT && (reader->window_max /= 2));
	return status;
}

static void resize_pages(struct ranges_reader *reader, int64_t keys, size_t bytes)
{
	int64_t fitting = (int64_t)PAGE_BYTES_WANTED / ((int64_t)bytes / keys + 1) + 1;

	reader->page_keys *= 2;
	if (reader->page_keys > fitting)
		reader->page_keys = fitting;
	if (reader->page_keys > RANGES_PAGE_KEYS_MAX)
		reader->page_keys = RANGES_PAGE_KEYS_MAX;
}

static enum status read_window(struct ranges_reader *reader)
{
	for (;;) {
		int64_t room = reader->page_keys;
		enum status status;
		size_t bytes;

		for (size_t i = 0; room && i < reader->window_size; i++) {
			int64_t limit =
				reader->window[i].left < room ? reader->window[i].left : room;

			if (limit)
				add_op(reader, &reader->window[i], limit);
			room -= limit;
		}
		if (!reader->op_count)
			return STATUS_OK;
		status = run_txn(reader, &bytes);
		if (status != STATUS_OK)
			return status;
		resize_pages(reader, reader->page_keys - room, bytes);
	}
}

enum status ranges_read(struct etcd_client *client, const struct ranges_job *job,
			char problem[STORE_PROBLEM_BYTES])
{
	struct ranges_reader *reader = calloc(1, sizeof(*reader));
	enum status status = STATUS_OK;

	if (!reader)
		return client_no_memory(problem);
	reader->client = client;
	reader->job = job;
	reader->problem = problem;
	reader->window_max = RANGES_PER_TXN;
	reader->page_keys = FIRST_PAGE_KEYS;
	reader->cursor = BUFFER_INIT(INT32_MAX);
	arena_init(&reader->arena, RESULTS_BYTES_MAX);
	while (status == STATUS_OK && reader->window_start < job->count) {
		status = open_window(reader);
		if (status == STATUS_OK)
			status = read_window(reader);
		reader->window_start += reader->window_size;
	}
	buffer_fini(&reader->cursor);
	arena_fini(&reader->arena);
	free(reader);
	return status;
}
