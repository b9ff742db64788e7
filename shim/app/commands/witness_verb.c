/* SPDX-License-Identifier: Apache-2.0 */
/* witness_verb.c - `kedge witness`. */
#include "shim/app/cli/verb.h"

#include "shim/app/runtime/systemd.h"
#include "shim/pair/witness/witness.h"

#include <signal.h>

#define DEFAULT_LISTEN "0.0.0.0:2393"
#define DEFAULT_DATA_DIR "kedge-witness"

static struct systemd systemd;

static void report_ready(void)
{
	systemd_notify(&systemd, "READY=1");
}

int witness_run(const struct invocation *call)
{
	const char *listen = invocation_text(call, "--listen");
	const char *data_dir = invocation_text(call, "--data-dir");
	const struct witness_config config = {
		.listen = listen ? listen : DEFAULT_LISTEN,
		.data_dir = data_dir ? data_dir : DEFAULT_DATA_DIR,
		.token_file = invocation_text(call, "--token-file"),
		.metrics_urls = invocation_text(call, "--listen-metrics-urls"),
		.on_ready = report_ready,
	};
	char problem[PAIR_PROBLEM_BYTES] = "";

	signal(SIGPIPE, SIG_IGN);
	systemd_init(&systemd);
	witness_serve(&config, problem);
	systemd_fini(&systemd);
	return verb_cannot(problem, "run the witness");
}
