/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/helm.h"

#include "tests/sim/fleet/history.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/servers.h"

enum { BEFORE_UPGRADE, UPGRADE, AFTER_UPGRADE, CLEANUP, PHASES };

struct chart {
	int image, database;
	bool has_job[JOBS];
	bool is_created_twice[JOBS]; /* It may run again at a site that has gone no further. */
	bool waits;		     /* as with helm --wait */
};

struct site_data {
	int first_version, version; /* of the application */
	int schema;		    /* the version of the last migration */
	int runs[JOBS][VERSIONS_MAX];
};

static struct chart charts[VERSIONS_MAX] = {[1] = {.image = 1, .database = 1}};
static int newest = 1;
static struct site_data data_at[SITES_MAX];

/* --- the fleet -------------------------------------------------------------------------------- */

void helm_begin(void)
{
	world.model.helm_version = 1;
	server_put_json(&world.hub, FLEET_OBJECTS, "secrets/shop/sh.helm.release.v1.app.v1",
			json_pack("{ss ss s{s{ss ss} ss ss} ss}", "apiVersion", "v1", "kind",
				  "Secret", "metadata", "labels", "name", "app", "owner", "helm",
				  "name", "sh.helm.release.v1.app.v1", "uid",
				  "00000000-0000-4000-8000-000000000000", "type",
				  "helm.sh/release.v1"));
}

static bool is_broken(const struct chart *chart)
{
	return chart->image > GOOD_VALUES;
}

/* A hook beside a broken workload would never finish, so a correction has none. */
void helm_publish_correction(void)
{
	if (!is_broken(&charts[newest]))
		return;
	charts[newest + 1] = (struct chart){.image = 1, .database = charts[newest].database};
	newest++;
}

void helm_publish(void)
{
	struct chart chart = {.image = 1 + below(GOOD_VALUES), .database = charts[newest].database};

	if (!helm_is_done())
		return;
	if (is_broken(&charts[newest])) {
		helm_publish_correction();
		return;
	}
	if (one_in(world.is_unattended ? 3 : 6))
		chart.image = IMAGE_FAILS + below(2);
	if (one_in(6))
		chart.database = 1 + below(GOOD_VALUES);
	chart.has_job[MIGRATION] = !one_in(world.is_unattended ? 2 : 3);
	chart.has_job[PLAIN_JOB] = one_in(6);
	chart.has_job[NOTIFICATION] = !is_broken(&chart) && one_in(2);
	chart.waits = !is_broken(&chart) && !one_in(3);
	charts[++newest] = chart;
}

void helm_publish_undoable(void)
{
	if (!helm_is_done())
		return;
	charts[newest + 1] = (struct chart){.image = charts[newest].image % GOOD_VALUES + 1,
					    .database = charts[newest].database,
					    .has_job[NOTIFICATION] = true,
					    .waits = true};
	newest++;
}

bool helm_is_done(void)
{
	return !world.has_helm || world.model.helm_version == newest;
}

static void create_job(enum sim_job_kind kind, int version)
{
	if (!charts[version].has_job[kind])
		return;
	world_trace("  Helm creates %s for version %d", job_keys[kind], version);
	server_put_json(&world.hub, FLEET_OBJECTS, job_keys[kind], NULL);
	server_put_json(&world.hub, FLEET_OBJECTS, job_keys[kind],
			job_encode(kind, version, ++world.uids));
}

static void set_field(int index, int value)
{
	struct sim_object object = fleet_object(index);

	if (object.fields[0] == value)
		return;
	object.fields[0] = value;
	operator_write_object(index, object);
}

static bool is_waiting(const struct chart *chart)
{
	switch (world.model.helm_phase) {
	case UPGRADE:
		return chart->has_job[MIGRATION] && !fleet_job(MIGRATION).is_complete;
	case AFTER_UPGRADE:
		return chart->waits && fleet_object(WEB).health != HEALTH_READY;
	case CLEANUP:
		return chart->has_job[NOTIFICATION] && !fleet_job(NOTIFICATION).is_complete;
	default: /* The operator waits for the release of the previous version. */
		return !is_live(0, revision_named(hub_rollout(0).current));
	}
}

