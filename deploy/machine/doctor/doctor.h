/* SPDX-License-Identifier: Apache-2.0 */
/* doctor.h - what `kedge doctor` looks at.  Every look adds findings: what is so, and what to do.
 * ETCD_DATA_DIR and KEDGE_CONTROL_SOCKET lead to the server that is asked.
 *
 * Nothing is changed; the disk gets a small file that is removed.  Each check that can hang has a
 * time limit.
 * Ownership: all is the caller's.  Threads: one. */
#ifndef DEPLOY_MACHINE_DOCTOR_DOCTOR_H
#define DEPLOY_MACHINE_DOCTOR_DOCTOR_H

#include "shim/app/config/config.h"

#include <jansson.h>
#include <sys/types.h>

struct doctor {
	const struct config *config;
	struct findings *findings;
	pid_t server; /* that has the data folder; 0: none runs */
	uid_t owner;  /* of the data folder: as whom the server runs */
	bool renews_k3s;
};

/* folder.c: the data folder; finds out server and owner, so it comes first. */
void doctor_folder(struct doctor *doctor);
/* disk.c */
void doctor_disk(struct doctor *doctor);  /* how long a sync takes */
void doctor_space(struct doctor *doctor); /* and which file system it is */
/* machine.c */
void doctor_clock(struct doctor *doctor);
void doctor_descriptors(struct doctor *doctor);
void doctor_sqlite(struct doctor *doctor);
void doctor_server(struct doctor *doctor);
/* certificates.c */
void doctor_certificates(struct doctor *doctor);
/* kube.c: those of the Kubernetes control plane beside it */
void doctor_kube(struct doctor *doctor);
/* credentials.c */
struct enrol_identity;
/* `status` is that of the running server, or NULL. */
void doctor_credentials(struct doctor *doctor, const struct enrol_identity *identity,
			const json_t *status);
/* Returns the sync rules, or NULL if they cannot be loaded or the site has no twin. */
struct rules *doctor_twin_rules(const struct config *config);
/* The same, whatever the site's profile is. */
struct rules *doctor_configured_rules(const struct config *config);
/* sites.c */
void doctor_sites(struct doctor *doctor);

/* bundle.c: a .tar.gz of what helps somebody who is not there.  Neither keys nor values are in it.
 * False: it could not be written, and errno says why. */
bool doctor_bundle(const struct doctor *doctor, const char *path);

#endif
