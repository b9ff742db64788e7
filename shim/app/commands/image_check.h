/* SPDX-License-Identifier: Apache-2.0 */
/* image_check.h - decides whether this machine may become a disk image.  It changes nothing. */
#ifndef SHIM_APP_COMMANDS_IMAGE_CHECK_H
#define SHIM_APP_COMMANDS_IMAGE_CHECK_H

#include "shim/app/config/config.h"
#include "shim/base/problem.h"

/* Fails if copies would share secrets that kedge cannot delete, or if the token is unusable. */
enum err image_check_machine(const struct config *config, char problem[PROBLEM_BYTES]);
/* Fails if the data directory has anything that may be the only copy. */
enum err image_check_data(const char *data_dir, char problem[PROBLEM_BYTES]);
/* Prints a warning for each likely mistake that does not prevent an image. */
void image_check_warn(void);

#endif
