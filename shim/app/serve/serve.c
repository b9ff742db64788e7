/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/serve.h"

#include "shim/app/pair/divergence_merge.h"
#include "shim/app/pair/hub_promotion.h"
#include "shim/app/pair/hub_witness.h"
#include "shim/app/pair/identity_sync.h"
#include "shim/app/pair/paired.h"
#include "shim/app/repair/self_repair.h"
#include "shim/app/runtime/last_failure.h"
#include "shim/app/runtime/program.h"
#include "shim/app/runtime/stop_signals.h"
#include "shim/app/runtime/unfinished_merge.h"
#include "shim/app/serve/internal.h"
#include "shim/app/serve/members.h"
#include "shim/app/serve/owner.h"
#include "shim/app/status/admin.h"
#include "shim/base/audit.h"
#include "shim/base/audit_file.h"
#include "shim/base/exit.h"
#include "shim/base/limits.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/log_writer.h"
#include "shim/base/plain.h"
#include "shim/base/startup.h"
#include "shim/base/version.h"
#include "shim/metrics/version.h"
#include "shim/net/loop_cache.h"
#include "shim/pair/forward/forward.h"
#include "shim/pair/pair.h"
#include "shim/rpc/wait_queue_key.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/vfs/private_index.h"
#include "sync/link/proxy.h"

#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define STOP_GRACE_MS 5000
#define STOP_LEFT_MS 100    /* answers that are under way go out */
#define STOP_ANSWERS_MS 500 /* and what the disk still has to do */

/* --- down --- */

static void stop_timers(struct loop_task *task)
{
	struct program *program = container_of(task, struct program, stop_timers);

	compactor_stop(program->compactor);
	watchdog_stop(&program->watchdog);
	stall_watch_stop(&program->stall_watch);
	vitals_stop(&program->vitals);
	lockout_stop(&program->lockout);
}

static void stop_control(struct loop_task *task)
{
	struct program *program = container_of(task, struct program, stop_control);

	control_stop(program->control);
	control_stop(program->pod_socket);
	audit_left_stop(&program->audit_left);
}

/* A box of a pair that has handed over can answer nothing more, so nobody waits for it in vain. */
static int64_t grace_ms(const struct program *program)
{
	bool has_left = program->pair && pair_role(program->pair) == PAIR_WAITING;

	return has_left || atomic_load(&program->restarts) ? STOP_LEFT_MS : STOP_GRACE_MS;
}

/* A write may wait for the other box of a pair, which need not come back. */
static void end_loop(struct program *program)
{
	int64_t ms = grace_ms(program);

	server_stop(program->server, ms);
	if (program->pair && !loop_join_within(program->loop, ms + STOP_ANSWERS_MS))
		store_hurry(program->store);
	loop_join(program->loop);
}

/* Calls get their grace first; then the writer finishes what is queued, so that every call that
 * waits for it is answered before the loop ends. */
static void stop_all(struct program *program)
{
	self_check_stop(&program->self_check);
	volume_keeper_halt(program->keeper);
	admin_stop(program->admin);
	program->stop_control.fn = stop_control;
	if (program->control || program->audit_left.data_dir)
		loop_post(program_control_loop(program), &program->stop_control);
	if (program->loop_started) {
		program->stop_timers.fn = stop_timers;
		loop_post(program->loop, &program->stop_timers);
		end_loop(program);
	}
	sync_daemon_stop(program->sync);
	forward_close(program->forward); /* the writer may still answer the other box's clients */
	pair_stop(program->pair);
	verifier_stop(program->verifier);
	if (program->store_started)
		store_stop(program->store);
	volume_keeper_stop(program->keeper);
	if (!program->loop_started)
		stop_timers(&program->stop_timers);
	admin_close(program->admin);
	server_free(program->server);
	loop_free(program->loop);
	if (program->rpc_ready)
		rpc_server_fini(&program->rpc);
	call_metrics_fini(&program->calls);
	compactor_free(program->compactor);
	volume_keeper_free(program->keeper);
	sync_daemon_free(program->sync);
	hosting_close(program);
	control_free(program->control);
	control_free(program->pod_socket);
	hub_free(program->hub);
	pair_close(program->pair);
	forward_free(program->forward);
	pair_member_free(program->member);
	identity_sync_free(program->identity);
	divergence_merge_free(program->merge);
	hub_promotion_free(program->promotion);
	hub_witness_free(program->witness);
	store_hold_close(program->unsent_rows);
	self_repair_remember(program);
	store_close(program->store);
	verifier_free(program->verifier);
	systemd_fini(&program->systemd);
	slowest_fini(&program->slowest);
	vitals_fini(&program->vitals);
	self_check_fini(&program->self_check);
	lockout_fini(&program->lockout);
	url_list_fini(&program->client_urls);
	url_list_fini(&program->client_http_urls);
	url_list_fini(&program->metrics_urls);
	url_list_fini(&program->advertise_urls);
	url_list_fini(&program->peer_urls);
	audit_file_close();
}

/* --- run --- */

static void log_ready(const struct program *program)
{
	struct store_stats stats;

	store_stats(program->store, &stats);
	members_warn(&program->config);
	unfinished_merge_log(program);
	log_info("serving", LOG_STRING("version", KEDGE_VERSION),
		 LOG_STRING("git-sha", version_build()),
		 LOG_STRING("etcd-version", ETCD_API_VERSION),
		 LOG_STRING("listen-client-urls", program->config.listen_client_urls),
		 LOG_STRING("data-dir", program->config.data_dir),
		 LOG_INT("revision", store_head(program->store)), LOG_INT("keys", stats.key_count));
	log_info("ready to serve client requests");
}

