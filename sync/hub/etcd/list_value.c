/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/list_value.h"

#include "shim/base/problem.h"
#include "sync/etcd/keys.h"

#include <assert.h>
#include <zstd.h>

#define LEVEL 3

static_assert(ENROL_PROBLEM_BYTES >= STORE_PROBLEM_BYTES, "the client's words fit");

static bool is_packed(struct bytes value)
{
	static const uint8_t magic[] = {0x28, 0xb5, 0x2f, 0xfd};

	return value.size >= sizeof(magic) && !memcmp(value.data, magic, sizeof(magic));
}

bool list_value_make(struct bytes text, struct buffer *value)
{
	size_t bound = ZSTD_compressBound(text.size), size;

	if (text.size <= LIST_TEXT_BYTES_MAX)
		return buffer_append(value, text);
	if (!buffer_reserve(value, bound))
		return false;
	size = ZSTD_compress(buffer_end(value), bound, text.data, text.size, LEVEL);
	if (ZSTD_isError(size))
		return false;
	value->size += size;
	return true;
}

bool list_value_read(struct bytes value, struct buffer *text)
{
	unsigned long long size;

	if (!is_packed(value))
		return buffer_append(text, value);
	size = ZSTD_getFrameContentSize(value.data, value.size);
	if (size > text->bytes_max || !buffer_reserve(text, size) ||
	    ZSTD_decompress(buffer_end(text), size, value.data, value.size) != size)
		return false;
	text->size += size;
	return true;
}

/* --- reading and writing the key -------------------------------------------------------------- */

static enum err read_list(void *client, struct buffer *text, int64_t *ret_revision,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct kv found;

	if (keys_get(client, BYTES_LITERAL(LIST_KEY), 0, &found, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	if (!list_value_read(found.value, text))
		return problem_say(problem, ERR_DAMAGED, LIST_KEY " cannot be read");
	*ret_revision = found.mod_revision;
	return ERR_OK;
}

static enum err write_list(void *client, struct bytes text, int64_t *revision,
			   char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer value = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	enum err e;

	if (list_value_make(text, &value))
		e = keys_swap(client, BYTES_LITERAL(LIST_KEY), buffer_bytes(&value), revision,
			      problem);
	else
		e = problem_say(problem, fault(ERR_NOMEM, "a list of sites"), "out of memory");
	if (e == ERR_AGAIN)
		problem[0] = 0; /* The caller merges the lists and retries. */
	buffer_fini(&value);
	return e;
}

struct enrol_place list_value_place(struct etcd_client *client)
{
	return (struct enrol_place){.read = read_list, .write = write_list, .context = client};
}
