/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/keys.h"

#include "shim/base/buffer.h"
#include "shim/base/problem.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"

#include <stdlib.h>
#include <sys/param.h>

#define KEY_BYTES_MAX (16 * 1024 * 1024)
#define FIRST_KEYS 16 /* of which nobody knows yet how big they are */

/* Up to the first key that is behind all that begin with it; end: memory for that, to be freed. */
static bool set_range(struct range_op *op, const char *prefix, uint8_t **ret_end)
{
	size_t size = strlen(prefix);
	uint8_t *end = *ret_end = (uint8_t *)strdup(prefix);

	if (!end)
		return false;
	op->key = size ? bytes_of_string(prefix) : BYTES_LITERAL("\0");
	while (size && end[size - 1] == 0xff)
		size--;
	if (size)
		end[size - 1]++;
	op->end = size ? bytes_of(end, size) : BYTES_LITERAL("\0");
	return true;
}

static enum err failed(enum status status, int64_t revision, char *problem)
{
	if (status == STATUS_OUT_OF_RANGE)
		return problem_say(
			problem, ERR_COMPACTED,
			"etcd compacted revision %lld while kedge was reading it. For an import, "
			"stop the apiservers and start again, or import a snapshot",
			(long long)revision);
	return status == STATUS_UNAVAILABLE ? ERR_STOPPED : ERR_MALFORMED;
}

/* One question about the whole prefix, whose answer is small. */
static enum err ask(struct etcd_client *client, const char *prefix, struct range_op op,
		    struct range_result *ret_result, char *problem)
{
	struct etcd_page page = {.capacity = 0};
	uint8_t *end;
	enum status status;

	if (!set_range(&op, prefix, &end))
		return problem_say(problem, fault(ERR_NOMEM, "a prefix"), "out of memory");
	status = etcd_range(client, &op, &page, problem);
	free(end);
	*ret_result = page.result;
	ret_result->kvs = NULL;
	etcd_page_fini(&page);
	return status == STATUS_OK ? ERR_OK : failed(status, 0, problem);
}

enum err keys_count(struct etcd_client *client, const char *prefix, int64_t *ret_revision,
		    int64_t *ret_count, char problem[STORE_PROBLEM_BYTES])
{
	struct range_result result = {.count = 0};
	enum err e = ask(client, prefix, (struct range_op){.count_only = true}, &result, problem);

	if (!e) {
		*ret_revision = result.revision;
		*ret_count = result.count;
	}
	return e;
}

enum err keys_written(struct etcd_client *client, const char *prefix, int64_t revision,
		      bool *ret_written, char problem[STORE_PROBLEM_BYTES])
{
	struct range_result result = {.count = 0};
	enum err e = ask(
		client, prefix,
		(struct range_op){.min_mod_revision = revision + 1, .keys_only = true, .limit = 1},
		&result, problem);

	if (!e)
		*ret_written = result.kv_count > 0;
	return e;
}

/* Hands on the keys of a page, and gives the size of all. */
static enum err page_give(const struct etcd_page *page, const struct keys_taker *taker,
			  size_t *ret_bytes, char *problem)
{
	size_t bytes = 0;
	enum err e = ERR_OK;

	for (size_t i = 0; i < page->result.kv_count && !e; i++) {
		const struct kv *kv = &page->result.kvs[i];

		bytes += kv->key.size + kv->value.size;
		e = taker->key(taker->context, kv, problem);
	}
	*ret_bytes = bytes;
	return e;
}

static int64_t next_limit(int64_t limit, size_t count, size_t bytes)
{
	int64_t wanted = count ? (int64_t)(PAGE_BYTES_WANTED / (bytes / count + 1)) : 1;

	wanted = wanted > 4 * limit ? 4 * limit : wanted;
	return wanted > KEYS_IN_PAGE_MAX ? KEYS_IN_PAGE_MAX : wanted < 1 ? 1 : wanted;
}

/* The next page begins right behind the last key: with a NUL appended. */
static bool key_after(struct buffer *next, const struct etcd_page *page)
{
	next->size = 0;
	return buffer_append(next, page->result.kvs[page->result.kv_count - 1].key) &&
	       buffer_append(next, BYTES_LITERAL("\0"));
}

