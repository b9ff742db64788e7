/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/join_proxy.h"

#include "shim/app/config/config.h"
#include "sync/link/proxy.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void choose(char to[PATH_MAX], const char *flag, const char *variable, const char *in_file)
{
	const char *value = flag ? flag : getenv(variable);

	snprintf(to, PATH_MAX, "%s", value && value[0] ? value : in_file);
}

bool join_proxy_configure(const char *url, const char *credentials_file, const char *config_file,
			  char problem[ENROL_PROBLEM_BYTES])
{
	static char chosen_url[PATH_MAX], chosen_file[PATH_MAX]; /* proxy_configure() keeps them */
	struct findings findings = {0};
	struct config config;
	const char *fault;

	if (!config_init(&config)) {
		snprintf(problem, ENROL_PROBLEM_BYTES, "out of memory");
		return false;
	}
	if (!access(config_file, F_OK))
		config_load_file(&config, config_file, &findings);
	choose(chosen_url, url, "ETCD_SYNC_PROXY", config.sync_proxy);
	choose(chosen_file, credentials_file, "ETCD_SYNC_PROXY_CREDENTIALS_FILE",
	       config.sync_proxy_credentials_file);
	findings_fini(&findings);
	config_fini(&config);
	fault = proxy_check_option(chosen_url);
	if (fault)
		snprintf(problem, ENROL_PROBLEM_BYTES, "cannot use sync-proxy: %s", fault);
	else
		proxy_configure(chosen_url, chosen_file);
	return !fault;
}
