/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/health.h"

#include "api/proto/rpc.pb-c.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/refusal.h"

#include <stdio.h>

static void read_health(const Etcdserverpb__StatusResponse *response, struct etcd_health *health)
{
	*health = (struct etcd_health){
		.has_leader = response->leader != 0,
		.revision = response->header ? response->header->revision : 0,
		.database_bytes = response->dbsize,
		.in_use_bytes = response->dbsizeinuse,
		.quota_bytes = response->dbsizequota,
	};
	snprintf(health->version, sizeof(health->version), "%s", response->version);
	/* They stay 0 if the version cannot be parsed. */
	(void)!sscanf(health->version, "%d.%d", &health->major, &health->minor);
	for (size_t i = 0; i < response->n_errors; i++)
		health->is_full |= strstr(response->errors[i], "NOSPACE") != NULL;
}

/* Some releases of etcd 3.6 allow Maintenance.Status only for root.  The list of alarms goes
 * through Raft, so an answer also proves that the cluster has a leader. */
static enum status read_alarms(struct etcd_client *client, struct etcd_health *ret_health,
			       char *problem)
{
	Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
	struct etcd_health health = {
		.version = "unknown", .is_restricted = true, .has_leader = true};
	Etcdserverpb__AlarmResponse *response;
	struct bytes answer = {.size = 0};
	enum status status = etcd_call(client, "/etcdserverpb.Maintenance/Alarm", &request.base,
				       &answer, problem);

	if (status != STATUS_OK && etcd_refusal_of(status, problem) != ETCD_DENIED)
		return status;
	response = etcdserverpb__alarm_response__unpack(NULL, answer.size, answer.data);
	if (!response)
		return client_not_understood(client, problem);
	for (size_t i = 0; i < response->n_alarms; i++)
		health.is_full |= response->alarms[i]->alarm == ETCDSERVERPB__ALARM_TYPE__NOSPACE;
	etcdserverpb__alarm_response__free_unpacked(response, NULL);
	problem[0] = 0;
	*ret_health = health;
	return STATUS_OK;
}

static enum status ask_member(struct etcd_client *client, struct etcd_health *ret_health,
			      char *problem)
{
	Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
	Etcdserverpb__StatusResponse *response;
	struct bytes answer;
	enum status status = etcd_call(client, "/etcdserverpb.Maintenance/Status", &request.base,
				       &answer, problem);

	if (etcd_refusal_of(status, problem) == ETCD_DENIED)
		return read_alarms(client, ret_health, problem);
	if (status != STATUS_OK)
		return status;
	response = etcdserverpb__status_response__unpack(NULL, answer.size, answer.data);
	if (!response)
		return client_not_understood(client, problem);
	read_health(response, ret_health);
	etcdserverpb__status_response__free_unpacked(response, NULL);
	return STATUS_OK;
}

/* A member that is cut off from its cluster still answers Status, so the others are asked too. */
enum status etcd_health(struct etcd_client *client, struct etcd_health *ret_health,
			char problem[STORE_PROBLEM_BYTES])
{
	enum status status = ask_member(client, ret_health, problem);

	for (size_t i = 1; i < client->count && status == STATUS_OK && !ret_health->has_leader;
	     i++) {
		client_next_endpoint(client);
		status = ask_member(client, ret_health, problem);
	}
	return status;
}
