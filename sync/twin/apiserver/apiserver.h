/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver.h - runs a stock kube-apiserver on one key prefix of the hub, as a child process.
 *
 * It reads the flags of APISERVER_FLAGS (shim/app/commands/table_twins.c), and --dir and --address.
 * The API server never outlives this process.
 * Ownership: apiserver_open() .. apiserver_close(), also if the first fails.  In between, the API
 * server can be started and stopped repeatedly.  Threads: the main thread.
 * Errors: an exit status, which is above CHILD_SIGNAL_STATUS if a signal arrived; messages go to
 * stderr. */
#ifndef SYNC_TWIN_APISERVER_APISERVER_H
#define SYNC_TWIN_APISERVER_APISERVER_H

#include "shim/app/runtime/systemd.h"
#include "sync/twin/apiserver/apiserver_args.h"
#include "sync/twin/apiserver/apiserver_audit.h"
#include "sync/twin/apiserver/apiserver_port.h"
#include "sync/twin/apiserver/child.h"
#include "sync/twin/apiserver/egress_socket.h"
#include "sync/twin/apiserver/kube_version.h"
#include "sync/twin/apiserver/service_range.h"
#include "sync/twin/client/hub_client.h"

/* The start of the message of a service.  The fleet server waits for it from its twins. */
#define APISERVER_READY "kedge: the API server is ready"

struct apiserver_settings {
	const char *name;     /* of the context in the kubeconfig */
	const char *registry; /* --etcd-prefix */
	struct apiserver_binary binary;
	int emulated_minor; /* 0: the binary's own version */
	struct service_range service_range;
	const char *hub_data_dir; /* whose audit trail gets the changes of a command, or NULL */
	const char *node_ports;
	const char *disabled_admission_plugins;
	bool is_twin; /* A site writes its objects, including the URLs of webhooks. */
	struct egress_service egress; /* zeroed: all connections are blocked */
	struct apiserver_front front; /* zeroed: clients connect directly */
};

struct apiserver {
	const struct invocation *call;
	bool is_service; /* it logs to stderr, compacts the store and reports to systemd */
	struct hub_client hub;
	struct apiserver_port port;
	struct apiserver_files files;
	struct apiserver_audit audit;
	struct systemd systemd;
	struct child child;
	struct egress_socket *egress; /* NULL: there is none */
};

/* Checks the flags, connects to the hub, and begins to catch signals. */
int apiserver_open(struct apiserver *server, const struct invocation *call, bool is_service);
/* Returns when the API server is ready. */
int apiserver_start(struct apiserver *server, const struct apiserver_settings *settings);
/* For a service.  Returns true after the time has passed.  Returns false with the process's exit
 * status if a signal has asked it to stop, or if the API server has exited. */
bool apiserver_keep_running(struct apiserver *server, int64_t duration_ms, int *ret_status);
/* Reports that the API server has exited, with the end of its log.  Returns EXIT_FAILED. */
int apiserver_report_exit(const struct apiserver *server);
void apiserver_stop(struct apiserver *server);
void apiserver_close(struct apiserver *server);

#endif
