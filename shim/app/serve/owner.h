/* SPDX-License-Identifier: Apache-2.0 */
/* owner.h - a server that was started as root goes on as the user whose data it is.
 *
 * For containers: an image cannot name a user, for kubeadm's folder belongs to root, and must not
 * run as root where the folder would let another.
 * Threads: before there are others.  Errors: as root it goes on where it may not change, which the
 * log tells; the folder then says whether it can be read. */
#ifndef SHIM_APP_SERVE_OWNER_H
#define SHIM_APP_SERVE_OWNER_H

/* The owner of the folder, or of the next one above it that is there. */
void owner_become(const char *data_dir);

#endif
