/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/internal.h"
#include "shim/base/loss_note.h"
#include "shim/net/cert_dir.h"
#include "shim/net/url.h"

#include <stdio.h>

#define LIST_COUNT 5
#define HOSTS_MAX (LIST_COUNT * URL_LIST_MAX)

struct hosts {
	struct listen_url urls[HOSTS_MAX];
	const char *names[HOSTS_MAX + 1];
	size_t count;
};

/* What is no URL is told by whoever listens there. */
static bool add_hosts(struct hosts *hosts, const char *comma_list)
{
	char problem[PROBLEM_BYTES];
	struct url_list list;
	bool ok = url_list_init(&list, comma_list);

	for (size_t i = 0; ok && i < list.count; i++) {
		struct listen_url *url = &hosts->urls[hosts->count];

		if (!url_parse(list.urls[i], url, problem, sizeof(problem)) && !url->is_unix)
			hosts->names[hosts->count++] = url->host;
	}
	url_list_fini(&list);
	return ok;
}

enum err serve_prepare_certificates(const struct config *config, struct cert_dir_plan *plan,
				    char problem[PROBLEM_BYTES])
{
	const char *const lists[LIST_COUNT] = {
		config->listen_client_urls,    config->listen_client_http_urls,
		config->listen_metrics_urls,   config->listen_admin_urls,
		config->advertise_client_urls,
	};
	struct hosts *hosts;
	enum err e = ERR_OK;

	if (!config->cert_dir[0])
		return ERR_OK;
	hosts = calloc(1, sizeof(*hosts));
	if (!hosts)
		return fault(ERR_NOMEM, "no memory for host names");
	for (size_t i = 0; !e && i < LIST_COUNT; i++)
		if (!add_hosts(hosts, lists[i]))
			e = ERR_BAD_MEMBER_URLS;
	if (!e && !plan && cert_dir_has_lost_ca(config->cert_dir))
		loss_note_add(
			config->data_dir, LOSS_NOTE_IDENTITY
			"ca.crt was missing in the certificate directory, so kedge has created a "
			"new CA, and rejects clients that have copies of the earlier certificates");
	if (!e)
		e = cert_dir_prepare(config->cert_dir, hosts->names, plan, problem);
	free(hosts);
	return e;
}
