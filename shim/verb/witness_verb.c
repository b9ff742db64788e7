/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/config/flag.h"
#include "shim/pair/witness.h"

#include <signal.h>
#include <stdio.h>

#define DEFAULT_LISTEN "0.0.0.0:2393"
#define DEFAULT_FOLDER "kedge-witness"

static const char usage[] =
	"Usage:\n"
	"  kedge witness [--listen HOST:PORT] [--data-dir DIR]\n"
	"      Says which of two boxes may go on when they cannot hear each other.  Runs on a\n"
	"      third machine that both reach: a router, a NAS, any server.  It is asked at no\n"
	"      other time, and needs some 20 KB of disk for each pair.\n"
	"      `kedge pair create --witness HOST:PORT` names it.\n"
	"\n"
	"Without flags: " DEFAULT_LISTEN ", " DEFAULT_FOLDER ".\n"
	"Keep DIR: a witness that has forgotten a pair says nothing until it has learnt of it\n"
	"anew.\n";

int witness_main(int arg_count, char **args)
{
	const char *listen = DEFAULT_LISTEN, *data_dir = DEFAULT_FOLDER;
	const struct flag flags[] = {
		{"--listen", .value = &listen}, {"--data-dir", .value = &data_dir}, {0}};
	char *other = flag_take_all(arg_count, args, flags);
	char problem[PAIR_PROBLEM_BYTES] = "";

	if (other && verb_wants_help(1, &other))
		return verb_usage(usage, EXIT_OK);
	if (other) {
		plain_line(stderr, "kedge witness: \"%s\" is not understood", other);
		fputc('\n', stderr);
		return verb_usage(usage, EXIT_USAGE);
	}
	signal(SIGPIPE, SIG_IGN);
	witness_serve(listen, data_dir, problem);
	return verb_fail("witness", problem);
}