/* Test frameworks written for etcd that ask for few words still wait for one of these lines. */
static void log_ready_quietly(const struct program *program)
{
	enum log_level level;

	if (log_level_parse(program->config.log_level, &level) && level > LOG_INFO)
		log_warn("simple token is not cryptographically signed");
}

static int stopped_by_fault(enum err e)
{
	last_failure_save(e == ERR_DAMAGED ? "the data is corrupt" : "the disk returned an error");
	if (e == ERR_DAMAGED) {
		log_error("stopped because the data is corrupt", LOG_STRING("error", err_text(e)));
		return EXIT_DAMAGED;
	}
	log_error("stopped because of a storage error. After a restart, kedge serves the data that "
		  "reached the disk",
		  LOG_STRING("error", err_text(e)));
	return EXIT_FAULT;
}

static void reload(struct program *program)
{
	systemd_reloading(&program->systemd);
	program_reload(program);
	systemd_notify(&program->systemd, "READY=1");
}

static int run(struct program *program)
{
	int number;

	systemd_init(&program->systemd);
	if (!restart_backoff_wait(&program->backoff, &program->systemd)) {
		systemd_fini(&program->systemd);
		return EXIT_OK;
	}
	timeout_extender_start(&program->extender, &program->systemd);
	slowest_init(&program->slowest);
	vitals_init(&program->vitals);
	self_check_init(&program->self_check);
	lockout_init(&program->lockout, &program->config, &program->rpc, &clock_system);
	private_index_allow(program->config.data_dir);
	if (saved_db_lock_and_put_back(program->config.data_dir, program->problem) ||
	    !serve_start(program)) {
		log_error("failed to start etcd", LOG_STRING("error", program->problem));
		systemd_notify(&program->systemd, "STATUS=%s", program->problem);
		last_failure_save(program->problem);
		/* The process must outlive its repair, or `systemctl start` reports a failure. */
		if (program->open_error == ERR_DAMAGED)
			systemd_keep_sockets(&program->systemd);
		stop_all(program);
		crash_loop_end(&program->crash_loop, true);
		return program->open_error == ERR_DAMAGED ? EXIT_DAMAGED : EXIT_FAILED;
	}
	loop_use_block_cache(program->loop);
	lockout_start(&program->lockout, program->loop);
	if (!program->sync) /* with sync, a timer collects the entries that commands have left */
		audit_take(program->config.data_dir);
	last_failure_save(NULL);
	log_ready(program);
	log_ready_quietly(program);
	timeout_extender_stop(&program->extender);
	systemd_notify(&program->systemd, "READY=1");
	startup_give_back();
	while ((number = stop_signals_wait()) == SIGHUP)
		reload(program);
	program->must_exit = number != 0;
	if (program->must_exit || !atomic_load(&program->restarts))
		systemd_notify(&program->systemd, "STOPPING=1");
	timeout_extender_start(&program->extender, &program->systemd);
	if (program->must_exit)
		log_info("received signal; shutting down", LOG_STRING("signal", strsignal(number)));
	wait_queue_keys_stop(program->rpc.wait_queue_keys,
			     program->loop); /* while a pair can still commit */
	if ((!atomic_load(&program->restarts) || atomic_load(&program->hands_over)) &&
	    !atomic_load(&program->fault))
		pair_leave(program->pair);
	stop_all(program);
	if (atomic_load(&program->fault))
		return stopped_by_fault((enum err)atomic_load(&program->fault));
	if (!atomic_load(&program->restarts_for_disk))
		crash_loop_end(&program->crash_loop, atomic_load(&program->restarts));
	return EXIT_OK;
}

/* Large blocks go back to the system when they are freed, so that one rush of big requests does not
 * decide how much memory the process keeps.  (glibc would learn to keep blocks of up to 32 MiB.) */
static void tune_malloc(void)
{
	mallopt(M_MMAP_THRESHOLD, MALLOC_LARGE_BYTES);
	mallopt(M_TRIM_THRESHOLD, MALLOC_KEPT_BYTES);
}

static void configure_log(const struct config *config)
{
	enum log_level level = LOG_INFO;

	log_level_parse(config->log_level, &level); /* config_load() has seen to it */
	log_configure(level, !strcmp(config->log_format, "console"));
}

int serve_main(int arg_count, char **args)
{
	struct program *program = calloc(1, sizeof *program);
	struct findings findings = {0};
	int status;

	if (!program || !config_init(&program->config)) {
		fprintf(stderr, "kedge: out of memory\n");
		free(program);
		return EXIT_FAILED;
	}
	paired_restore_name();
	program->arg_count = arg_count;
	program->args = args;
	if (!config_load(&program->config, arg_count, args, environ, &findings)) {
		/* All at once, so that one look mends the whole file. */
		findings_print(&findings, stderr, "kedge: ");
		status = EXIT_USAGE;
	} else if (program->config.show_help) {
		config_print_help();
		status = EXIT_OK;
	} else if (program->config.show_version) {
		version_print(true);
		status = EXIT_OK;
	} else {
		configure_log(&program->config);
		if (program->config.run_as_owner)
			owner_become(program->config.data_dir);
		proxy_configure(program->config.sync_proxy,
				program->config.sync_proxy_credentials_file);
		tune_malloc();
		stop_signals_block();
		log_writer_start();
		config_say_warnings(&program->config, &findings);
		status = self_repair_run(program, run(program));
		stop_signals_drop_own();
		timeout_extender_stop(&program->extender);
		restart_backoff_record(&program->backoff, status == EXIT_FAULT ||
								  status == EXIT_FAILED ||
								  program->restarts_for_disk);
		log_writer_stop();
	}
	findings_fini(&findings);
	config_fini(&program->config);
	if (!program->must_exit)
		status = paired_restart(program, status);
	free(program);
	return status;
}
