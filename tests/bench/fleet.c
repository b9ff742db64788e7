/* SPDX-License-Identifier: Apache-2.0 */
/* fleet.c - many sites in one process: what a hub of thousands is measured with.
 *
 *   fleet HUB_FOLDER SCRATCH SITES ADDRESS...
 *
 * Each site has an engine, a certificate of the hub's CA and a link of its own, by the same code
 * as in `kedge serve`; only the store is one for all, with a space for each.  They enter themselves
 * in the list of the hub's folder as s00001 and so on.  Half of them prefer the second address.
 *
 * Commands, a line each, and the answer to each is a line:
 *   state            "linked N even N"
 *   dial [N]         all that are not linked dial, now and again until they are; at most N at
 *                    once (512)
 *   offline N        the last N sites never connect; give this before "dial"
 *   controllers      from now on, Deployments and receipts get the status of a healthy site
 *   cut              all links go, and none is dialled
 *   put KEYS BYTES   each site writes so many keys
 *   delays           of values that came since the last question and begin with "at NANOSECONDS "
 *                    by the monotonic clock: "count N p50_ms N p99_ms N max_ms N" */
#include "tests/bench/fleet.h"
#include "shim/base/clock.h"
#include "sync/core/message/delta.h"
#include "sync/core/rules/gates.h"
#include "sync/fleet/edit/stored.h"
#include "sync/host/site.h"
#include "sync/link/internal.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define DELAYS_MAX 1000000
#define PUTS_AT_ONCE 64
#define DIALS_AT_ONCE 512 /* what this one process can greet in time: real sites have a core each */
#define TURN_WAIT_MS 500  /* at most, until a site looks again whether it may dial */
#define SPACE_BYTES (FLEET_SITE_NAME_BYTES + 16)

struct member {
	struct sync_site *site;
	char space[SPACE_BYTES], records[SPACE_BYTES];
	char address[LINK_ADDRESS_BYTES]; /* of the hub that is dialled */
	struct loop_timer timer;	  /* until it dials again */
	struct loop_task over;		  /* its link is gone */
	struct link *link;		  /* dialled, or up */
	bool was_up;			  /* that one */
	bool has_reported;
	int64_t wait_ms;
	size_t prefers, failed;
};

static struct member *members;
static size_t member_count;
static size_t offline_count;
static struct fleet_list list;
static char **addresses;
static size_t address_count;
static struct loop *loop;
static struct links *links;
static struct store *store;
static struct stampers *stampers;
static struct rules *rules;
static struct store_reader *reader;
static struct delta_context *deltas[2];
static bool may_dial;
static size_t dials;			 /* under way, ... */
static size_t dials_max = DIALS_AT_ONCE; /* ... and the most there may be */
static size_t next_dialler;		 /* of those that wait for their turn: all behind it */

_Noreturn void fleet_die(const char *why)
{
	fprintf(stderr, "fleet: %s\n", why);
	exit(1);
}

/* --- links ------------------------------------------------------------------------------------ */

/* A site keeps a second descriptor of its socket for TCP statistics.  The simulated sites do
 * without those, so that 10,000 of them fit into a limit of 20,000 descriptors. */
grpc_arg __wrap_channel_sockets_arg(struct channel_sockets *sockets);
grpc_arg __wrap_channel_sockets_arg(struct channel_sockets *sockets)
{
	static char key[] = "kedge.unused";

	(void)sockets;
	return (grpc_arg){.type = GRPC_ARG_INTEGER, .key = key};
}

/* Each has the address in memory of its own, by which its links are known. */
static struct member *member_of(const struct link *link)
{
	return container_of(link->hub, struct member, address[0]);
}

static const struct member *dialling; /* the links' thread's */

static void open_link(struct loop_task *task)
{
	dialling = member_of(container_of(task, struct link, open));
	caller_open(task);
}

static bool credentials(void *context, struct link_credentials *ret_credentials,
			char why[LINK_PROBLEM_BYTES])
{
	(void)context;
	(void)why;
	*ret_credentials = (struct link_credentials){
		.ca = strdup(list.ca),
		.certificate = strdup(list.sites[dialling - members].certificate),
		.key = strdup(list.key),
	};
	return true;
}

static void (*release)(struct loop_task *task);

/* The last task of a link. */
static void release_link(struct loop_task *task)
{
	struct member *member = member_of(container_of(task, struct link, release));

	release(task);
	loop_post(loop, &member->over);
}

