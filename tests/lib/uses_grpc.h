/* SPDX-License-Identifier: Apache-2.0 */
/* uses_grpc.h - hides gRPC's library from the thread sanitizer, which cannot see its locks.
 * Include it in one file of a test program. */
#ifndef TESTS_LIB_USES_GRPC_H
#define TESTS_LIB_USES_GRPC_H

#ifdef __SANITIZE_THREAD__
const char *__tsan_default_options(void);
const char *__tsan_default_options(void)
{
	return "ignore_noninstrumented_modules=1";
}
#endif

#endif
