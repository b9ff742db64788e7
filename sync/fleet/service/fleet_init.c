/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/fleet_init.h"

#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "sync/twin/apiserver/apiserver_port.h"

int fleet_init_run(const struct invocation *call)
{
	struct apiserver_files files = {.lock_fd = -1};
	struct apiserver_port port;
	int status = apiserver_port_parse(&port, call);

	log_configure(LOG_WARN, true);
	if (!status)
		status = apiserver_files_open(&files, invocation_text(call, "--dir"));
	if (!status)
		status = apiserver_files_write(&files, "fleet", port.host, port.url);
	if (!status)
		plain_line(stdout, "The kubeconfig for %s is %s/" APISERVER_KUBECONFIG ".",
			   port.url, files.dir);
	apiserver_files_close(&files);
	return status;
}
