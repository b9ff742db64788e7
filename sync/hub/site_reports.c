/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/site_reports.h"

#include "shim/base/crc32c.h"
#include "sync/hub/hub.h"
#include "sync/hub/promotion_record.h"
#include "sync/hub/report_list.h"
#include "sync/hub/site_records.h"

#include <stdlib.h>
#include <sys/param.h>

/* The rate of one site.  Two members that wait for a promotion use less than half of it. */
#define INTERVAL_MS INT64_C(5000)
#define BURST 60

struct received_report {
	struct sync_hub *hub;
	struct link_reply *reply;
	char site[ENROL_NAME_BYTES_MAX + 1];
	json_t *report;
	json_t *answer;
	json_t *promotion_changes;
};

/* After `kedge site replace`, the site has no valid key until the new machine joins. */
static uint32_t key_of(const struct enrol_site *site)
{
	return site->state == SITE_JOINED ? crc32c(0, bytes_of(site->key, sizeof(site->key))) : 0;
}

const json_t *site_reports_of(const struct sync_hub *hub, const char *site)
{
	json_t *list = json_object_get(site_records_get(hub, site), "machines");
	struct enrol_site listed;

	if (!json_array_size(list) || !enrol_hub_find(hub->daemon->hub, site, &listed))
		return NULL;
	report_list_refresh(list, key_of(&listed), clock_system.wall_ms(NULL));
	return list;
}

static bool edit_record(void *context, json_t *record, char problem[PROBLEM_BYTES])
{
	struct received_report *received = context;
	const struct promotion_edit promotion = promotion_record_begin(
		received->hub, received->site, record, received->promotion_changes);

	json_object_clear(received->answer);
	if (!report_list_add(json_object_get(record, "machines"), received->report))
		return !problem_say(problem, ERR_NOMEM, "the hub is out of memory");
	promotion_record_receive(&promotion, received->report, received->answer);
	return true;
}

static void on_stored(void *context, const char *problem)
{
	struct received_report *received = context;
	char *answer = problem ? NULL : json_dumps(received->answer, JSON_COMPACT);

	if (!problem)
		promotion_record_audit(received->site, received->promotion_changes);
	if (answer)
		link_reply_send(received->reply, LINK_ACCEPTED, bytes_of_string(answer));
	else
		link_reply_send(received->reply, LINK_REFUSED,
				bytes_of_string(problem ? problem : "the hub is out of memory"));
	free(answer);
	json_decref(received->report);
	json_decref(received->answer);
	json_decref(received->promotion_changes);
	free(received);
}

/* Each call moves the site's time forward by one interval, up to a burst ahead of the clock. */
static bool is_within_rate(struct sync_hub *hub, const char *site)
{
	int64_t now_ms = daemon_now_ms();
	int64_t used_ms = MAX(json_integer_value(json_object_get(hub->report_rates, site)), now_ms);

	if (used_ms - now_ms >= BURST * INTERVAL_MS)
		return false;
	if (!hub->report_rates)
		hub->report_rates = json_object();
	if (json_object_size(hub->report_rates) > ENROL_SITES_MAX)
		json_object_clear(hub->report_rates);
	return !json_object_set_new(hub->report_rates, site, json_integer(used_ms + INTERVAL_MS));
}

static void store(struct sync_hub *hub, const struct enrol_site *site, struct bytes request,
		  struct link_reply *reply)
{
	struct received_report *received = malloc(sizeof(*received));
	const struct site_record_update update = {edit_record, on_stored, received};

	if (!received) {
		link_reply_send(reply, LINK_REFUSED, BYTES_LITERAL("the hub is out of memory"));
		return;
	}
	*received = (struct received_report){
		.hub = hub,
		.reply = reply,
		.report = report_list_decode(request, key_of(site), clock_system.wall_ms(NULL)),
		.promotion_changes = json_array(),
		.answer = json_object()};
	memcpy(received->site, site->name, sizeof(received->site));
	if (received->report)
		site_records_update(hub, site->name, &update);
	else
		on_stored(received, "the report is malformed or too large");
}

void site_reports_receive(struct sync_hub *hub, const struct link_peer *peer, struct bytes request,
			  struct link_reply *reply)
{
	char why[LINK_PROBLEM_BYTES];
	struct enrol_site site;
	enum link_verdict verdict = sites_authenticate(hub, peer, "report", &site, why);

	if (verdict != LINK_ACCEPTED)
		link_reply_send(reply, verdict, bytes_of_string(why));
	else if (!is_within_rate(hub, site.name))
		link_reply_send(reply, LINK_REFUSED,
				BYTES_LITERAL("this site sends too many reports"));
	else
		store(hub, &site, request, reply);
}
