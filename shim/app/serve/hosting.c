/* SPDX-License-Identifier: Apache-2.0 */
/* hosting.c - sets up a hub that stores its sites in etcd (--sync-etcd). */
#include "shim/app/serve/internal.h"

#include "shim/base/log.h"
#include "shim/store/files/datadir.h"
#include "sync/enrol/hub.h"
#include "sync/mirror/mirrors.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define SCRATCH "mirrors" /* In the data directory. Its contents are rebuilt as sites connect. */

struct hosting {
	struct etcd_access access;
	char leader[64]; /* this hub's name for operators, from its host or pod name */
	char *folder;
	struct value_sizes sizes;
};

static struct hosting hosting; /* a process runs one server */

static const char *or_null(const char *text)
{
	return text && text[0] ? text : NULL;
}

/* The name gets a random suffix, so that a restarted hub is a new owner and inherits nothing that
 * its predecessor had in progress. */
static void choose_hub_name(void)
{
	char machine[56] = "";
	uint32_t suffix = 0;

	gethostname(machine, sizeof(machine) - 1);
	(void)!getrandom(&suffix, sizeof(suffix), 0);
	snprintf(hosting.leader, sizeof(hosting.leader), "%s-%04x", machine, suffix & 0xffff);
	for (char *at = hosting.leader; *at; at++)
		if (*at <= ' ' || *at > '~')
			*at = '-';
}

static struct etcd_access access_of(const struct config *config)
{
	return (struct etcd_access){
		.endpoints = config->sync_etcd,
		.ca_file = or_null(config->sync_etcd_cacert),
		.certificate_file = or_null(config->sync_etcd_cert),
		.key_file = or_null(config->sync_etcd_key),
		.user = or_null(getenv("ETCD_SYNC_ETCD_USER")),
		.password = or_null(getenv("ETCD_SYNC_ETCD_PASSWORD")),
	};
}

enum err hosting_check(const struct config *config, char problem[PROBLEM_BYTES])
{
	const struct etcd_access access = access_of(config);
	struct etcd_client *client;
	enum err e = etcd_client_new(&access, &client, problem);

	if (!e)
		etcd_client_free(client);
	return e;
}

bool hosting_open(struct program *program)
{
	const struct config *config = &program->config;
	struct mirrors_config mirrors = {
		.access = &hosting.access, .leader = hosting.leader, .sizes = &hosting.sizes};

	if (config->sync_ca[0] &&
	    enrol_hub_take_ca(config->data_dir, config->sync_ca, program->problem))
		return false;
	if (!config->sync_etcd[0])
		return true;
	hosting.access = access_of(config);
	hosting.folder = datadir_path(config->data_dir, SCRATCH);
	mirrors.folder = hosting.folder;
	choose_hub_name();
	if (!hosting.folder)
		return false;
	if (mirrors_open(&mirrors, &program->mirrors, program->problem))
		return false;
	log_info("hub: storing sites in etcd", LOG_STRING("endpoints", config->sync_etcd),
		 LOG_STRING("hub", hosting.leader));
	return true;
}

void hosting_close(struct program *program)
{
	mirrors_close(program->mirrors);
	program->mirrors = NULL;
	free(hosting.folder);
	hosting.folder = NULL;
}
