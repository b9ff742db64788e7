/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - the entry point.  Under the name `etcd` the program is the server, as launchers expect.
 */
#include "shim/app/commands/command.h"
#include "shim/app/serve/serve.h"

#include <openssl/crypto.h>
#include <string.h>

int main(int arg_count, char **args)
{
	/* A detached thread, such as a request to a witness, may still use OpenSSL at the exit. */
	OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
	if (!strcmp(basename(args[0]), "etcd"))
		return serve_main(arg_count - 1, args + 1);
	return command_main(arg_count - 1, args + 1);
}