static void dial(struct member *member)
{
	struct link *link;

	dials++;

	snprintf(member->address, sizeof(member->address), "%s",
		 addresses[(member->prefers + member->failed) % address_count]);
	link = link_new(links, member->address);
	if (!link)
		fleet_die("out of memory");
	release = link->release.fn;
	link->release.fn = release_link;
	link->open.fn = open_link;
	member->link = link;
	list_append(&links->all, &link->at);
	loop_post(links->io.loop, &link->open);
}

static void on_dial(struct loop_timer *timer)
{
	struct member *member = container_of(timer, struct member, timer);

	if (!may_dial || member->link)
		return;
	if (dials < dials_max)
		dial(member);
	else
		loop_timer_start(loop, timer, 1 + (uint64_t)random() % TURN_WAIT_MS, 0);
}

/* The first time; who failed comes again by its own timer. */
static void dial_more(void)
{
	while (may_dial && dials < dials_max && next_dialler + offline_count < member_count) {
		struct member *member = &members[next_dialler++];

		if (!member->link)
			dial(member);
	}
}

/* As sync/link/dial.c does it for one site. */
static void on_over(struct loop_task *task)
{
	struct member *member = container_of(task, struct member, over);

	member->link = NULL;
	dials -= !member->was_up;
	member->failed = member->was_up ? 0 : member->failed + 1;
	member->was_up = false;
	dial_more();
	if (!may_dial)
		return;
	if (member->failed % address_count) {
		dial(member);
		return;
	}
	loop_timer_start(loop, &member->timer,
			 (uint64_t)member->wait_ms / 2 +
				 (uint64_t)random() % ((uint64_t)member->wait_ms / 2 + 1),
			 0);
	member->wait_ms *= 2;
	if (member->wait_ms > LINK_BACKOFF_MS_MAX)
		member->wait_ms = LINK_BACKOFF_MS_MAX;
}

static void on_up(void *context, struct link *link)
{
	struct member *member = member_of(link);

	(void)context;
	member->was_up = true;
	member->has_reported = false;
	dials--;
	dial_more();
	member->wait_ms = LINK_BACKOFF_MS_MIN;
	if (sync_site_up(member->site, link))
		fleet_die("out of memory");
}

/* A site without a health report counts as an older release, to which delivery is slower. */
static void report_health(struct link *link)
{
	const struct sync_conn *conn = link_context(link);
	struct member *member = member_of(link);
	struct peer_status status;

	if (!conn || member->has_reported)
		return;
	engine_peer_status(conn->peer, &status);
	member->has_reported = status.ready;
	if (status.ready)
		engine_tell_health(conn->peer, &(struct health){.problems = BYTES_LITERAL("none")});
}

static void on_message(void *context, struct link *link, struct bytes message)
{
	(void)context;
	sync_site_message(link, message);
	report_health(link);
}

static void on_down(void *context, struct link *link, const char *why)
{
	(void)context;
	(void)why;
	sync_site_down(link);
}

/* Threads of links give way to clients, and here are none: it is the hub that is measured.  Only
 * root may; else it takes longer. */
static void stay_awake(void)
{
	int priority = getpriority(PRIO_PROCESS, (id_t)getpid());
	DIR *tasks = opendir("/proc/self/task");
	const struct dirent *entry;

	while (tasks && (entry = readdir(tasks)))
		if (entry->d_name[0] != '.')
			setpriority(PRIO_PROCESS, (id_t)strtoul(entry->d_name, NULL, 10), priority);
	if (tasks)
		closedir(tasks);
}

static void open_links(void)
{
	const char *const hubs[] = {"127.0.0.1:1"}; /* nobody dials it: links are not started */
	const struct links_config config = {
		.loop = loop,
		.hubs = hubs,
		.hub_count = 1,
		.events = {.credentials = credentials,
			   .up = on_up,
			   .message = on_message,
			   .down = on_down},
	};
	char problem[LINK_PROBLEM_BYTES];

	if (links_new(&config, &links, problem) || io_start(&links->io))
		fleet_die("no links");
}

/* --- the controller managers ------------------------------------------------------------------ */

static atomic_bool runs_controllers;

struct status_write {
	struct op op;
	struct compare unchanged;
	struct request put;
	struct workspace work;
};

