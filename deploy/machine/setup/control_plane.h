/* SPDX-License-Identifier: Apache-2.0 */
/* control_plane.h - what the shared steps of a set-up know about Kubernetes on this machine.
 *
 * A plain value, which the distribution fills in (distribution.h).  The files need not exist. */
#ifndef DEPLOY_MACHINE_SETUP_CONTROL_PLANE_H
#define DEPLOY_MACHINE_SETUP_CONTROL_PLANE_H

#include "deploy/machine/system/k3s.h"

struct control_plane {
	char node_name[HOST_VALUE_BYTES];
	char port[HOST_VALUE_BYTES];	   /* of the API server */
	char client[K3S_PATH_BYTES];	   /* a certificate for it, without .crt or .key */
	char manifest_dir[K3S_PATH_BYTES]; /* for the objects that the options need */
	char state_dir[K3S_PATH_BYTES];	   /* ties the machine to one cluster */
};

#endif
