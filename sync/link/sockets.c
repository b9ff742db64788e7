/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/sockets.h"

#include "shim/base/list.h"

#include <fcntl.h>
#include <grpc/support/alloc.h>
#include <grpc/support/sync.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#define SOCKETS_MAX 16 /* open at once, one for each address of a name; more are not counted */

/* GRPC_ARG_SOCKET_MUTATOR is public, but gRPC does not install the header for its value.  These two
 * structs must match src/core/lib/iomgr/socket_mutator.h. */
struct socket_mutator {
	const struct socket_mutator_methods *methods;
	gpr_refcount references;
};

struct socket_mutator_methods {
	bool (*on_socket)(int fd, struct socket_mutator *mutator);
	int (*compare)(void *a, void *b);
	void (*destroy)(void *mutator);
	void (*unused)(void);
};

struct channel_sockets {
	struct socket_mutator mutator; /* first, because gRPC passes its address */
	bool is_closed;
	bool has_connected;
	size_t count;
	struct {
		int fd;
		struct ip_traffic counted;
	} open[SOCKETS_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards `total` and all channels */
static struct ip_traffic total;

/* Counts the traffic, and releases the sockets that have ended. */
static struct tcp_sample update(struct channel_sockets *sockets)
{
	struct tcp_sample busiest = {.received_bytes = 0};

	for (size_t i = sockets->count; i--;) {
		struct tcp_sample now = tcp_read_sample(sockets->open[i].fd);
		struct ip_traffic more = ip_traffic_advance(&sockets->open[i].counted, now.traffic);

		total.sent += more.sent;
		total.received += more.received;
		sockets->has_connected |= now.acked_bytes > 0;
		if (now.received_bytes > busiest.received_bytes)
			busiest = now;
		if (now.is_closed || sockets->is_closed) {
			close(sockets->open[i].fd);
			sockets->open[i] = sockets->open[--sockets->count];
		}
	}
	return busiest;
}

/* gRPC calls this before it connects.  Returning false fails the attempt. */
static bool on_socket(int fd, struct socket_mutator *mutator)
{
	struct channel_sockets *sockets = container_of(mutator, struct channel_sockets, mutator);
	int copy = 0;

	pthread_mutex_lock(&lock);
	update(sockets);
	if (!sockets->is_closed && sockets->count < SOCKETS_MAX) {
		copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
		sockets->open[sockets->count].fd = copy;
		sockets->open[sockets->count].counted = (struct ip_traffic){0, 0};
		sockets->count += copy >= 0;
	}
	pthread_mutex_unlock(&lock);
	return copy >= 0;
}

static int compare(void *a, void *b)
{
	return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

static void *retain(void *mutator)
{
	gpr_ref(&((struct socket_mutator *)mutator)->references);
	return mutator;
}

static void release(void *mutator)
{
	if (gpr_unref(&((struct socket_mutator *)mutator)->references))
		gpr_free(mutator);
}

struct channel_sockets *channel_sockets_open(void)
{
	static const struct socket_mutator_methods methods = {on_socket, compare, gpr_free, NULL};
	struct channel_sockets *sockets = gpr_zalloc(sizeof(*sockets));

	sockets->mutator.methods = &methods;
	gpr_ref_init(&sockets->mutator.references, 1);
	return sockets;
}

void channel_sockets_close(struct channel_sockets *sockets)
{
	if (!sockets)
		return;
	pthread_mutex_lock(&lock);
	sockets->is_closed = true;
	update(sockets);
	pthread_mutex_unlock(&lock);
	release(sockets);
}

void channel_sockets_abort(struct channel_sockets *sockets)
{
	const struct linger discard = {.l_onoff = 1, .l_linger = 0};

	pthread_mutex_lock(&lock);
	for (size_t i = 0; i < sockets->count; i++) {
		setsockopt(sockets->open[i].fd, SOL_SOCKET, SO_LINGER, &discard, sizeof(discard));
		shutdown(sockets->open[i].fd, SHUT_RDWR);
	}
	pthread_mutex_unlock(&lock);
}

grpc_arg channel_sockets_arg(struct channel_sockets *sockets)
{
	static const grpc_arg_pointer_vtable methods = {retain, release, compare};
	static char key[] = GRPC_ARG_SOCKET_MUTATOR;

	return (grpc_arg){
		.type = GRPC_ARG_POINTER, .key = key, .value.pointer = {sockets, &methods}};
}

struct tcp_sample channel_sockets_sample(struct channel_sockets *sockets)
{
	struct tcp_sample sample;

	pthread_mutex_lock(&lock);
	sample = update(sockets);
	pthread_mutex_unlock(&lock);
	return sample;
}

bool channel_sockets_have_connected(struct channel_sockets *sockets)
{
	bool has_connected;

	pthread_mutex_lock(&lock);
	update(sockets);
	has_connected = sockets->has_connected;
	pthread_mutex_unlock(&lock);
	return has_connected;
}

struct ip_traffic channel_sockets_total(void)
{
	struct ip_traffic traffic;

	pthread_mutex_lock(&lock);
	traffic = total;
	pthread_mutex_unlock(&lock);
	return traffic;
}