static void status_written(struct op *op)
{
	struct status_write *write = container_of(op, struct status_write, op);

	if (op->err)
		fleet_die(err_text(op->err));
	workspace_fini(&write->work);
	free(write);
}

/* Each Deployment has one replica, and a receipt has none. */
static struct bytes with_healthy_status(struct workspace *work, struct bytes value, bool is_receipt)
{
	enum { STATUS = 3, RECEIPT_OBSERVED = 3 };
	enum { OBSERVED = 1, REPLICAS = 2, UPDATED = 3, AVAILABLE = 4, READY = 7 };
	struct stored_object object;
	struct stored_edit edit;
	struct bytes status;

	if (!stored_open(work, value, &object))
		return value;
	status = workspace_number(work, is_receipt ? RECEIPT_OBSERVED : OBSERVED,
				  stored_generation(&object));
	if (!is_receipt)
		status = WORKSPACE_JOIN(work, status, workspace_number(work, REPLICAS, 1),
					workspace_number(work, UPDATED, 1),
					workspace_number(work, AVAILABLE, 1),
					workspace_number(work, READY, 1));
	edit = stored_edit_copy(work, &object);
	stored_edit_set(&edit, "status", NULL, workspace_field(work, STATUS, status));
	return stored_edit_finish(&edit);
}

static bool has_part(struct bytes key, const char *part)
{
	return memmem(key.data, key.size, part, strlen(part)) != NULL;
}

/* If the object changes before the write, that change causes another one. */
static void update_status(const struct kv *kv)
{
	bool is_receipt = has_part(kv->key, "/registry/" RECEIPT_KEYS);
	struct status_write *write;
	struct bytes key, value;

	if (!is_receipt && !has_part(kv->key, "/registry/deployments/"))
		return;
	write = calloc(1, sizeof(*write));
	if (!write)
		fleet_die("out of memory");
	workspace_init(&write->work);
	key = WORKSPACE_JOIN(&write->work, kv->key);
	value = with_healthy_status(&write->work, kv->value, is_receipt);
	if (write->work.failed)
		fleet_die("out of memory");
	if (bytes_equal(value, kv->value)) {
		status_written(&write->op);
		return;
	}
	write->unchanged =
		(struct compare){.target = COMPARE_MOD, .key = key, .number = kv->mod_revision};
	write->put = (struct request){REQUEST_PUT, .as.put = {.key = key, .value = value}};
	write->op.kind = OP_TXN;
	write->op.arena = &write->work.arena;
	write->op.in.txn = (struct txn_op){.compares = &write->unchanged,
					   .compare_count = 1,
					   .success = &write->put,
					   .success_count = 1};
	write->op.on_done = status_written;
	if (store_submit(store, &write->op))
		fleet_die("the store takes no write");
}

/* --- the store -------------------------------------------------------------------------------- */

static pthread_mutex_t delays_lock = PTHREAD_MUTEX_INITIALIZER;
static int64_t delays[DELAYS_MAX];
static size_t delay_count;
static atomic_bool is_moved;
static struct loop_task moved;

static void note_delay(const struct event *event, int64_t now_ns)
{
	long long then_ns;
	char text[64];

	snprintf(text, sizeof(text), "%.*s", (int)event->kv.value.size,
		 (const char *)event->kv.value.data);
	if (event->type != EVENT_PUT || sscanf(text, "at %lld ", &then_ns) != 1)
		return;
	pthread_mutex_lock(&delays_lock);
	if (delay_count < DELAYS_MAX)
		delays[delay_count++] = now_ns - then_ns;
	pthread_mutex_unlock(&delays_lock);
}

static void on_commit(void *context, const struct store_commit *commit)
{
	int64_t now_ns = clock_now_ns(&clock_system);

	(void)context;
	store_commit_publish(commit);
	for (size_t i = 0; i < commit->batch_count; i++)
		for (size_t at = 0; at < event_batch_count(commit->batches[i]); at++) {
			const struct event *event = event_batch_at(commit->batches[i], at);

			note_delay(event, now_ns);
			if (event->type == EVENT_PUT && atomic_load(&runs_controllers))
				update_status(&event->kv);
		}
	if (!atomic_exchange(&is_moved, true))
		loop_post(loop, &moved);
}

static void on_moved(struct loop_task *task)
{
	(void)task;
	atomic_store(&is_moved, false);
	for (size_t i = 0; i < member_count; i++)
		if (members[i].site)
			sync_site_head_moved(members[i].site);
}

