/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_instead.h - what the files of sync/mirror get in place of a real folder and a store of their
 * own, where the simulator is built: the compiler includes it before each of them (see the
 * Makefile).  Every second object or so is a long one there. */
#ifndef TESTS_SIM_ETCD_INSTEAD_H
#define TESTS_SIM_ETCD_INSTEAD_H

#include "shim/store/store.h"

#include <dirent.h>

enum err etcd_store_open(const struct store_config *config, struct store **ret_store,
			 char problem[STORE_PROBLEM_BYTES]);
DIR *etcd_opendir(const char *path);
struct dirent *etcd_readdir(DIR *folder);
int etcd_closedir(DIR *folder);

#ifdef MIRROR_IS_SIMULATED
#define LAYOUT_COPY_BYTES_MAX 300
#define PIECE_BYTES_MAX 900
#define WHOLE_BYTES_MAX 100
#define store_open_scratch etcd_store_open
#define opendir etcd_opendir
#define readdir etcd_readdir
#define closedir etcd_closedir
#endif

#endif
