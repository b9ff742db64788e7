/* SPDX-License-Identifier: Apache-2.0 */
/* installed_files.h - the text files of an installation, which are made from the embedded ones.
 *
 * Comments in TMPFILES_FILE record the directories of the installation.  That record is not in
 * /etc/kedge, because a backup of that directory may be restored on another kind of machine.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_INSTALLED_FILES_H
#define DEPLOY_MACHINE_SETUP_INSTALLED_FILES_H

#include "deploy/machine/setup/managed_files.h"

#define PACKAGED_DIRECTORY "/usr/bin"
#define PACKAGED_PROGRAM PACKAGED_DIRECTORY "/kedge"
#define TMPFILES_FILE "/etc/tmpfiles.d/kedge.conf" /* The scripts of the packages look for it. */
#define SYSUSERS_FILE "/etc/sysusers.d/kedge.conf"
#define UNIT_PATTERN "kedge*.{service,socket,timer,path,target}"

/* Sets recorded_directory and unit_directory.  False, without a message: there is no record. */
bool installed_files_read_record(struct installation *installation);
void installed_files_describe(const struct installation *installation, struct managed_files *files);
/* Plans the removal of each installed file that is not in `files` yet, except for the record. */
void installed_files_describe_unneeded(const struct installation *installation,
				       struct managed_files *files);
/* Names the installed units that have no effect, because the operator has a copy of them. */
void installed_files_report_overrides(struct setup *setup);

#endif
