/* SPDX-License-Identifier: Apache-2.0 */
/* installation.h - lets the running program install itself, with its user, units and configuration.
 *
 * An installation is foreign if a package or the operator has provided kedge.service.  The set-up
 * then installs nothing, and removes its own earlier files, which would shadow those of a package.
 *
 * Ownership: a part of struct setup.  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_INSTALLATION_H
#define DEPLOY_MACHINE_SETUP_INSTALLATION_H

#include "shim/base/buffer.h"

#define LOCAL_UNITS "/etc/systemd/system"
/* systemd 240 and newer read this directory.  It is the only persistent one outside /usr in which
 * `systemctl mask` and `systemctl edit --full` can override a unit. */
#define ATTACHED_UNITS "/etc/systemd/system.attached"
#define INSTALLATION_PATH_BYTES 64
#define ETCD_PORT_IS_TAKEN "another program is listening on port 2379"

struct setup;

struct installation {
	bool is_foreign;
	bool has_record; /* An earlier set-up has installed files. */
	char program_directory[INSTALLATION_PATH_BYTES];  /* from which the units run kedge */
	char recorded_directory[INSTALLATION_PATH_BYTES]; /* the same, in the earlier set-up */
	char unit_directory[INSTALLATION_PATH_BYTES];
	struct buffer program; /* the running one */
	bool has_program;      /* program_directory has a usable copy of it. */
};

bool installation_is_foreign(void);
/* Chooses the directories, and changes nothing. */
bool installation_find(struct installation *installation);
void installation_fini(struct installation *installation);

/* Whether kedge is stopped, and another program has its client port.  An enabled kedge would take
 * that port at the next boot. */
bool installation_meets_etcd(const struct setup *setup);
/* Installs or updates all files, unless the service that the caller needs is masked. */
bool installation_apply(struct setup *setup, const char *service);
/* The same for the server and its configuration, but it enables nothing. */
bool installation_apply_stopped(struct setup *setup);
/* The same, and it starts a new server as a package does.  It fails if another program has the
 * port. */
bool installation_apply_server(struct setup *setup);
/* Restarts the services that still run an earlier program. */
bool installation_finish(struct setup *setup);
/* Keeps the data, the configuration and the user. */
bool installation_remove(struct setup *setup);

#endif
