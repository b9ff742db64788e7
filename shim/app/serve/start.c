/* SPDX-License-Identifier: Apache-2.0 */
/* start.c - the startup of `kedge serve`. */
#include "shim/app/serve/guards.h"
#include "shim/app/serve/internal.h"

#include "shim/app/config/token_config.h"
#include "shim/app/pair/divergence_merge.h"
#include "shim/app/pair/paired.h"
#include "shim/app/repair/controller_restart.h"
#include "shim/app/repair/self_repair.h"
#include "shim/app/repair/sync_recovery.h"
#include "shim/app/runtime/sync_stop.h"
#include "shim/app/serve/answers.h"
#include "shim/app/serve/members.h"
#include "shim/app/serve/peer_urls.h"
#include "shim/app/serve/pods.h"
#include "shim/app/status/admin.h"
#include "shim/app/status/server_problems.h"
#include "shim/base/container.h"
#include "shim/base/foreground.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "shim/pair/pair.h"
#include "shim/store/files/datadir.h"
#include "sync/core/rules/heartbeat.h"
#include "sync/host/replacement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *why_incomplete(void *context, struct bytes key)
{
	const struct program *program = context;

	return replacement_why_incomplete(program->config.data_dir, key);
}

static bool append_reported_sites(void *context, struct buffer *out)
{
	const struct program *program = context;

	return !program->sync || sync_daemon_append_reported_sites(program->sync, out);
}

static bool fail_with(struct program *program, const char *text)
{
	if (!program->problem[0])
		snprintf(program->problem, sizeof program->problem, "%s", text);
	return false;
}

static bool parse_urls(struct program *program)
{
	const struct config *config = &program->config;
	bool ok = url_list_init(&program->client_urls, config->listen_client_urls) &&
		  url_list_init(&program->client_http_urls, config->listen_client_http_urls) &&
		  url_list_init(&program->metrics_urls, config->listen_metrics_urls) &&
		  url_list_init(&program->advertise_urls, config->advertise_client_urls);

	url_list_sort(&program->advertise_urls);
	return ok || fail_with(program, "too many listen URLs: each option accepts at most 64");
}

static void get_health(void *context, struct health *ret_health)
{
	struct program *program = context;

	vitals_health(&program->vitals, ret_health);
	if (program->config.sync_listen[0]) /* a hub does not report its problems to its sites */
		return;
	program->reported_problems = server_problems_for_hub(program);
	ret_health->problems = bytes_of_string(program->reported_problems.text);
}

static void check_store(void *context)
{
	verifier_request(((struct program *)context)->verifier);
}

static bool open_sync(struct program *program)
{
	const struct config *config = &program->config;
	char *database = datadir_path(config->data_dir, STORE_DB_NAME);
	const struct sync_options options = {
		.data_dir = config->data_dir,
		.database = database,
		.listen = config->sync_listen,
		.advertise = config->sync_advertise,
		.proxy_protocol_from = config->sync_proxy_protocol_from,
		.inherited = &program->systemd.sockets,
		.rules_file = config->sync_rules,
		.compare_every_ms = config->sync_compare_ns / NS_PER_MS,
		.bytes_per_second = config->sync_bandwidth_bytes,
		.is_metered = config->sync_metered,
		.mirrors = program->mirrors,
		.events = config->sync_events,
		.accepts_hub_decisions = config->sync_hub_decisions,
		.keeps_volumes = config->keep_volumes_ns > 0,
		.keep_deleted_ms = config->keep_deleted_ns / NS_PER_MS,
		.health = get_health,
		.check_store = check_store,
		.health_context = program,
	};
	enum err e = database ? sync_daemon_new(&options, &program->sync, program->problem)
			      : fault(ERR_NOMEM, "the database's path");

	free(database);
	if (!e)
		e = pods_configure(program, config);
	return e ? fail_with(program, err_text(e)) : true;
}

/* The check follows hosting_open(), because --sync-ca can supply a CA that is missing. */
static bool open_sync_unless_damaged(struct program *program)
{
	bool is_open = hosting_open(program);
	const struct sync_stop stop = sync_stop_cause(&program->config, program->sync_damage);

	program->damaged_sync_file = stop.file;
	program->shared_remedy = stop.shared_remedy;
	if (!program->damaged_sync_file)
		return is_open && open_sync(program);
	program->problem[0] = 0;
	return true;
}

