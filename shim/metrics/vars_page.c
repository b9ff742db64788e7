/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/vars_page.h"

#include "api/json.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <sys/resource.h>

static bool write_command(struct buffer *out)
{
	struct buffer words = BUFFER_INIT(SIZE_MAX / 4);
	int error = small_file_take(open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC), &words);
	bool fits = error != ENOMEM && buffer_append(out, BYTES_LITERAL("\"cmdline\": ["));
	const char *at = (const char *)buffer_bytes(&words).data;
	const char *end = at + words.size;

	for (bool is_first = true; fits && at < end; is_first = false) {
		struct bytes word = bytes_of(at, strnlen(at, (size_t)(end - at)));

		fits = (is_first || buffer_append(out, BYTES_LITERAL(","))) &&
		       json_write_string(word, out);
		at += word.size + 1;
	}
	buffer_fini(&words);
	return fits && buffer_append(out, BYTES_LITERAL("],\n"));
}

bool vars_page_write(struct buffer *out)
{
	struct mallinfo2 heap = mallinfo2();
	struct rlimit files = {0};

	getrlimit(RLIMIT_NOFILE, &files);
	return buffer_append(out, BYTES_LITERAL("{\n")) && write_command(out) &&
	       buffer_append_format(out,
				    "\"file_descriptor_limit\": %llu,\n"
				    "\"memstats\": {\"Alloc\":%zu,\"Sys\":%zu,\"HeapAlloc\":%zu,"
				    "\"HeapSys\":%zu,\"HeapIdle\":%zu,\"HeapInuse\":%zu}\n}\n",
				    (unsigned long long)files.rlim_cur, heap.uordblks + heap.hblkhd,
				    heap.arena + heap.hblkhd, heap.uordblks + heap.hblkhd,
				    heap.arena + heap.hblkhd, heap.fordblks,
				    heap.uordblks + heap.hblkhd);
}
