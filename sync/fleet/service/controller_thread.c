/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/controller_thread.h"

#include "shim/app/cli/verb.h"
#include "shim/app/config/config_values.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "sync/etcd/watch.h"
#include "sync/fleet/controller.h"
#include "sync/fleet/records/placement.h"
#include "sync/fleet/service/etcd_store.h"
#include "sync/fleet/service/stored_rules.h"
#include "sync/fleet/service/time_zones.h"
#include "sync/fleet/service/validator.h"
#include "sync/hub/etcd/restore_watch.h"
#include "sync/kube/upgrade_definition.h"
#include "sync/twin/client/stored_object.h"

#include <malloc.h>
#include <stdlib.h>
#include <uv.h>

#define QUEUE_BYTES_MAX (8 * 1024 * 1024) /* of keys; a full queue slows the watches down */
#define IDLE_PAUSE_MS 100
#define IDLE_PAUSES_MAX 5 /* without a change, before the next step */
#define FAILURE_PAUSE_MS 1000
#define CALL_MS 20000 /* also bounds the time to stop */
#define REPEAT_LOG_MS 60000
#define HEAP_KEPT_BYTES (32 * 1024 * 1024) /* more than one batch of deliveries needs */

struct controller_thread {
	struct etcd_store store; /* first, because it is also the context of validate() */
	struct rules *rules;
	struct validator validator;
	struct validator version_validator;
	struct fleet_controller *controller;
	struct etcd_watch *watches[2];
	uv_thread_t thread;
	bool is_running;
	int64_t next_log_ms;
	struct restore_position position; /* of the hubs' etcd */
	bool is_step_void; /* This step may have read a restored etcd, and must not write. */
	void (*commit)(void *context, struct fleet_commit *commits, size_t count); /* the store's */
	_Atomic int64_t success_s;

	uv_mutex_t lock; /* guards the following fields */
	uv_cond_t changed;
	struct buffer keys; /* each with its length in front */
	bool has_gap;
	bool is_stopping;
};

/* --- the watches' threads --------------------------------------------------------------------- */

static void on_events(void *context, const struct etcd_events *events)
{
	struct controller_thread *thread = context;

	uv_mutex_lock(&thread->lock);
	thread->has_gap |= events->compacted || events->is_set_back;
	for (size_t i = 0; i < events->count; i++) {
		struct bytes key = events->events[i].kv.key;

		if (fleet_key_is_irrelevant(key))
			continue;
		while (thread->keys.size > QUEUE_BYTES_MAX && !thread->is_stopping)
			uv_cond_wait(&thread->changed, &thread->lock);
		thread->has_gap |= !wire_put_bytes(&thread->keys, key);
	}
	uv_mutex_unlock(&thread->lock);
}

/* --- the controller's thread ------------------------------------------------------------------ */

/* Waits, and then passes the queued keys to the controller.  false: the thread must stop. */
static bool take_changes(struct controller_thread *thread, int64_t pause_ms, bool *ret_has_changes)
{
	struct buffer keys;
	struct bytes key;
	bool has_gap, is_stopping;

	uv_mutex_lock(&thread->lock);
	if (pause_ms && !thread->is_stopping)
		(void)uv_cond_timedwait(&thread->changed, &thread->lock,
					(uint64_t)(pause_ms * NS_PER_MS));
	keys = thread->keys;
	has_gap = thread->has_gap;
	is_stopping = thread->is_stopping;
	thread->keys = BUFFER_INIT(keys.bytes_max);
	thread->has_gap = false;
	uv_cond_broadcast(&thread->changed);
	uv_mutex_unlock(&thread->lock);

	if (has_gap)
		fleet_controller_reload(thread->controller);
	for (struct wire wire = wire_of(buffer_bytes(&keys));
	     wire_take_bytes(&wire, keys.size, &key);)
		fleet_controller_notify(thread->controller, key);
	*ret_has_changes = has_gap || keys.size;
	buffer_fini(&keys);
	return !is_stopping;
}

static void log_problem(struct controller_thread *thread)
{
	int64_t now_ms = clock_now_ns(&clock_system) / NS_PER_MS;

	if (thread->store.problem[0] && now_ms >= thread->next_log_ms) {
		log_warn("fleet: a request to the hub failed; delivery continues when the hub "
			 "accepts it",
			 LOG_STRING("why", thread->store.problem));
		thread->next_log_ms = now_ms + REPEAT_LOG_MS;
	}
	thread->store.problem[0] = 0;
}