/* Corruption in the database is counted as a fault, unlike that in a certificate or a list. */
static enum err open_sync_data(struct program *program)
{
	unsigned faults = fault_count(ERR_DAMAGED);
	enum err e = sync_daemon_open(program->sync, program->store, program->problem);

	program->has_bad_sync_file = e == ERR_DAMAGED && faults == fault_count(ERR_DAMAGED);
	return e;
}

static bool has_chosen_retention(const struct config *config)
{
	return config->origins[CONFIG_auto_compaction_retention].from != CONFIG_FROM_DEFAULT;
}

static bool open_store(struct program *program, const struct seen *before)
{
	bool will_sync = program->sync || program->damaged_sync_file;
	struct store_config config = {
		.data_dir = program->stand_in[0] ? program->stand_in : program->config.data_dir,
		.quota_bytes = program->config.quota_backend_bytes,
		.quota = {will_sync, has_chosen_retention(&program->config)},
		.memory_bytes = usable_memory_bytes(""),
		.no_fsync = program->config.unsafe_no_fsync,
		.defers_grants = program->config.light_leases,
		.commit_delay_ns = program->config.commit_delay_ns,
		.recovers_rows = sync_recovery_is_single_site(program->config.data_dir),
		.clock = &clock_system,
		.listener = program_listener(program),
		.consent = pair_consent(program->pair),
	};
	static char why[PROBLEM_BYTES]; /* static, because the store keeps the pointer */
	enum err e;

	if (!program->stand_in[0] && members_refuse(&program->config, why, sizeof(why)))
		config.refuses_new = why;
	if (program->pair ? program->config.pair_light_writes : program->config.light_writes)
		config.light =
			program->config.light_leases ? heartbeat_judge_with_peers : heartbeat_judge;
	else if (program->config.light_writes)
		log_info("light-writes has no effect in an HA pair; see pair-light-writes");
	else if (program->config.light_leases)
		log_info("light-leases has no effect without light-writes or pair-light-writes");
	if (program->sync)
		config.stamp = program->sync_stamp = sync_daemon_stamp(program->sync);
	config.stamp = divergence_merge_stamp(program, config.stamp);
	e = guards_configure(program, &config);
	if (!e)
		e = sync_recovery_check_lost(config.data_dir, program->problem);
	if (!e)
		e = store_open(&config, &program->store, program->problem);
	/* A pair raises an incident instead. */
	if (!e && !program->pair && store_loss(program->store) && !seen_is_released(before))
		loss_note_add(config.data_dir, store_loss(program->store));
	if (!e && !program->pair)
		e = origin_check_store(config.data_dir, program->store, program->problem);
	if (!e) {
		controller_restart_if_needed(config.data_dir, program->store, before);
		program->missing_identity = origin_find_missing(config.data_dir, program->store);
	}
	if (!e)
		e = hub_new(program->store, &program->hub);
	if (!e && program->sync)
		e = open_sync_data(program);
	if (!e && program->damaged_sync_file)
		e = sync_stop_begin(program);
	if (!e)
		e = paired_link(program);
	if (!e)
		e = verifier_start(program->store, config.data_dir, &program->verifier);
	program->open_error = e;
	return e ? fail_with(program, err_text(e)) : true;
}

/* As in etcd, raising the election timeout for a slow disk also raises the request timeout. */
static int64_t request_timeout_ms(const struct config *config)
{
	return REQUEST_TIMEOUT_BASE_MS + 2 * (int64_t)config->election_timeout_ms;
}

/* The writer's thread inherits the short time slices of the thread that starts it. */
static enum err start_writer(struct store *store)
{
	enum err e;

	foreground_begin();
	e = store_start(store);
	foreground_end();
	return e;
}

static bool open_rpc(struct program *program)
{
	const struct config *config = &program->config;
	struct rpc_config rpc = {
		.store = program->store,
		.hub = program->hub,
		.name = config->name,
		.client_urls = program->advertise_urls.urls,
		.is_stand_in = program->stand_in[0],
		.snapshot_dir = config->data_dir,
		.request_bytes_max = config->max_request_bytes,
		.txn_ops_max = config->max_txn_ops,
		.progress_interval_ms = config->watch_progress_interval_ns / NS_PER_MS,
		.request_timeout_ms = request_timeout_ms(config),
		.writer_of = config->audit_writes ? audit_writer_of : audit_command_writer_of,
		.on_written = audit_written,
		.lead = paired_port(program),
		.may_pause = paired_may_pause,
		.pause_context = program,
		.why_incomplete = why_incomplete,
		.append_reported_sites = append_reported_sites,
	};
	enum err e;

	if (!peer_urls_init(&program->peer_urls, config->data_dir,
			    config->initial_advertise_peer_urls))
		return fail_with(program, "too many peer URLs: the limit is 64");
	if (program->peer_urls.count)
		rpc.peer_urls = program->peer_urls.urls;
	e = tokens_configure(config, &rpc, program->problem, sizeof(program->problem));
	if (!e)
		e = rpc_server_init(&program->rpc, &rpc);
	if (e)
		return fail_with(program, err_text(e));
	program->rpc_ready = true;
	e = call_metrics_init(&program->calls, rpc_methods, rpc_method_count);
	if (!e)
		e = start_writer(program->store); /* after rpc, through which it answers */
	program->open_error = e;
	if (e)
		return fail_with(program, err_text(e));
	program->store_started = true;
	return true;
}

