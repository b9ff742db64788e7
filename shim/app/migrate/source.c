/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/source.h"

#include "shim/base/problem.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/bolt.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#define BEGINNING_BYTES 72
#define SQLITE_MAGIC "SQLite format 3"
#define SQLITE_APPLICATION_AT 68 /* big endian; of a snapshot of kedge "kedg" */

enum err source_open_file(const char *path, const char *prefix, struct source **ret_source,
			  char problem[STORE_PROBLEM_BYTES])
{
	uint8_t beginning[BEGINNING_BYTES + 1] = {0};
	ssize_t size = small_file_read(path, beginning, sizeof(beginning));

	if (size < 0)
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s: %s. Check its path, owner and permissions",
				   path, strerror(errno));
	if (bolt_is_one(bytes_of(beginning, (size_t)size)))
		return source_open_bolt(path, prefix, ret_source, problem);
	if (memcmp(beginning, SQLITE_MAGIC, sizeof(SQLITE_MAGIC)) != 0)
		return problem_say(
			problem, ERR_STORAGE,
			"cannot import %s: it is neither an etcd snapshot nor a kine SQLite "
			"database. Specify a file from `etcdctl snapshot save`, the member/snap/db "
			"of a stopped etcd, or the state.db of k3s",
			path);
	if (!memcmp(beginning + SQLITE_APPLICATION_AT, "kedg", 4))
		return problem_say(problem, ERR_STORAGE,
				   "cannot import %s: it is already in kedge's format. To "
				   "create a data directory from a snapshot, run `kedge "
				   "snapshot restore FILE --data-dir NEWDIR`",
				   path);
	return source_open_kine(path, prefix, ret_source, problem);
}

void source_remark(struct source *source, enum extent extent, const char *format, ...)
{
	va_list arguments;

	if (extent <= source->extent)
		return;
	source->extent = extent;
	va_start(arguments, format);
	vsnprintf(source->remark, sizeof(source->remark), format, arguments);
	va_end(arguments);
}

char *path_beside(const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');
	char *beside;

	return asprintf(&beside, "%.*s%s", slash ? (int)(slash - path) + 1 : 0, path, name) < 0
		       ? NULL
		       : beside;
}

enum err prefix_unknown(const char *name, const char *prefix, char problem[STORE_PROBLEM_BYTES])
{
	return problem_say(problem, ERR_KEY_NOT_FOUND,
			   "no key in %s begins with %s. To see the existing prefixes, run "
			   "`etcdctl get \"\" --prefix --keys-only --limit 10`",
			   name, prefix);
}