static enum fleet_validity validate(void *context, struct bytes key, struct bytes value,
				    char ret_message[FLEET_MESSAGE_BYTES])
{
	struct controller_thread *thread = context;

	return validator_check(&thread->validator, key, value, ret_message);
}

static enum fleet_validity supports(void *context, struct bytes key, struct bytes value,
				    char ret_message[FLEET_MESSAGE_BYTES])
{
	struct controller_thread *thread = context;

	return validator_check(&thread->version_validator, key, value, ret_message);
}

/* After a restore of etcd, a hub must hold the Placements before the controller acts on them. */
static enum err check_restore(struct controller_thread *thread)
{
	char problem[STORE_PROBLEM_BYTES];
	enum err e = restore_check(thread->store.client, &thread->position, problem);

	if (e == ERR_OVERTAKEN)
		fleet_controller_reload(thread->controller);
	else if (e)
		memcpy(thread->store.problem, problem, sizeof(problem));
	return e;
}

/* The restore may have happened between the reads of one step. */
static void commit_unless_restored(void *context, struct fleet_commit *commits, size_t count)
{
	struct controller_thread *thread = context;

	thread->is_step_void = thread->is_step_void || check_restore(thread);
	if (!thread->is_step_void)
		thread->commit(context, commits, count);
	for (size_t i = 0; thread->is_step_void && i < count; i++)
		commits[i].result = FLEET_FAILED;
}

static enum fleet_step step_unless_restored(struct controller_thread *thread)
{
	enum err e = check_restore(thread);

	thread->is_step_void = false;
	if (e && e != ERR_OVERTAKEN)
		return FLEET_STEP_FAILED;
	return fleet_controller_step(thread->controller);
}

static void run(void *context)
{
	struct controller_thread *thread = context;
	enum fleet_step step = FLEET_STEP_BUSY;
	bool has_changes;
	int pauses = 0;

	while (take_changes(thread,
			    step == FLEET_STEP_BUSY   ? 0
			    : step == FLEET_STEP_IDLE ? IDLE_PAUSE_MS
						      : FAILURE_PAUSE_MS,
			    &has_changes)) {
		if (step == FLEET_STEP_IDLE && !has_changes && ++pauses < IDLE_PAUSES_MAX)
			continue;
		pauses = 0;
		thread->validator.spent_ms = thread->version_validator.spent_ms = 0;
		step = step_unless_restored(thread);
		if (step != FLEET_STEP_FAILED)
			thread->success_s = clock_system.wall_ms(NULL) / MS_PER_SECOND;
		log_problem(thread);
	}
}

/* --- starting and stopping -------------------------------------------------------------------- */

static enum err make_definition(void *context, const struct kube_birth *birth, struct bytes old,
				struct buffer *value)
{
	(void)context;
	return placement_definition_write(birth, old, value);
}

static enum err make_upgrade_definition(void *context, const struct kube_birth *birth,
					struct bytes old, struct buffer *value)
{
	(void)context;
	return upgrade_definition_write(birth, old, value);
}

/* The watches begin before anything that the controller will read. */
static enum err start_watches(struct controller_thread *thread, const struct hub_client *hub,
			      char *problem)
{
	static const char *const ranges[][2] = {{FLEET_KEYS, "/sites.fleet0"},
						{FLEET_TWINS, "/sites0"}};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < 2; i++) {
		const struct etcd_watch_config config = {
			.access = &hub->access,
			.key = bytes_of_string(ranges[i][0]),
			.end = bytes_of_string(ranges[i][1]),
			.from = hub->revision + 1,
			.on_events = on_events,
			.context = thread,
		};

		e = etcd_watch_start(&config, &thread->watches[i], problem);
	}
	return e;
}

static int64_t quiet_period_ms(const struct invocation *call)
{
	const char *text = invocation_text(call, "--quiet-period");
	int64_t ns;

	return text && duration_parse(text, &ns) ? ns / NS_PER_MS : FLEET_QUIET_MS;
}