struct tls_config serve_tls_config(const struct config *config)
{
	return (struct tls_config){
		.cert_file = config->cert_file,
		.key_file = config->key_file,
		.trusted_ca_file = config->trusted_ca_file,
		.crl_file = config->client_crl_file,
		.client_cert_auth = config->client_cert_auth,
		.auto_tls = config->auto_tls,
		.auto_tls_dir = config->data_dir,
		.self_signed_years = (int)config->self_signed_years,
		.allowed_hostnames = config->client_cert_allowed_hostname,
		.allowed_common_names = config->client_cert_allowed_cn,
		.min_version = config->tls_min_version,
		.max_version = config->tls_max_version,
		.cipher_suites = config->cipher_suites,
	};
}

static bool open_port(struct program *program)
{
	const struct config *config = &program->config;
	enum err e = loop_new(&program->loop);

	program->port = (struct server_config){
		.client_urls = program->client_urls.urls,
		.client_http_urls = program->client_http_urls.urls,
		.http_urls = program->metrics_urls.urls,
		.inherited = &program->systemd.sockets,
		.tls = serve_tls_config(config),
		.methods = rpc_methods,
		.method_count = rpc_method_count,
		.handler_context = &program->rpc,
		.concurrent_streams_max = config->max_concurrent_streams,
		.message_bytes_max = (size_t)config->max_request_bytes + REQUEST_OVERHEAD_BYTES,
		.memory = &program->memory,
		.shares_files = config->sync_listen[0] != 0,
		.keepalive_min_time_ms = config->keepalive_min_time_ns / NS_PER_MS,
		.keepalive_interval_ms = config->keepalive_interval_ns / NS_PER_MS,
		.keepalive_timeout_ms = config->keepalive_timeout_ns / NS_PER_MS,
	};
	program_hook(&program->port);
	net_memory_init(&program->memory, config->request_memory_bytes
						  ? (size_t)config->request_memory_bytes
						  : net_memory_default());
	if (!e)
		e = serve_prepare_certificates(config, NULL, program->problem);
	if (!e)
		e = server_new(program->loop, &program->port, &program->server, program->problem);
	if (!e)
		e = server_listen(program->server, program->problem);
	if (!e)
		paired_attach_port(program);
	return e ? fail_with(program, err_text(e)) : true;
}

static bool open_control(struct program *program)
{
	const char *said = program->config.control_socket;
	char *path = said[0] ? strdup(said)
			     : datadir_path(program->config.data_dir, CONTROL_SOCKET_NAME);
	const struct control_config config = {
		.loop = program_control_loop(program),
		.path = path,
		.on_call = answers_on_call,
		.context = program,
	};
	enum err e = path ? control_new(&config, &program->control, program->problem)
			  : fault(ERR_NOMEM, "the control socket's path");

	if ((!e || e == ERR_NO_SPACE) && program->config.sync_listen[0])
		pods_listen(program, path);
	free(path);
	/* A full disk must not stop the cluster just because the control socket cannot be
	 * created. */
	if (e == ERR_NO_SPACE) {
		log_error("cannot create the control socket; commands such as `kedge status` will "
			  "not work until the disk has space",
			  LOG_STRING("error", program->problem));
		program->problem[0] = 0;
		return true;
	}
	return e ? fail_with(program, err_text(e)) : true;
}

static void start_vitals(struct program *program)
{
	const struct config *config = &program->config;
	const struct vitals_sources sources = {
		.store = program->store,
		.hub = program->hub,
		.server = program->server,
		.calls = &program->calls,
		.verifier = program->verifier,
		.data_dir = config->data_dir,
	};

	vitals_start(&program->vitals, &sources, program->loop);
}

