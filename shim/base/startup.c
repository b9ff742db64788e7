/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/startup.h"

#include "shim/base/small_file.h"

#include <link.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <unistd.h>

/* Where it is not known, nothing is lost by a yes. */
static bool is_debugged(void)
{
	return small_file_number("/proc/self/status", "\nTracerPid:", 1) != 0;
}

/* Segments without the right to write are as in the file: relocated data lies in others. */
static int give_back_object(struct dl_phdr_info *object, size_t size, void *context)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);

	(void)size;
	(void)context;
	for (unsigned i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *part = &object->dlpi_phdr[i];
		size_t from = (object->dlpi_addr + part->p_vaddr) & ~(page - 1);
		size_t to = (object->dlpi_addr + part->p_vaddr + part->p_memsz + page - 1) &
			    ~(page - 1);

		if (part->p_type == PT_LOAD && !(part->p_flags & PF_W))
			madvise((void *)from, to - from, MADV_DONTNEED);
	}
	return 0;
}

void startup_give_back(void)
{
	if (!is_debugged())
		dl_iterate_phdr(give_back_object, NULL);
}
