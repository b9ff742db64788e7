/* SPDX-License-Identifier: Apache-2.0 */
/* container.h - how much memory the container or unit of this process may use (cgroups, 1 and 2).
 *
 * libuv 1.44 knows only the first version, and only the outermost group.
 * Threads: any.  Source: the kernel's Documentation/admin-guide/cgroup-v2.rst and cgroup-v1. */
#ifndef SHIM_BASE_CONTAINER_H
#define SHIM_BASE_CONTAINER_H

#include <stdint.h>

/* The lowest limit of its group and of those around it, in bytes; UINT64_MAX: there is none.
 * root: where /proc and /sys stand, "" but in tests. */
uint64_t container_memory_bytes(const char *root);
/* Returns the lower of that limit and the machine's physical memory. */
uint64_t usable_memory_bytes(const char *root);

#endif