static void on_compact(void *context, int64_t revision)
{
	(void)context;
	(void)revision;
}

static void on_answered(void *context)
{
	(void)context;
}

static void on_fault(void *context, enum err e)
{
	(void)context;
	fleet_die(err_text(e));
}

static void open_store(const char *scratch)
{
	struct store_config config = {
		.data_dir = scratch,
		.quota_bytes = -1,
		.no_fsync = true,
		.clock = &clock_system,
		.listener = {.on_commit = on_commit,
			     .on_compact = on_compact,
			     .on_answered = on_answered,
			     .on_fault = on_fault},
	};
	char problem[STORE_PROBLEM_BYTES];

	moved.fn = on_moved;
	if (loop_new(&loop) || stampers_new(&stampers) || rules_builtin(&rules))
		fleet_die("out of memory");
	config.stamp = stampers_hook(stampers);
	if (store_open(&config, &store, problem))
		fleet_die(problem);
	if (store_start(store))
		fleet_die("the store does not start");
	if (store_reader_new(store, &reader) || delta_context_new(&deltas[0]) ||
	    delta_context_new(&deltas[1]))
		fleet_die("out of memory");
	store_lead(store);
}

/* --- sites ------------------------------------------------------------------------------------ */

static atomic_size_t ready_count;

static void on_ready(void *context)
{
	(void)context;
	atomic_fetch_add(&ready_count, 1);
}

static void open_site(struct member *member, const char *scratch, const char *database)
{
	const struct fleet_site *listed = &list.sites[member - members];
	const struct sync_site_config config = {
		.loop = loop,
		.data_dir = scratch,
		.database = database,
		.name = listed->name,
		.cluster = listed->cluster,
		.rules = rules,
		.gates = rules_gates(rules, bytes_of_string("")),
		.space = bytes_of_string(member->space),
		.records = bytes_of_string(member->records),
		.compare_every_ms = INT64_C(86400000),
		.ready = on_ready,
		.deltas = deltas[0],
		.writer_deltas = deltas[1],
		.reader = reader,
	};

	member->wait_ms = LINK_BACKOFF_MS_MIN;
	member->timer.fn = on_dial;
	member->over.fn = on_over;
	if (sync_site_open(&config, store, stampers, &member->site))
		fleet_die("an engine does not start");
}

static bool is_even(const struct member *member)
{
	const struct list *conns = &member->site->conns;
	struct peer_status status;

	if (list_is_empty(conns))
		return false;
	engine_peer_status(container_of(conns->next, struct sync_conn, node)->peer, &status);
	return status.is_even;
}

/* --- commands --------------------------------------------------------------------------------- */

struct command {
	struct loop_task task;
	char line[128];
	pthread_mutex_t lock;
	pthread_cond_t done;
	bool is_done;
};

static void say_state(void)
{
	size_t linked = 0, even = 0;

	for (size_t i = 0; i < member_count; i++) {
		linked += members[i].was_up;
		even += is_even(&members[i]);
	}
	printf("linked %zu even %zu\n", linked, even);
}

static void dial_all(const char *at_once)
{
	dials_max = strtoul(at_once, NULL, 10);
	dials_max = dials_max ? dials_max : DIALS_AT_ONCE;
	may_dial = true;
	stay_awake();
	next_dialler = 0;
	dial_more();
	printf("dialled\n");
}

static void cut_all(void)
{
	may_dial = false;
	list_for_each (node, &links->all)
		link_close(container_of(node, struct link, at), "the line was cut");
	printf("cut\n");
}

static int compare_delays(const void *a, const void *b)
{
	int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;

	return (left > right) - (left < right);
}

static void say_delays(void)
{
	double ms = 1e-6;
	size_t count;

	pthread_mutex_lock(&delays_lock);
	count = delay_count;
	qsort(delays, count, sizeof(*delays), compare_delays);
	if (!count)
		delays[0] = 0;
	const size_t p50 = count / 2, p99 = count * 99 / 100;

	printf("count %zu p50_ms %.1f p99_ms %.1f max_ms %.1f\n", count, (double)delays[p50] * ms,
	       (double)delays[p99] * ms, (double)delays[count ? count - 1 : 0] * ms);
	delay_count = 0;
	pthread_mutex_unlock(&delays_lock);
}

struct put {
	struct op op;
	char key[SPACE_BYTES + 64];
	char value[];
};

static atomic_size_t puts_under_way;

