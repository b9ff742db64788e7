/* SPDX-License-Identifier: Apache-2.0 */
/* servers.h - the hub and the sites: real stores and sync engines on simulated disks and links. */
#ifndef TESTS_SIM_FLEET_SERVERS_H
#define TESTS_SIM_FLEET_SERVERS_H

#include "tests/sim/fleet/world.h"

void servers_start(void);
/* Updates connections, and delivers messages until none is left on a working link. */
void servers_sync(void);
void servers_tick(void);

void server_restart(struct server *server);
void server_back_up(struct server *server);
/* With `rolls_back`, the backup wins over what the peers have. */
void server_restore(struct server *server, bool rolls_back);

/* The key is `prefix` followed by `key`.  The mod revision is 0 if it does not exist. */
struct kv server_get(struct workspace *work, const struct server *server, const char *prefix,
		     const char *key);
/* An empty value deletes the key. */
void server_put(struct server *server, struct bytes key, struct bytes value);
/* The parsed value, or NULL.  The caller releases it. */
json_t *server_json(const struct server *server, const char *prefix, const char *name);
/* Takes over the reference.  NULL deletes the key. */
void server_put_json(struct server *server, const char *prefix, const char *name, json_t *json);
/* Returns the revision, or 0 if a condition was false. */
int64_t server_commit(struct server *server, const struct etcd_txn *txn);
/* Whether a sync conflict of the object, or the conflict journal, contains the text. */
bool server_has_conflict_with(const struct link_end *end, int index, const char *text);

struct sim_object end_object(const struct link_end *end, int index);
struct receipt end_receipt(const struct link_end *end, int placement);

int64_t site_held_changes(const struct sim_site *site);
/* Whether one of the held changes is of this Placement. */
bool site_holds_for(const struct sim_site *site, int placement);
void site_find_held_objects(const struct sim_site *site, bool ret_is_held[OBJECTS]);
void site_approve_held_changes(struct sim_site *site);

#endif