/* An etcd on a slow disk may not read a whole page in time.  To start again would discard all
 * earlier pages and fail in the same way, so this page and all later ones get smaller. */
static enum status page_read(struct etcd_client *client, struct range_op *op, int64_t *limit_max,
			     struct etcd_page *page, char *problem)
{
	for (;;) {
		enum status status = etcd_range(client, op, page, problem);

		if (status != STATUS_DEADLINE_EXCEEDED || op->limit <= 1)
			return status;
		op->limit = *limit_max = MAX(op->limit / 4, 1);
		problem[0] = 0;
	}
}

static enum err pages_read(struct etcd_client *client, struct range_op *op,
			   const struct keys_taker *taker, struct etcd_page *page, char *problem)
{
	struct buffer next = BUFFER_INIT(KEY_BYTES_MAX);
	int64_t limit_max = KEYS_IN_PAGE_MAX;
	enum err e = ERR_OK;

	do {
		enum status status = page_read(client, op, &limit_max, page, problem);
		size_t bytes = 0;

		if (status != STATUS_OK)
			e = failed(status, op->revision, problem);
		else
			e = page_give(page, taker, &bytes, problem);
		if (e || !page->result.kv_count)
			break;
		op->limit = next_limit(op->limit, page->result.kv_count, bytes);
		op->limit = MIN(op->limit, limit_max);
		if (!key_after(&next, page))
			e = problem_say(problem, fault(ERR_NOMEM, "a key"), "out of memory");
		op->key = buffer_bytes(&next);
	} while (!e && page->result.more);
	buffer_fini(&next);
	return e;
}

static enum err read_all(struct etcd_client *client, const char *prefix, struct range_op op,
			 const struct keys_taker *taker, char *problem)
{
	struct etcd_page page = {.capacity = 0};
	uint8_t *end;
	enum err e;

	if (!set_range(&op, prefix, &end))
		return problem_say(problem, fault(ERR_NOMEM, "a prefix"), "out of memory");
	op.limit = FIRST_KEYS;
	e = pages_read(client, &op, taker, &page, problem);
	etcd_page_fini(&page);
	free(end);
	return e;
}

enum err keys_read(struct etcd_client *client, const char *prefix, int64_t revision,
		   const struct keys_taker *taker, char problem[STORE_PROBLEM_BYTES])
{
	return read_all(client, prefix, (struct range_op){.revision = revision}, taker, problem);
}

enum err keys_list(struct etcd_client *client, const char *prefix, int64_t revision,
		   const struct keys_taker *taker, char problem[STORE_PROBLEM_BYTES])
{
	return read_all(client, prefix, (struct range_op){.revision = revision, .keys_only = true},
			taker, problem);
}

enum status keys_get(struct etcd_client *client, struct bytes key, int64_t revision,
		     struct kv *ret_kv, char problem[STORE_PROBLEM_BYTES])
{
	const struct range_op op = {.key = key, .revision = revision};
	struct etcd_page page = {.capacity = 0};
	enum status status = etcd_range(client, &op, &page, problem);

	*ret_kv = status == STATUS_OK && page.result.kv_count ? page.result.kvs[0]
							      : (struct kv){.mod_revision = 0};
	etcd_page_fini(&page);
	return status;
}

enum err keys_swap(struct etcd_client *client, struct bytes key, struct bytes value,
		   int64_t *revision, char problem[STORE_PROBLEM_BYTES])
{
	const struct etcd_condition unchanged = {.key = key, .mod_revision = *revision};
	const struct kv put = {.key = key, .value = value};
	const struct etcd_txn txn = {
		.conditions = &unchanged, .condition_count = 1, .puts = &put, .put_count = 1};
	struct etcd_txn_answer answer;

	if (etcd_txn(client, &txn, NULL, &answer, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	if (!answer.is_done)
		return problem_say(problem, ERR_AGAIN,
				   "cannot write %.*s: another client has changed it. Try again",
				   (int)key.size, (const char *)key.data);
	*revision = answer.revision;
	return ERR_OK;
}
