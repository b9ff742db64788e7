/* SPDX-License-Identifier: Apache-2.0 */
/* hosting.c - a hub that keeps its sites in an etcd. */
#include "shim/serve/internal.h"

#include "shim/base/log.h"
#include "shim/store/datadir.h"
#include "sync/enrol/hub.h"
#include "sync/mirror/mirrors.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define SCRATCH "mirrors" /* in the data folder; made anew as sites come */

struct hosting {
	struct etcd_access access;
	char leader[64]; /* by which people know this hub: its machine's or pod's name */
	char *folder;
};

static struct hosting hosting; /* of the one program that runs */

static const char *or_null(const char *text)
{
	return text && text[0] ? text : NULL;
}

/* One that starts anew is another one: what the former had under way is nobody's. */
static void find_leader(void)
{
	char machine[56] = "";
	uint32_t chance = 0;

	gethostname(machine, sizeof(machine) - 1);
	(void)!getrandom(&chance, sizeof(chance), 0);
	snprintf(hosting.leader, sizeof(hosting.leader), "%s-%04x", machine, chance & 0xffff);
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
	struct mirrors_config mirrors = {.access = &hosting.access, .leader = hosting.leader};

	if (config->sync_ca[0] &&
	    enrol_hub_take_ca(config->data_dir, config->sync_ca, program->problem))
		return false;
	if (!config->sync_etcd[0])
		return true;
	hosting.access = access_of(config);
	hosting.folder = datadir_path(config->data_dir, SCRATCH);
	mirrors.folder = hosting.folder;
	find_leader();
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