static int start(struct controller_thread *thread, const struct invocation *call,
		 struct hub_client *hub, const struct apiserver_settings *settings)
{
	char problem[STORE_PROBLEM_BYTES];
	struct fleet_config config = {
		.zones = time_zones_of_system(),
		.store = &thread->store.store,
		.kubernetes_minor = settings->emulated_minor,
		.binary_minor = settings->binary.minor,
		.quiet_ms = quiet_period_ms(call),
	};
	int status = stored_rules_publish(hub->etcd, invocation_text(call, "--sync-rules"),
					  &thread->rules);
	struct etcd_client *client;

	if (!status)
		status = stored_version_publish(hub->etcd, config.kubernetes_minor);
	if (status)
		return status;
	if (stored_object_update(hub->etcd, FLEET_OBJECTS PLACEMENT_DEFINITION, make_definition,
				 NULL, problem) ||
	    stored_object_update(hub->etcd, FLEET_OBJECTS UPGRADE_DEFINITION,
				 make_upgrade_definition, NULL, problem))
		return verb_cannot(problem, "install the definitions of Placement and Upgrade");
	if (etcd_client_new(&hub->access, &client, problem))
		return verb_cannot(problem, "start the fleet controller");
	etcd_client_be_patient(
		client, &(struct etcd_patience){.call_ms = CALL_MS, .again_ms = FAILURE_PAUSE_MS});
	etcd_store_init(&thread->store, client);
	thread->commit = thread->store.store.commit;
	thread->store.store.commit = commit_unless_restored;
	thread->store.store.validate = validate;
	thread->validator.clock = &clock_system;
	thread->validator.dry_run = dry_run_create;
	thread->store.store.supports = supports;
	thread->version_validator.clock = &clock_system;
	thread->version_validator.dry_run = dry_run_compare;
	if (start_watches(thread, hub, problem))
		return verb_cannot(problem, "watch the hub");
	config.rules = thread->rules;
	thread->controller = fleet_controller_new(&config);
	thread->is_running = thread->controller && !uv_thread_create(&thread->thread, run, thread);
	return thread->is_running ? EXIT_OK
				  : verb_cannot("out of memory", "start the fleet controller");
}

/* Each batch allocates and frees several megabytes.  Returning them to the kernel every time would
 * take more CPU time than the deliveries themselves. */
static void keep_freed_memory(void)
{
	mallopt(M_MMAP_THRESHOLD, HEAP_KEPT_BYTES / 8);
	mallopt(M_TRIM_THRESHOLD, HEAP_KEPT_BYTES);
}

int controller_thread_start(const struct invocation *call, struct hub_client *hub,
			    const struct apiserver_settings *settings,
			    struct controller_thread **ret_thread)
{
	struct controller_thread *thread = calloc(1, sizeof(*thread));
	int status;

	if (!thread || uv_mutex_init(&thread->lock) || uv_cond_init(&thread->changed)) {
		free(thread);
		return verb_cannot("out of memory", "start the fleet controller");
	}
	thread->keys = BUFFER_INIT(2 * QUEUE_BYTES_MAX);
	keep_freed_memory();
	status = start(thread, call, hub, settings);
	if (status)
		controller_thread_stop(thread);
	else
		*ret_thread = thread;
	return status;
}

void controller_thread_use_apiserver(struct controller_thread *thread,
				     const struct apiserver *server)
{
	thread->validator.server = server;
	thread->version_validator.server = server;
}

int64_t controller_thread_success_s(const struct controller_thread *thread)
{
	return thread->success_s;
}

void controller_thread_stop(struct controller_thread *thread)
{
	if (!thread)
		return;
	uv_mutex_lock(&thread->lock);
	thread->is_stopping = true;
	uv_cond_broadcast(&thread->changed);
	uv_mutex_unlock(&thread->lock);
	if (thread->is_running)
		uv_thread_join(&thread->thread);
	for (size_t i = 0; i < 2; i++)
		etcd_watch_stop(thread->watches[i]);
	fleet_controller_free(thread->controller);
	etcd_client_free(thread->store.client);
	validator_fini(&thread->validator);
	validator_fini(&thread->version_validator);
	rules_free(thread->rules);
	buffer_fini(&thread->keys);
	uv_cond_destroy(&thread->changed);
	uv_mutex_destroy(&thread->lock);
	free(thread);
}
