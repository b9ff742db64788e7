/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/controller_restart.h"

#include "shim/app/repair/sync_recovery.h"
#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "shim/store/client_wait.h"
#include "sync/core/engine/recovery/recovery.h"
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

/* This is also true for the other member of a pair, when it has installed its copy of the restored
 * database.  Only a loss moves the head at a start. */
static bool was_restored(const struct store *store, const struct seen *before)
{
	return before->revision > 1 && before->cluster_id != store_identity(store).cluster_id &&
	       store_restored(store) && !store_moved(store);
}

void controller_restart_if_needed(const char *data_dir, struct store *store,
				  const struct seen *before)
{
	const bool has_lost =
		store_moved(store) >= store_head(store) && sync_recovery_is_single_site(data_dir);
	char note[PATH_MAX];

	if (client_wait_has(store, CLIENT_WAIT_RECOVERY)) {
		restart_request_write();
		return;
	}
	if ((!has_lost && !was_restored(store, before)) || !may_have_controllers(data_dir, store))
		return;
	restart_request_write();
	log_warn(has_lost ? "the database has lost writes; waiting for kube-controller-manager to "
			    "restart"
			  : "the database was restored; waiting for kube-controller-manager to "
			    "restart",
		 LOG_STRING("remedy", CONTROLLER_RESTART_ADVICE),
		 LOG_INT("seconds", RECOVERY_CONTROLLER_EXIT_S));
	snprintf(note, sizeof(note), "%s/" LOSS_NOTE_NAME, data_dir);
	if (has_lost && !access(note, F_OK))
		loss_note_add(data_dir, CONTROLLER_RESTART_ADVICE);
	sleep(RECOVERY_CONTROLLER_EXIT_S);
}