static void put_done(struct op *op)
{
	if (op->err)
		fleet_die(err_text(op->err));
	free(container_of(op, struct put, op));
	atomic_fetch_sub(&puts_under_way, 1);
}

static void put(const struct member *member, unsigned number, unsigned bytes)
{
	struct put *put = calloc(1, sizeof(*put) + bytes + 1);

	if (!put)
		fleet_die("out of memory");
	snprintf(put->key, sizeof(put->key), "%s/configmaps/default/c%u", member->space, number);
	for (unsigned i = 0; i < bytes; i++)
		put->value[i] = (char)('a' + random() % 26);
	put->op.kind = OP_PUT;
	put->op.in.put.key = bytes_of_string(put->key);
	put->op.in.put.value = bytes_of(put->value, bytes);
	put->op.on_done = put_done;
	atomic_fetch_add(&puts_under_way, 1);
	if (store_submit(store, &put->op))
		fleet_die("the store takes no write");
}

static void put_all(unsigned keys, unsigned bytes)
{
	/* Each site's together, as in a store of its own: else all engines read all of it. */
	for (size_t i = 0; i < member_count; i++)
		for (unsigned number = 0; number < keys; number++) {
			while (atomic_load(&puts_under_way) >= PUTS_AT_ONCE)
				usleep(100);
			put(&members[i], number, bytes);
		}
	while (atomic_load(&puts_under_way))
		usleep(100);
	printf("put\n");
}

static void keep_offline(const char *count)
{
	offline_count = strtoul(count, NULL, 10);
	printf("offline\n");
}

static void start_controllers(void)
{
	atomic_store(&runs_controllers, true);
	printf("controllers\n");
}

static void run_command(struct loop_task *task)
{
	struct command *command = container_of(task, struct command, task);

	if (!strncmp(command->line, "dial", 4))
		dial_all(command->line + 4);
	else if (!strncmp(command->line, "offline", 7))
		keep_offline(command->line + 7);
	else if (!strcmp(command->line, "controllers\n"))
		start_controllers();
	else if (!strcmp(command->line, "cut\n"))
		cut_all();
	else
		say_state();
	pthread_mutex_lock(&command->lock);
	command->is_done = true;
	pthread_cond_signal(&command->done);
	pthread_mutex_unlock(&command->lock);
}

static void on_loop(struct command *command)
{
	command->is_done = false;
	loop_post(loop, &command->task);
	pthread_mutex_lock(&command->lock);
	while (!command->is_done)
		pthread_cond_wait(&command->done, &command->lock);
	pthread_mutex_unlock(&command->lock);
}

static void serve_commands(void)
{
	struct command command = {.task = {.fn = run_command},
				  .lock = PTHREAD_MUTEX_INITIALIZER,
				  .done = PTHREAD_COND_INITIALIZER};
	unsigned keys, bytes;

	while (fgets(command.line, sizeof(command.line), stdin)) {
		if (sscanf(command.line, "put %u %u", &keys, &bytes) == 2)
			put_all(keys, bytes);
		else if (!strcmp(command.line, "delays\n"))
			say_delays();
		else
			on_loop(&command);
		fflush(stdout);
	}
}

int main(int argc, char **argv)
{
	char database[4096];

	if (argc < 5)
		fleet_die("usage: fleet HUB_FOLDER SCRATCH SITES ADDRESS...");
	member_count = strtoul(argv[3], NULL, 10);
	addresses = argv + 4;
	address_count = (size_t)argc - 4;
	members = calloc(member_count + 1, sizeof(*members));
	fleet_enter(argv[1], member_count, &list);
	for (size_t i = 0; i < member_count; i++) {
		snprintf(members[i].space, SPACE_BYTES, "/sites/%s/registry", list.sites[i].name);
		snprintf(members[i].records, SPACE_BYTES, "%s/", list.sites[i].name);
		members[i].prefers = i % address_count;
	}
	open_store(argv[2]);
	open_links();
	snprintf(database, sizeof(database), "%s/" STORE_DB_NAME, argv[2]);
	for (size_t i = 0; i < member_count; i++)
		open_site(&members[i], argv[2], database);
	if (loop_start(loop))
		fleet_die("no thread");
	while (atomic_load(&ready_count) < member_count)
		usleep(1000);
	printf("ready\n");
	fflush(stdout);
	serve_commands();
	_exit(0); /* as a process that is killed: nothing of it is kept */
}