void helm_run(void)
{
	int version = world.model.helm_version + 1;
	const struct chart *chart = &charts[version];

	if (helm_is_done() || world.is_hub_full || world.is_loss_unnoticed || is_waiting(chart))
		return;
	switch (world.model.helm_phase) {
	case BEFORE_UPGRADE:
		create_job(MIGRATION, version);
		break;
	case UPGRADE:
		set_field(SETTINGS, version);
		set_field(WEB, chart->image);
		set_field(DATABASE, chart->database);
		create_job(PLAIN_JOB, version);
		break;
	case AFTER_UPGRADE:
		create_job(NOTIFICATION, version);
		break;
	default: /* The migration stays, as with Helm's default policy. */
		server_put_json(&world.hub, FLEET_OBJECTS, job_keys[NOTIFICATION], NULL);
		world.model.helm_version = version;
	}
	world.changed_ms = world.now_ms;
	world.model.helm_phase = (world.model.helm_phase + 1) % PHASES;
}

void helm_stop_waiting(void)
{
	for (int i = world.model.helm_version + 1; i <= newest; i++)
		charts[i].waits = false;
}

void helm_note_restore(void)
{
	int version = world.model.helm_version + 1, phase = world.model.helm_phase;

	world.is_loss_unnoticed = true;
	helm_stop_waiting();
	if (phase != UPGRADE && phase != CLEANUP)
		return;
	charts[version].is_created_twice[phase == UPGRADE ? MIGRATION : NOTIFICATION] = true;
	world.model.helm_phase--;
}

/* --- a site ----------------------------------------------------------------------------------- */

static void check_version(const struct sim_site *site, struct site_data *data)
{
	int version = end_object(&site->edge, SETTINGS).fields[0];

	if (version == data->version)
		return;
	world_trace("    %s runs version %d", site->name, version);
	if (version < data->version && !histories[site->index].was_rolled_back_to[version])
		world_fail("F12", "%s goes back from version %d to %d", site->name, data->version,
			   version);
	if (version < data->version && version < data->schema)
		world_fail("F15", "%s returns to version %d with the data of %d", site->name,
			   version, data->schema);
	data->version = version;
	if (!data->first_version)
		data->first_version = version;
	for (int i = data->first_version + 1; i <= version; i++)
		if (charts[i].has_job[MIGRATION] && !data->runs[MIGRATION][i])
			world_fail("hooks", "%s runs version %d without migration %d", site->name,
				   version, i);
}

static void run_job(const struct sim_site *site, struct site_data *data, enum sim_job_kind kind,
		    int version)
{
	world_trace("    %s runs %s of version %d", site->name, job_keys[kind], version);
	count_path(PATH_JOB);
	if (data->runs[kind][version]++ && !(charts[version].is_created_twice[kind] &&
					     data->version <= version - (kind == MIGRATION)))
		world_fail("F12", "%s repeats %s of version %d", site->name, job_keys[kind],
			   version);
	if (kind != MIGRATION)
		return;
	if (version < data->schema || version < data->version)
		world_fail("F12", "%s runs the old migration %d", site->name, version);
	data->schema = version;
}

bool helm_run_site(struct sim_site *site)
{
	bool is_busy = false;

	check_version(site, &data_at[site->index]);
	for (enum sim_job_kind kind = 0; kind < JOBS; kind++) {
		json_t *json = server_json(&site->server, site->edge.prefix, job_keys[kind]);
		struct sim_job job = job_decode(json_incref(json));

		is_busy |= job.version && !job.is_complete;
		if (job.version && !job.is_complete && !one_in(3)) {
			run_job(site, &data_at[site->index], kind, job.version);
			json_object_set_new(json, "status",
					    json_pack("{s[{ss ss}]}", "conditions", "status",
						      "True", "type", "Complete"));
			server_put_json(&site->server, site->edge.prefix, job_keys[kind],
					json_incref(json));
		}
		json_decref(json);
	}
	return is_busy;
}
