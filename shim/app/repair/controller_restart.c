/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/controller_restart.h"

#include "shim/app/repair/sync_recovery.h"
#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "shim/store/client_wait.h"
#include "sync/engine/recovery/recovery.h"
#include "sync/enrol/markers.h"
#include "sync/host/restart_request.h"

#include <stdio.h>
#include <unistd.h>

static bool may_have_controllers(const char *data_dir, struct store *store)
{
	char prefix[SPACE_BYTES_MAX + 1], key[SPACE_NAME_BYTES];
	struct store_reader *reader = NULL;
	struct apply_row row = {0};
	struct arena arena;
	enum err e = store_reader_new(store, &reader);

	markers_read_prefix(data_dir, prefix, sizeof(prefix));
	snprintf(key, sizeof(key), "%s" RECOVERY_CONTROLLER_KEY, prefix[0] ? prefix : "/registry/");
	arena_init(&arena, KEY_ARENA_BYTES);
	if (!e)
		e = store_key_at(reader, bytes_of_string(key), store_head(store), &arena, &row);
	store_reader_free(reader);
	arena_fini(&arena);
	return e || row.live;
}

void controller_restart_after_loss(const char *data_dir, struct store *store)
{
	char note[PATH_MAX];

	if (client_wait_has(store, CLIENT_WAIT_RECOVERY)) {
		restart_request_write();
		return;
	}
	if (store_moved(store) < store_head(store) || !sync_recovery_is_single_site(data_dir) ||
	    !may_have_controllers(data_dir, store))
		return;
	restart_request_write();
	log_warn("the database has lost writes; waiting for kube-controller-manager to restart",
		 LOG_STRING("remedy", CONTROLLER_RESTART_ADVICE),
		 LOG_INT("seconds", RECOVERY_CONTROLLER_EXIT_S));
	snprintf(note, sizeof(note), "%s/" LOSS_NOTE_NAME, data_dir);
	if (!access(note, F_OK))
		loss_note_add(data_dir, CONTROLLER_RESTART_ADVICE);
	sleep(RECOVERY_CONTROLLER_EXIT_S);
}
