/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/token_files.h"

#include "shim/base/aside.h"
#include "shim/base/small_file.h"
#include "sync/core/limits.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define READ_WAIT_MS 3000

struct token_files {
	struct aside *aside; /* owns the other fields while it runs */
	char path[PATH_MAX];
	struct buffer text;
	int reason;
};

static void read_file(void *context)
{
	struct token_files *files = context;

	buffer_fini(&files->text);
	files->text = BUFFER_INIT(LINK_CREDENTIAL_BYTES_MAX);
	files->reason =
		small_file_take(open(files->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), &files->text);
}

int token_files_read(struct token_files **files, const char *path, struct bytes *ret_text)
{
	struct token_files *own = *files ? *files : calloc(1, sizeof(*own));

	*files = own;
	if (!own || (!own->aside && aside_new(read_file, own, &own->aside)))
		return ENOMEM;
	if (!aside_is_done(own->aside))
		return ETIMEDOUT;
	if (snprintf(own->path, sizeof(own->path), "%s", path) >= PATH_MAX)
		return ENAMETOOLONG;
	if (!aside_run(own->aside, READ_WAIT_MS))
		return ETIMEDOUT;
	if (!own->reason)
		*ret_text = buffer_bytes(&own->text);
	return own->reason;
}

void token_files_free(struct token_files *files)
{
	if (!files || !aside_free(files->aside))
		return;
	buffer_fini(&files->text);
	free(files);
}
