/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/read_error.h"

#include <stdatomic.h>

static atomic_bool has_occurred;

bool read_error_note(bool has_failed)
{
	if (has_failed)
		atomic_store(&has_occurred, true);
	return has_failed;
}

bool read_error_has_occurred(void)
{
	return atomic_load(&has_occurred);
}
