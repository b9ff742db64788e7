/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/twin/kubelet_socket.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECTIONS_MAX 64 /* far more than the sessions that the hub allows for a site */
#define ACCEPT_RETRY_MS 100

/* The accepting thread owns the slots, and closes a socket only after its thread has ended. */
struct kubelet_slot {
	struct kubelet_socket *owner; /* NULL: the slot is free */
	pthread_t thread;
	int fd;
	_Atomic bool is_done;
};

struct kubelet_socket {
	const struct kubelet_route *route;
	SSL_CTX *identity;
	int fd;
	struct sockaddr_un address;
	pthread_t thread;
	bool has_thread;
	_Atomic bool is_stopping;
	struct kubelet_slot slots[CONNECTIONS_MAX];
};

static void *serve_slot(void *context)
{
	struct kubelet_slot *slot = context;

	kubelet_connection_serve(slot->owner->route, slot->owner->identity, slot->fd);
	shutdown(slot->fd, SHUT_RDWR);
	slot->is_done = true;
	return NULL;
}

static void free_slot(struct kubelet_slot *slot)
{
	if (!slot->owner)
		return;
	shutdown(slot->fd, SHUT_RDWR);
	pthread_join(slot->thread, NULL);
	close(slot->fd);
	slot->owner = NULL;
}

static bool start_slot(struct kubelet_socket *kubelet, int fd)
{
	struct kubelet_slot *slot = NULL;

	for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
		if (kubelet->slots[i].is_done)
			free_slot(&kubelet->slots[i]);
		if (!kubelet->slots[i].owner)
			slot = &kubelet->slots[i];
	}
	if (slot) {
		*slot = (struct kubelet_slot){.owner = kubelet, .fd = fd};
		if (!pthread_create(&slot->thread, NULL, serve_slot, slot))
			return true;
		slot->owner = NULL;
	}
	dprintf(fd, "HTTP/1.1 503 kedge twin has too many connections. Try again later.\r\n\r\n");
	return false;
}

static bool is_same_user(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	return !getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) && peer.uid == geteuid();
}

static void *accept_connections(void *context)
{
	struct kubelet_socket *kubelet = context;
	sigset_t all;

	/* The connections inherit this mask, so no signal interrupts their system calls. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, NULL);
	while (!kubelet->is_stopping) {
		int fd = accept4(kubelet->fd, NULL, NULL, SOCK_CLOEXEC);

		if (fd < 0 && !kubelet->is_stopping)
			poll(NULL, 0, ACCEPT_RETRY_MS);
		if (fd >= 0 && (!is_same_user(fd) || !start_slot(kubelet, fd)))
			close(fd);
	}
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		free_slot(&kubelet->slots[i]);
	return NULL;
}

/* The connection compares the certificate itself, so that it can explain a refusal. */
static int defer_verification(X509_STORE_CTX *store, void *context)
{
	(void)store, (void)context;
	return 1;
}

static bool load_identity(struct kubelet_socket *kubelet, const struct apiserver_files *files)
{
	char certificate[APISERVER_PATH_BYTES], key[APISERVER_PATH_BYTES];
	SSL_CTX *identity = SSL_CTX_new(TLS_server_method());

	kubelet->identity = identity;
	if (!identity)
		return false;
	SSL_CTX_set_verify(identity, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_verify_callback(identity, defer_verification, NULL);
	SSL_CTX_set_num_tickets(identity, 0);
	apiserver_files_path(files, APISERVER_KUBELET_CLIENT ".crt", certificate);
	apiserver_files_path(files, APISERVER_KUBELET_CLIENT ".key", key);
	return SSL_CTX_set_min_proto_version(identity, TLS1_3_VERSION) == 1 &&
	       SSL_CTX_use_certificate_chain_file(identity, certificate) == 1 &&
	       SSL_CTX_use_PrivateKey_file(identity, key, SSL_FILETYPE_PEM) == 1;
}

/* For an address without a name, Linux chooses an unused abstract name. */
static bool start_listening(struct kubelet_socket *kubelet)
{
	struct sockaddr *address = (struct sockaddr *)&kubelet->address;
	socklen_t size = sizeof(kubelet->address);

	kubelet->address.sun_family = AF_UNIX;
	kubelet->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (kubelet->fd < 0 || bind(kubelet->fd, address, sizeof(sa_family_t)) ||
	    getsockname(kubelet->fd, address, &size) || listen(kubelet->fd, SOMAXCONN))
		return false;
	kubelet->address.sun_path[0] = '@';
	errno = pthread_create(&kubelet->thread, NULL, accept_connections, kubelet);
	kubelet->has_thread = !errno;
	return kubelet->has_thread;
}

int kubelet_socket_start(const struct kubelet_route *route, const struct apiserver_files *files,
			 struct kubelet_socket **ret_socket)
{
	struct kubelet_socket *kubelet = calloc(1, sizeof(*kubelet));
	int status = EXIT_OK;

	if (!kubelet)
		return verb_cannot("out of memory", "create the socket for Pod access");
	kubelet->route = route;
	kubelet->fd = -1;
	if (!load_identity(kubelet, files))
		status = verb_cannot(
			"they are unreadable or do not match. Delete both to get new ones.",
			"load " APISERVER_KUBELET_CLIENT ".crt and its key in %s", files->dir);
	else if (!start_listening(kubelet))
		status = verb_cannot(strerror(errno), "create the socket for Pod access");
	if (status)
		kubelet_socket_stop(kubelet);
	else
		*ret_socket = kubelet;
	return status;
}

const char *kubelet_socket_name(const struct kubelet_socket *kubelet)
{
	return kubelet->address.sun_path;
}

void kubelet_socket_stop(struct kubelet_socket *kubelet)
{
	if (!kubelet)
		return;
	kubelet->is_stopping = true;
	if (kubelet->has_thread) {
		shutdown(kubelet->fd, SHUT_RDWR);
		pthread_join(kubelet->thread, NULL);
	}
	if (kubelet->fd >= 0)
		close(kubelet->fd);
	SSL_CTX_free(kubelet->identity);
	free(kubelet);
}
