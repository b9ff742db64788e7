/* SPDX-License-Identifier: Apache-2.0 */
/* setup.h - one run of `kedge setup`: what it knows about the machine, and what it reports.
 *
 * The command keeps no record of its progress.  Each step looks at the machine and does what is
 * missing, so a run can be repeated after an interruption.  Most checks precede any change.
 *
 * Ownership: setup_begin(), then setup_end() in any case.  Threads: the main thread.
 * Errors: in this directory, a function that fails has printed the cause and returns false. */
#ifndef DEPLOY_MACHINE_SETUP_SETUP_H
#define DEPLOY_MACHINE_SETUP_SETUP_H

#include "deploy/machine/setup/installation.h"
#include "shim/app/cli/invocation.h"
#include "shim/app/cli/location.h"
#include "shim/app/config/config.h"
#include "sync/enrol/name.h"

#include <jansson.h>

#define SETUP_DROP_IN SERVICE_CONFIG_FILE ".d/50-setup.yaml"
#define SETUP_MANUAL "the manual's "

enum setup_list {
	SETUP_CHANGES, /* in the imperative, so that the same words fit a dry run */
	SETUP_CHOICES, /* what was chosen, and what it costs */
	SETUP_NEXT_STEPS,
	SETUP_LIST_COUNT,
};

struct setup {
	const struct invocation *call;
	struct config config; /* of the service, before this run */
	struct installation installation;
	bool is_dry_run;
	bool has_systemd;		       /* false while an image is built in a chroot */
	char site[ENROL_NAME_BYTES_MAX + 1];   /* "": the machine has not joined a hub */
	char hub[ENROL_ADDRESS_BYTES_MAX + 1]; /* the first address of that hub */
	bool restarts_k3s;
	int lock_fd;
	json_t *changed_units; /* Its keys are the units that a dry run would restart. */
	json_t *lists[SETUP_LIST_COUNT];
	json_t *token; /* for the other machine of a pair, or NULL */
};

/* Does not load the configuration, for commands that must work without a valid one. */
bool setup_begin_without_server(struct setup *setup, const struct invocation *call);
bool setup_begin(struct setup *setup, const struct invocation *call);
/* Prints the report of a successful run, and returns the exit status. */
int setup_end(struct setup *setup, bool ok);

/* Whether SETUP_DROP_IN turns on sync-events.  It does for a new server, unless the operator has
 * set the option, and later runs keep that choice. */
bool setup_enables_events(const struct setup *setup, bool is_new);

void setup_say(struct setup *setup, enum setup_list list, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Prints the cause and the remedy, and returns false. */
bool setup_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Enables the regular checks of the machine, unless their timer is masked. */
bool setup_enable_checks(struct setup *setup);

int setup_server_run(const struct invocation *call);
int setup_witness_run(const struct invocation *call);
int setup_remove_run(const struct invocation *call);
int setup_show_run(const struct invocation *call);
int setup_hub_run(const struct invocation *call);
int setup_k3s_run(const struct invocation *call);
int setup_kubeadm_run(const struct invocation *call);

#endif
