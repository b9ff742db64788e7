/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/problem.h"

#include <openssl/err.h>
#include <stdio.h>

enum err problem_no_memory(char problem[ENROL_PROBLEM_BYTES])
{
	return problem_say(problem, fault(ERR_NOMEM, "site identities"),
			   "out of memory. Give the process more memory and try again");
}

enum err problem_of_openssl(char problem[ENROL_PROBLEM_BYTES], const char *what)
{
	const char *reason = ERR_reason_error_string(ERR_peek_error());

	reason = reason ? reason : "no reason given";
	ERR_clear_error();
	return problem_say(problem, fault(ERR_STORAGE, "OpenSSL cannot %s: %s", what, reason),
			   "OpenSSL cannot %s: %s. Check the OpenSSL 3 installation with `openssl "
			   "ecparam -name prime256v1 -genkey`",
			   what, reason);
}
