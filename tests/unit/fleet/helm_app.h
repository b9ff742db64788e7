/* SPDX-License-Identifier: Apache-2.0 */
/* helm_app.h - what Helm does with a chart that has hooks, and sites that run their Jobs. */
#ifndef TESTS_UNIT_FLEET_HELM_APP_H
#define TESTS_UNIT_FLEET_HELM_APP_H

#include "sync/fleet/objects/job_result.h"
#include "tests/unit/fleet/shop.h"

#include <stdlib.h>

#define APP "configmaps/shop/app"
#define ROME FLEET_TWINS "rome/registry/"
#define RECORD FLEET_OBJECTS "secrets/shop/sh.helm.release.v1.app.v1"
#define HOOK_S_MAX 900 /* more than the progress deadline */

enum { AT_BERLIN, AT_OSLO, AT_ROME, SITES };

static const char *const registries[SITES] = {BERLIN, OSLO, ROME};
/* For each Job that ran: its image, and in parentheses the application's version at that time. */
static const char *runs[SITES];
static const char *failing = ""; /* the registry of the site whose Jobs fail, or "" */
static const char *app_uid;
static unsigned chaos; /* the state of the random faults; 0: there are none */

static inline const char *app_at(int site)
{
	return field_of(hub_get(TEXT("%s" APP, registries[site])), "data.v");
}

/* Does what a site's controllers of Jobs and of their time to live do. */
static inline void run_job(int site, struct kv job)
{
	const char *key = (const char *)job.key.data;

	if (job_result_of(job.value) == JOB_RUNNING) {
		runs[site] = TEXT("%s%s(%s) ", runs[site],
				  field_of(job.value, "spec.template.spec.image"), app_at(site));
		hub_put(key, JSON("%.*s,'status':{'conditions':[{'status':'True','type':'%s'}]}}",
				  (int)job.value.size - 1, job.value.data,
				  strcmp(failing, registries[site]) ? "Complete" : "Failed"));
	}
	if (field_of(job.value, "spec.ttlSecondsAfterFinished")[0])
		hub_put(key, NO_OBJECT);
}

static inline void pass(int seconds)
{
	for (; seconds; seconds--) {
		if (chaos && rand_r(&chaos) % (hub.disconnected ? 20 : 6) == 0)
			connect_berlin(hub.disconnected);
		if (chaos && rand_r(&chaos) % 15 == 0)
			hub_restart_controller();
		hub_run(1);
		for (int site = hub.disconnected ? AT_OSLO : AT_BERLIN; site < SITES; site++) {
			const char *jobs = TEXT("%sjobs/", registries[site]);

			for (size_t i = hub.count; i--;)
				if (key_starts_with(hub.kvs[i].key, jobs))
					run_job(site, hub.kvs[i]);
		}
	}
}

/* --- what Helm does --------------------------------------------------------------------------- */

static inline const char *put_job(const char *name, int version, const char *annotations,
				  const char *ttl)
{
	const char *key = TEXT(FLEET_OBJECTS "jobs/shop/%s", name);

	hub_put(key, JSON("{'apiVersion':'batch/"
			  "v1','kind':'Job','metadata':{'annotations':{%s},'name':'%s','uid':'%s'},"
			  "'spec':{'template':{'spec':{'image':'%s%d'}}%s}}",
			  annotations, name, new_uid(), name, version, ttl));
	return key;
}

static inline const char *put_hook(const char *name, int version, const char *events,
				   const char *operation)
{
	return put_job(
		name, version,
		TEXT("'helm.sh/hook':'%s','kedge.dev/hook':'%s app %s'", events, operation, name),
		strcmp(name, "migrate") ? ",'ttlSecondsAfterFinished':0" : "");
}

/* The migration stays, as with Helm's default policy.  The other hooks are deleted. */
static inline void finish_hook(const char *key)
{
	for (int i = 0; job_result_of(hub_get(key)) != JOB_SUCCEEDED; i++) {
		if (i == HOOK_S_MAX)
			fail_msg("%s does not finish: %s", key, status("message"));
		pass(1);
	}
	if (!strstr(key, "migrate"))
		hub_put(key, NO_OBJECT);
}

static inline void put_app(int version)
{
	hub_put(FLEET_OBJECTS APP,
		config_map(app_uid, "'annotations':{'meta.helm.sh/release-name':'app'},",
			   TEXT("'v':'%d'", version)));
}

static inline void install(int version)
{
	app_uid = new_uid();
	finish_hook(put_hook("prepare", version, "pre-install", "install"));
	put_app(version);
	finish_hook(put_hook("patch", version, "post-install,post-upgrade", "install"));
	pass(SETTLE_S);
}

static inline void upgrade(int version)
{
	finish_hook(put_hook("migrate", version, "pre-upgrade", "upgrade"));
	put_app(version);
	pass(version % 2 ? SETTLE_S : 0); /* with and without --wait */
	finish_hook(put_hook("patch", version, "post-install,post-upgrade", "upgrade"));
	pass(SETTLE_S);
}

static inline void uninstall(void)
{
	const char *before = runs[AT_OSLO], *key = put_hook("wipe", 1, "pre-delete", "delete");

	pass(SETTLE_S);
	assert_string_equal(status("phase"), "NeedsApproval");
	assert_string_equal(runs[AT_OSLO], before);
	assert_true(approve());
	finish_hook(key);
	pass(SETTLE_S); /* A slow Helm leaves time for a revision that only lacks the hook. */
	hub_put(FLEET_OBJECTS APP, NO_OBJECT);
	pass(SETTLE_S);
	assert_string_equal(status("phase"), "Complete");
	assert_string_equal(app_at(AT_OSLO), "");
}

static inline void begin_with_helm(void)
{
	workspace_fini(&work);
	workspace_init(&work);
	begin();
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT); /* The application is a third of the objects. */
	hub_put(RECORD, object_of("Secret", FLEET_UID, "'labels':{'name':'app','owner':'helm'},",
				  "'type':'helm.sh/release.v1'"));
	failing = runs[AT_BERLIN] = runs[AT_OSLO] = runs[AT_ROME] = "";
	chaos = 0;
	pass(SETTLE_S);
}

static inline void install_and_disconnect(void)
{
	begin_with_helm();
	install(1);
	assert_string_equal(runs[AT_BERLIN], "prepare1() patch1(1) ");
	runs[AT_BERLIN] = "";
	connect_berlin(false);
}

static inline void reconnect(void)
{
	connect_berlin(true);
	pass(6 * SETTLE_S);
}

static inline void add_rome(void)
{
	put_site("rome", "", "twin");
	pass(3 * SETTLE_S);
	assert_contains(site_summary("rome"), "Ready");
}

#endif
