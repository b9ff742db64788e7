/* SPDX-License-Identifier: Apache-2.0 */
/* host.h - the files, programs and units of the upgrade agent on its machine.
 *
 * Threads: the caller must be the only one.  Errors: false, with a message for the hub in `why`. */
#ifndef DEPLOY_MACHINE_UPGRADE_HOST_H
#define DEPLOY_MACHINE_UPGRADE_HOST_H

#include "deploy/machine/upgrade/records.h"
#include "shim/app/cli/location.h"
#include "shim/base/bytes.h"

#include <sys/types.h>

#define UPGRADE_DIR "/var/lib/kedge-upgrade"
#define UPGRADE_SUPERVISOR UPGRADE_DIR "/supervisor"
#define UPGRADE_SUPERVISOR_UNIT "kedge-upgrade-supervisor.service"
#define UPGRADE_RESERVE UPGRADE_DIR "/reserve" /* disk space for a revert */
#define UPGRADE_OUTPUT_BYTES 65536

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define OLD_KEDGE(...) WORDS(UPGRADE_SUPERVISOR, __VA_ARGS__, "--config-file=" SERVICE_CONFIG_FILE)

/* Zero it, and set the timeout if the default of two minutes does not fit. */
struct upgrade_child {
	int64_t timeout_s;
	int status;
	char output[UPGRADE_OUTPUT_BYTES];
};

/* Runs a program.  At the timeout, it is killed together with its children. */
bool upgrade_spawn(struct upgrade_child *child, const char *const *words);
/* Sets `why` to the summary and the end of the child's output, and returns false. */
bool upgrade_child_failed(const struct upgrade_child *child, const char *summary,
			  char why[UPGRADE_TEXT_BYTES]);

bool upgrade_write_file(const char *path, struct bytes contents, mode_t mode,
			char why[UPGRADE_TEXT_BYTES]);
/* A missing file gives an idle state.  False: both copies of an unfinished state are damaged. */
bool upgrade_state_load(struct upgrade_state *ret_state);
bool upgrade_state_save(const struct upgrade_state *state, char why[UPGRADE_TEXT_BYTES]);

bool upgrade_save_snapshot(const char *version, char why[UPGRADE_TEXT_BYTES]);
/* Keeps only the first snapshot of this version. */
void upgrade_prune_snapshots(const char *version);

/* Copies the running program, and enables a unit for that copy, both durably. */
bool upgrade_supervisor_add(char why[UPGRADE_TEXT_BYTES]);
bool upgrade_supervisor_exists(void);
void upgrade_supervisor_remove(void);
/* Starts kedge and k3s, and clears what a broken program has left in the other units. */
bool upgrade_start_units(bool is_revert);

#endif
