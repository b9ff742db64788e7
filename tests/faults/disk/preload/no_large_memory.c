/* SPDX-License-Identifier: Apache-2.0 */
/* no_large_memory.c - for LD_PRELOAD: realloc() of 4 MiB or more fails while the
 * file that NO_MEMORY names exists. */
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

#define LARGE_BYTES (4 << 20)

void *realloc(void *memory, size_t size)
{
	static void *(*real)(void *, size_t);

	if (!real)
		real = dlsym(RTLD_NEXT, "realloc");
	if (size >= LARGE_BYTES && !access(getenv("NO_MEMORY"), F_OK))
		return NULL;
	return real(memory, size);
}
