/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/doctor/systemctl.h"

#include "shim/app/doctor/bounded.h"
#include "shim/base/slice.h"

#include <unistd.h>

#define TIMEOUT_S 1000 /* more than kedge.service allows for a stop and a start */

bool systemctl_is_available(void)
{
	return !access("/run/systemd/system", F_OK);
}

bool systemctl_run(const char *verb, const char *unit, char problem[PROBLEM_BYTES])
{
	const char *const words[] = {"systemctl", verb, unit, NULL};
	struct buffer output = BUFFER_INIT(PROBLEM_BYTES);
	bool ok = !bounded_command(TIMEOUT_S, words, &output);
	struct bytes line = output.size ? slice_until(buffer_bytes(&output), '\n')
					: BYTES_LITERAL("it gave no reason");

	if (!ok)
		problem_say(problem, ERR_STORAGE, "`systemctl %s%s%s` failed: %.*s", verb,
			    unit ? " " : "", unit ? unit : "", (int)line.size,
			    (const char *)line.data);
	buffer_fini(&output);
	return ok;
}
