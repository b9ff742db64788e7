/* SPDX-License-Identifier: Apache-2.0 */
/* links.c - what links between sites cost: an idle one, a message, a hundred.
 *
 *   links [SECONDS_IDLE]
 *
 * A hub and its edges over loopback with TLS; the edges are in a child process where memory is
 * measured.  Prints `name value unit` a line. */
#include "tests/unit/link/link_rig.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define EDGES 100
#define SOON_MS 60000
#define SETTLE_SECONDS 2

static struct authority authority;

static int64_t cpu_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
	return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

static int64_t wall_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

static long rss_kb(void)
{
	char line[256];
	long kb = 0;
	FILE *file = fopen("/proc/self/status", "r");

	while (file && fgets(line, sizeof(line), file))
		if (!strncmp(line, "VmRSS:", 6))
			kb = strtol(line + 6, NULL, 10);
	if (file)
		fclose(file);
	return kb;
}

static bool is_up(void *context)
{
	return ((struct site *)context)->link != NULL;
}

static void hub_init(struct site *hub, struct rig *rig)
{
	site_init(hub, rig, authority_issue(&authority, "hub", LINK_SERVER_NAME));
	site_start(hub, true);
}

static void edge_init(struct site *edge, struct rig *rig, const char *address)
{
	site_init(edge, rig, authority_issue(&authority, "edge", NULL));
	site_dials(edge, address);
	site_start(edge, false);
}

/* --- an idle link ----------------------------------------------------------------------------- */

static void measure_idle(struct rig *rig, int seconds)
{
	static struct site hub, edge;
	struct proxy proxy;
	char address[64];
	unsigned long long before;

	hub_init(&hub, rig);
	proxy_start(&proxy, site_port(&hub));
	snprintf(address, sizeof(address), "127.0.0.1:%d", proxy.port);
	edge_init(&edge, rig, address);
	rig_wait(rig, is_up, &edge, SOON_MS);
	sleep(SETTLE_SECONDS);
	printf("handshake_bytes %llu bytes\n", proxy.bytes_up + proxy.bytes_down);
	before = proxy.bytes_up + proxy.bytes_down;
	sleep((unsigned)seconds);
	printf("idle_payload %.1f B/s\n",
	       (double)(proxy.bytes_up + proxy.bytes_down - before) / seconds);
	site_stop(&edge);
	proxy_stop(&proxy);
	site_stop(&hub);
}

/* --- messages --------------------------------------------------------------------------------- */

struct flood {
	struct site *from, *to;
	size_t count, size, sent;
};

/* As much as the queue takes; the rest in later turns. */
static void send_some(void *context)
{
	static uint8_t data[MESSAGE_BYTES_MAX];
	struct flood *flood = context;

	for (size_t i = 0; i < flood->size; i++)
		data[i] = (uint8_t)(i % 8 ? 'a' + i * i % 23 : (size_t)random());
	while (flood->sent < flood->count &&
	       link_queued(flood->from->link) < LINK_QUEUE_BYTES_MAX / 4 &&
	       flood->sent - flood->to->received < 10000) {
		link_send(flood->from->link, LINK_BULK, bytes_of(data, flood->size));
		flood->sent++;
	}
}

static bool is_through(void *context)
{
	struct flood *flood = context;

	send_some(context);
	return flood->to->received >= flood->count;
}

static void measure_flood(struct rig *rig, const char *name, size_t count, size_t size)
{
	static struct site hub, edge;
	struct flood flood = {.from = &edge, .to = &hub, .count = count, .size = size};
	const struct links_counters *counters;
	int64_t cpu, wall;
	char address[64];

	hub_init(&hub, rig);
	snprintf(address, sizeof(address), "127.0.0.1:%d", site_port(&hub));
	edge_init(&edge, rig, address);
	rig_wait(rig, is_up, &edge, SOON_MS);
	cpu = cpu_ns();
	wall = wall_ns();
	rig_wait(rig, is_through, &flood, SOON_MS);
	cpu = cpu_ns() - cpu;
	wall = wall_ns() - wall;
	counters = links_counters(edge.links);
	printf("%s_cpu_both_ends %.1f us\n", name, (double)cpu / 1e3 / (double)count);
	printf("%s_rate %.0f messages/s\n", name, (double)count * 1e9 / (double)wall);
	printf("%s_wire %.1f bytes\n", name, (double)counters->traffic.wire_sent / (double)count);
	site_stop(&edge);
	site_stop(&hub);
}

/* --- memory ----------------------------------------------------------------------------------- */

static void run_edges(int port_from, int ready_to)
{
	static struct site edges[EDGES];
	struct rig rig;
	char address[64];
	int port;

	if (read(port_from, &port, sizeof(port)) != sizeof(port))
		_exit(1);
	snprintf(address, sizeof(address), "127.0.0.1:%d", port);
	rig_start(&rig);
	for (int i = 0; i < EDGES; i++)
		edge_init(&edges[i], &rig, address);
	for (int i = 0; i < EDGES; i++)
		rig_wait(&rig, is_up, &edges[i], SOON_MS);
	if (write(ready_to, "x", 1) != 1)
		_exit(1);
	pause();
}

static bool are_all_up(void *context)
{
	return links_count(((struct site *)context)->links) == EDGES;
}

static void measure_memory(int port_to, int ready_from)
{
	static struct site hub;
	struct rig rig;
	char ready;
	int port;
	long before;

	rig_start(&rig);
	before = rss_kb();
	hub_init(&hub, &rig);
	printf("links_started_rss %ld kB\n", rss_kb() - before);
	before = rss_kb();
	port = site_port(&hub);
	if (write(port_to, &port, sizeof(port)) != sizeof(port) || read(ready_from, &ready, 1) != 1)
		fail_msg("the edges ended");
	rig_wait(&rig, are_all_up, &hub, SOON_MS);
	sleep(SETTLE_SECONDS);
	printf("hub_rss_100_links %ld kB\n", rss_kb() - before);
	site_stop(&hub);
	rig_stop(&rig);
}

/* The child begins before there is anything of gRPC's. */
static void measure_many(void)
{
	int port[2], ready[2];
	pid_t child = -1;

	if (pipe(port) || pipe(ready) || (child = fork()) < 0)
		fail_msg("no process for the edges");
	if (!child)
		run_edges(port[0], ready[1]);
	measure_memory(port[1], ready[0]);
	kill(child, SIGKILL);
	waitpid(child, NULL, 0);
}

int main(int argc, char **argv)
{
	struct rig rig;

	signal(SIGPIPE, SIG_IGN);
	setvbuf(stdout, NULL, _IOLBF, 0);
	authority_init(&authority, "bench");
	measure_many();
	rig_start(&rig);
	measure_flood(&rig, "message_300", 50000, 300);
	measure_flood(&rig, "message_4k", 50000, 4096);
	measure_flood(&rig, "window_256k", 1000, 256 * KIB);
	measure_idle(&rig, argc > 1 ? (int)strtol(argv[1], NULL, 10) : 60);
	rig_stop(&rig);
	authority_fini(&authority);
	return 0;
}
