/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/peer_urls.h"

#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/store/files/datadir.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES 4096 /* of URL_LIST_MAX usual ones; more are told and not kept */

/* "" where nothing is kept. */
static void read_kept(const char *path, char text[TEXT_BYTES])
{
	if (small_file_read(path, text, TEXT_BYTES) < 0 && errno != ENOENT)
		log_warn("cannot read the saved peer URLs; the member list shows the default"
			 " unless --initial-advertise-peer-urls is set",
			 LOG_STRING("file", path), LOG_STRING("error", strerror(errno)));
}

static void keep(const char *data_dir, const char *path, const char *text)
{
	char problem[STORE_PROBLEM_BYTES];

	if (!small_file_replace(path, bytes_of_string(text), 0600) ||
	    datadir_sync(data_dir, problem))
		log_warn("cannot save the peer URLs; set --initial-advertise-peer-urls at the"
			 " next start too, or the member list will show other URLs",
			 LOG_STRING("file", path), LOG_STRING("error", strerror(errno)));
}

bool peer_urls_init(struct url_list *list, const char *data_dir, const char *said)
{
	char *path = datadir_path(data_dir, PEER_URLS_NAME);
	char kept[TEXT_BYTES];
	bool ok;

	*list = (struct url_list){0};
	if (!path)
		return false;
	read_kept(path, kept);
	if (*said && strlen(said) < TEXT_BYTES && strcmp(kept, said) != 0)
		keep(data_dir, path, said);
	free(path);
	ok = url_list_init(list, *said ? said : kept);
	url_list_sort(list);
	return ok;
}
