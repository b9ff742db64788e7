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
	"  kedge witness [--listen HOST:PORT] [--data-dir DIR] [--token-file FILE]\n"
	"                [--listen-metrics-urls URLS]\n"
	"      Run a witness.  When the members of an HA pair lose contact, the witness votes\n"
	"      for one of them.  Run it on a third machine that both members can reach.\n"
	"\n"
	"  --listen HOST:PORT          address for members (default " DEFAULT_LISTEN ")\n"
	"  --data-dir DIR              directory for the key and the votes, 16 KiB for each pair\n"
	"                              (default " DEFAULT_FOLDER "); keep it across restarts\n"
	"  --token-file FILE           require the token in FILE to register a pair; FILE is\n"
	"                              created with a random token if it does not exist\n"
	"  --listen-metrics-urls URLS  serve /health and /metrics on these http URLs\n";

int witness_main(int arg_count, char **args)
{
	struct witness_config config = {.listen = DEFAULT_LISTEN, .data_dir = DEFAULT_FOLDER};
	const struct flag flags[] = {
		{"--listen", .value = &config.listen},
		{"--data-dir", .value = &config.data_dir},
		{"--token-file", .value = &config.token_file},
		{"--listen-metrics-urls", .value = &config.metrics_urls},
		{0},
	};
	char *other = flag_take_all(arg_count, args, flags);
	char problem[PAIR_PROBLEM_BYTES] = "";

	if (other && verb_wants_help(1, &other))
		return verb_usage(usage, EXIT_OK);
	if (other) {
		plain_line(stderr, "kedge witness: unknown argument \"%s\"", other);
		fputc('\n', stderr);
		return verb_usage(usage, EXIT_USAGE);
	}
	signal(SIGPIPE, SIG_IGN);
	witness_serve(&config, problem);
	return verb_fail("witness", problem);
}
