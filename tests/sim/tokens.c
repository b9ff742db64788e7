/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/tokens.h"

#include "tests/sim/losses.h"
#include "tests/sim/machines.h"

#include <assert.h>
#include <stdlib.h>

#define PATIENCE_MS_MAX 5000

struct waiting_client {
	struct sim_site *from;
	struct sim_site *at;
	enum group group;
	struct vector token;
	int64_t deadline_ms;
};

static void answer(void *context, enum err e)
{
	struct waiting_client *client = context;
	struct world *world = client->at->world;

	if (e == ERR_OK && !site_has_taken_in(client->at, client->group, &client->token))
		world_fail(world, "I17",
			   "%s lets a client of %s read before it has what that knows",
			   site_name(client->at), site_name(client->from));
	if (e == ERR_TIMEOUT && world->now_ms < client->deadline_ms)
		world_fail(world, "I17", "%s gives up a client of %s too early",
			   site_name(client->at), site_name(client->from));
	if (e != ERR_OK && e != ERR_TIMEOUT && e != ERR_STOPPED)
		world_fail(world, "I17", "%s answers a client that waits %s", site_name(client->at),
			   err_name(e));
	world_count(world, e == ERR_OK ? SEEN_TOKENS : SEEN_TOKENS_LATE);
	vector_fini(&client->token);
	free(client);
}

/* Of all that the site has taken in, or of its newest write alone. */
static bool take_token(const struct waiting_client *client, bool whole, struct vector *ret_token)
{
	struct vector all = {0};
	struct actor self = engine_self(client->from->engine);
	int64_t last;

	losses_vector(client->from, client->group, &all);
	last = vector_last(&all, &self);
	if (whole) {
		*ret_token = all;
		return true;
	}
	vector_fini(&all);
	return last && !vector_add(ret_token, &self, last, last);
}

static struct sim_site *choose(const struct sim_site *from, struct chance *chance)
{
	const struct world *world = from->world;
	struct sim_site *site = world->sites[chance_below(chance, world->site_count)];

	/* Until a site that was set back is told, its numbers mean something else there. */
	return site != from && site->circle == from->circle && site_is_ready(site) &&
			       !site->may_reuse
		       ? site
		       : NULL;
}

void tokens_ask(struct sim_site *from, struct chance *chance)
{
	struct waiting_client *client = calloc(1, sizeof(*client));
	bool whole = chance_one_in(chance, 2);
	enum err e = ERR_BUSY;

	assert(client);
	client->from = from;
	client->group = chance_one_in(chance, 4) ? GROUP_EVENTS : GROUP_CORE;
	client->deadline_ms = from->world->now_ms + chance_between(chance, 1, PATIENCE_MS_MAX);
	client->at = choose(from, chance);
	if (client->at && site_is_ready(from) && !from->may_reuse &&
	    take_token(client, whole, &client->token))
		e = engine_wait(client->at->engine, client->group, &client->token,
				client->deadline_ms, answer, client);
	if (!e)
		return;
	vector_fini(&client->token);
	free(client);
}

static void check_pair(const struct sim_site *from, const struct sim_site *at)
{
	for (int group = 0; group < GROUPS; group++) {
		struct vector token = {0};

		if (engine_vector(from->engine, (enum group)group, &token) ||
		    !engine_has(at->engine, (enum group)group, &token))
			world_fail(from->world, "I17",
				   "silent, but %s has not what %s's token names", site_name(at),
				   site_name(from));
		vector_fini(&token);
	}
}

void tokens_check(struct world *world)
{
	for (unsigned i = 0; i < world->site_count; i++)
		for (unsigned j = 0; j < world->site_count; j++)
			if (i != j && world->sites[i]->circle == world->sites[j]->circle &&
			    !machines_is_away(world->sites[i]) &&
			    !machines_is_away(world->sites[j]))
				check_pair(world->sites[i], world->sites[j]);
}
