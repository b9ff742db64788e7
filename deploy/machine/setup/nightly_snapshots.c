/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/nightly_snapshots.h"

#include "deploy/machine/setup/programs.h"
#include "shim/snapshot/local_snapshots.h"

#include <string.h>

#define TIMER "kedge-snapshot.timer"
#define DROP_IN "/etc/systemd/system/kedge-snapshot.service.d/50-setup.conf"
#define STATE_DIR "/var/lib/kedge/" /* The packaged unit can always write there. */

void nightly_snapshots_describe(const struct setup *setup, struct managed_files *files)
{
	struct managed_file *file = managed_files_add(files, DROP_IN, NULL);

	if (strncmp(setup->config.data_dir, STATE_DIR, strlen(STATE_DIR)) != 0)
		managed_file_print(file, "[Service]\nReadWritePaths=\"%s\"\n",
				   setup->config.data_dir);
}

bool nightly_snapshots_enable(struct setup *setup)
{
	const char *obstacle = unit_obstacle(TIMER);

	if (obstacle) {
		setup_say(setup, SETUP_CHOICES,
			  "There are no nightly snapshots, because " TIMER " is %s.", obstacle);
		return true;
	}
	setup_say(setup, SETUP_CHOICES,
		  "kedge saves a snapshot every night. By default it keeps seven "
		  "in " PACKAGED_SNAPSHOT_DIR ", or fewer if the disk is short of space.");
	return unit_bring_up(setup, TIMER);
}
