/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/export_backup.h"

#include "shim/app/migrate/import.h"
#include "shim/app/migrate/source.h"
#include "shim/store/files/set_aside.h"
#include "sync/etcd/keys.h"

#include <stdio.h>
#include <unistd.h>

static enum err count_keys(const struct export_order *order, int64_t *ret_count, char *problem)
{
	struct etcd_client *client = NULL;
	int64_t revision = 0;
	enum err e = etcd_client_new(&order->access, &client, problem);

	if (!e)
		e = keys_count(client, order->prefix, &revision, ret_count, problem);
	etcd_client_free(client);
	return e;
}

static enum err copy_keys(const struct export_order *order, const char *path, char *problem)
{
	char cause[STORE_PROBLEM_BYTES] = "";
	struct source *source = NULL;
	struct imported imported;
	enum err e = source_open_etcd(&order->access, order->prefix, &source, cause);

	if (!e)
		e = import_run(source, path, 0, &imported, cause);
	if (source)
		source->close(source);
	if (e)
		problem_say(
			problem, e,
			"the keys of the etcd could not be saved first, so nothing was written: %s",
			cause[0] ? cause : err_text(e));
	return e;
}

enum err export_backup(const struct export_order *order, char ret_path[PATH_MAX],
		       char problem[STORE_PROBLEM_BYTES])
{
	char database[PATH_MAX];
	int64_t count = 0;
	enum err e;

	ret_path[0] = 0;
	snprintf(database, sizeof(database), "%s/" STORE_DB_NAME, order->data_dir);
	if (access(database, F_OK))
		return ERR_OK; /* the export fails, and says why */
	e = count_keys(order, &count, problem);
	if (e || !count)
		return e;
	e = set_aside_path(order->data_dir, "etcd", ret_path, problem);
	return e ? e : copy_keys(order, ret_path, problem);
}