static enum err start_self_check(struct program *program)
{
	const struct self_check_sources sources = {
		.data_dir = program->config.data_dir,
		.cert_dir = program->config.cert_dir[0] ? program->config.cert_dir : NULL,
		.has_auto_tls = program->config.auto_tls && !program->config.cert_file[0],
		.store = program->store,
		.control = program->control,
		.pod_socket = program->pod_socket,
		.consider_repair = self_repair_consider,
		.check_sync = sync_stop_check,
		.summarize = server_problems_summarize,
		.context = program,
	};

	return self_check_start(&program->self_check, &sources);
}

/* A port conflict of the status page must not stop the cluster. */
static void open_admin(struct program *program)
{
	const struct tls_config tls = serve_tls_config(&program->config);
	char problem[SERVER_PROBLEM_BYTES] = "";

	if (admin_open(program, &tls, &program->admin, problem))
		log_error("cannot serve the status page (--listen-admin-urls)",
			  LOG_STRING("error", problem));
}

/* systemd would let connections to such a socket wait forever.  A hub in a pair takes its port for
 * sites later, when it becomes the leader. */
static void warn_of_unclaimed(const struct program *program)
{
	const struct inherited_sockets *sockets = &program->systemd.sockets;
	const char *later = program->pair ? strrchr(program->config.sync_listen, ':') : NULL, *port;
	char text[INHERITED_TEXT_BYTES];

	for (size_t i = 0; i < sockets->count; i++) {
		inherited_text(sockets->fds[i], text);
		port = strrchr(text, ':');
		if (!later || !port || strcmp(port, later) != 0)
			log_warn("the socket unit listens on an address that is not a listen URL, "
				 "so "
				 "connections to it get no response; make ListenStream= match "
				 "--listen-client-urls or --sync-listen",
				 LOG_STRING("address", text));
	}
}

/* For `systemctl status`. */
static void describe_sync(void *context, struct buffer *out)
{
	struct program *program = context;

	sync_daemon_summarize(program->sync, out);
}

/* The status page also uses these hooks, so they must be set before any loop runs. */
static void hook_watchdog(struct program *program)
{
	program->watchdog.describe = program->sync ? describe_sync : NULL;
	if (program->pair)
		paired_watch(program);
	program->watchdog.context = program;
	program->watchdog.request_timeout_ms = request_timeout_ms(&program->config);
}

static enum err open_compactor(struct program *program)
{
	const struct config *config = &program->config;

	if (config->sync_listen[0] && !has_chosen_retention(config))
		return compactor_new_for_hub(program->store, &program->compactor);
	return compactor_new(program->store, config->auto_compaction_mode,
			     config->auto_compaction_retention, &program->compactor,
			     program->problem, sizeof program->problem);
}

bool serve_start(struct program *program)
{
	const struct config *config = &program->config;
	/* paired_open() deletes this file if it installs a copy of the leader's database. */
	const struct seen before = seen_read(config->data_dir);
	enum err e;

	paired_choose_store(program);
	if (audit_open(config, program->problem) || !parse_urls(program) ||
	    (!program->stand_in[0] && !open_sync_unless_damaged(program)) ||
	    !paired_open(program) || !open_store(program, &before) || !open_rpc(program) ||
	    !open_port(program) || !open_control(program))
		return false;
	crash_loop_begin(&program->crash_loop, config->data_dir, program->backoff.is_service,
			 clock_system.wall_ms(clock_system.context) / MS_PER_SECOND);
	hook_watchdog(program);
	audit_left_start(&program->audit_left, program->sync, config->data_dir);
	open_admin(program);
	start_vitals(program);
	if (program->sync && sync_daemon_start(program->sync, program->problem))
		return false;
	warn_of_unclaimed(program);
	e = open_compactor(program);
	if (e)
		return fail_with(program, err_text(e));
	compactor_start(program->compactor, program->loop);
	watchdog_start(&program->watchdog, program->loop, program->store, &program->systemd);
	/* In a pair, this happens when the member becomes leader. */
	if (!program->pair)
		store_lead(program->store);
	foreground_begin();
	e = loop_start(program->loop);
	foreground_end();
	program->loop_started = !e;
	if (!e)
		e = pair_start(program->pair, program->verifier);
	if (!e)
		e = start_self_check(program);
	if (!e)
		e = volume_keeper_start(program->keeper, program->store);
	return e ? fail_with(program, err_text(e)) : true;
}
