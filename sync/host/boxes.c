/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/boxes.h"

#include "shim/base/log.h"
#include "sync/enrol/box.h"
#include "sync/enrol/text.h"
#include "sync/host/dates.h"
#include "sync/host/site.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>

static void complain(const char *problem)
{
	log_warn("sync: cannot record which machine uses the site's identity",
		 LOG_STRING("error", problem));
}

/* --- a hub ------------------------------------------------------------------------------------ */

static bool is_one_name(void *context, const struct engine_peer *a, const struct engine_peer *b)
{
	const struct sync_conn *one = sync_site_conn(context, a),
			       *other = sync_site_conn(context, b);

	return one && other && !strcmp(link_peer(one->link)->name, link_peer(other->link)->name);
}

static void load(struct boxes *boxes, const struct link_peer *peer, struct box_record *record)
{
	char problem[ENROL_PROBLEM_BYTES];

	if (box_load(boxes->data_dir, peer->name, peer->serial, record, problem))
		complain(problem);
}

static void save(struct boxes *boxes, const struct link_peer *peer, const struct box_record *record)
{
	char problem[ENROL_PROBLEM_BYTES];

	if (box_save(boxes->data_dir, peer->name, record, problem))
		complain(problem);
}

/* A peer that does not say its run is told apart only while both are there. */
static bool has_place(void *context, struct engine_peer *engine_peer)
{
	struct boxes *boxes = &((struct sync_site *)context)->boxes;
	struct sync_conn *conn = sync_site_conn(context, engine_peer);
	const struct link_peer *peer = link_peer(conn->link);
	struct peer_status status;
	struct box_record record;

	engine_peer_status(engine_peer, &status);
	if (!status.run)
		return true;
	load(boxes, peer, &record);
	conn->is_kept_out = !box_may_have(&record, status.run, status.run_before);
	if (conn->is_kept_out || !box_take(&record, status.run, status.run_before))
		return !conn->is_kept_out;
	snprintf(record.address, sizeof(record.address), "%s", peer->address);
	record.since_s = daemon_wall_ms() / MS_PER_SECOND;
	save(boxes, peer, &record);
	return true;
}

static void say_why(const struct box_record *record, const char *name, char why[ENGINE_WHY_BYTES])
{
	char since[TIME_TEXT_BYTES] = "now";

	if (record->since_s)
		time_print(record->since_s, since);
	snprintf(why, ENGINE_WHY_BYTES,
		 "another machine has been connected as site %.63s since %s%s%.60s, so this one is "
		 "rejected as a duplicate. To keep both, run `kedge site add OTHER-NAME` at the "
		 "hub. To replace the other machine, run `kedge site replace %.63s` at the hub. "
		 "Then run `kedge join --replace TOKEN` on this machine and restart kedge",
		 name, since, record->address[0] ? ", from " : "", record->address, name);
}

static void keep_out(void *context, struct engine_peer *engine_peer, char why[ENGINE_WHY_BYTES])
{
	struct boxes *boxes = &((struct sync_site *)context)->boxes;
	struct sync_conn *conn = sync_site_conn(context, engine_peer);
	const struct link_peer *peer = link_peer(conn->link);
	struct peer_status status;
	struct box_record record;

	engine_peer_status(engine_peer, &status);
	load(boxes, peer, &record);
	if (box_shut_out(&record, status.run))
		save(boxes, peer, &record);
	say_why(&record, peer->name, why);
	conn->is_kept_out = true;
	snprintf(boxes->name, sizeof(boxes->name), "%s", peer->name);
	snprintf(boxes->address, sizeof(boxes->address), "%s", peer->address);
	boxes->out_ms = daemon_wall_ms();
}

bool boxes_has_other(const struct boxes *boxes)
{
	int64_t ago_ms = daemon_wall_ms() - boxes->out_ms;

	return boxes->out_ms && ago_ms < 3 * BOX_PAUSE_S * MS_PER_SECOND;
}

/* --- a site ----------------------------------------------------------------------------------- */

static void note_run(struct boxes *boxes)
{
	char problem[ENROL_PROBLEM_BYTES];

	if (!boxes->is_noted && box_save_run(boxes->data_dir, boxes->run, problem))
		complain(problem);
	boxes->is_noted = true;
}

void boxes_note(struct boxes *boxes)
{
	if (boxes->is_let_in || !boxes->run)
		return;
	note_run(boxes);
	box_let_in(boxes->data_dir);
	boxes->is_let_in = true;
}

static void is_kept_out(void *context, struct engine_peer *peer, const char *why)
{
	struct boxes *boxes = &((struct sync_site *)context)->boxes;
	char problem[ENROL_PROBLEM_BYTES];

	note_run(boxes);
	boxes->is_let_in = false;
	if (box_keep_out(boxes->data_dir, why, problem))
		complain(problem);
	link_revoke(sync_site_conn(context, peer)->link, why);
}

/* --- both ------------------------------------------------------------------------------------- */

void boxes_init(struct boxes *boxes, const char *data_dir, bool is_hub, uint64_t run)
{
	char problem[ENROL_PROBLEM_BYTES];

	*boxes = (struct boxes){.data_dir = data_dir};
	if (is_hub)
		return;
	boxes->run = run;
	while (!boxes->run && getrandom(&boxes->run, sizeof(boxes->run), 0) != sizeof(boxes->run))
		;
	if (box_load_run(data_dir, &boxes->run_before, problem))
		complain(problem);
}

void boxes_host(struct boxes *boxes, struct engine_host *host)
{
	if (boxes->run) {
		host->is_kept_out = is_kept_out;
		return;
	}
	host->is_one_name = is_one_name;
	host->has_place = has_place;
	host->keep_out = keep_out;
}
