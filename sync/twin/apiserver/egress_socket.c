/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/egress_socket.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/net/cert_dir.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECTIONS_MAX 512 /* TWIN_VISITS_MAX, and 64 for fleet commands */
#define ACCEPT_RETRY_MS 100

/* The accepting thread owns the slots, and closes a socket only after its thread has ended. */
struct egress_slot {
	struct egress_socket *owner; /* NULL: the slot is free */
	pthread_t thread;
	int fd;
	_Atomic bool is_done;
};

struct egress_socket {
	const struct egress_service *service;
	SSL_CTX *identity;
	X509 *client; /* the only certificate that is trusted */
	int fd;
	struct sockaddr_un address;
	pthread_t thread;
	bool has_thread;
	_Atomic bool is_stopping;
	struct egress_slot slots[CONNECTIONS_MAX];
};

static void *serve_slot(void *context)
{
	struct egress_slot *slot = context;

	egress_connection_serve(slot->owner->service, slot->owner->identity, slot->owner->client,
				slot->fd);
	shutdown(slot->fd, SHUT_RDWR);
	slot->is_done = true;
	return NULL;
}

static void free_slot(struct egress_slot *slot)
{
	if (!slot->owner)
		return;
	shutdown(slot->fd, SHUT_RDWR);
	pthread_join(slot->thread, NULL);
	close(slot->fd);
	slot->owner = NULL;
}

static struct egress_slot *find_slot(struct egress_socket *egress)
{
	struct egress_slot *slot = NULL;

	for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
		if (egress->slots[i].is_done)
			free_slot(&egress->slots[i]);
		if (!egress->slots[i].owner)
			slot = &egress->slots[i];
	}
	return slot;
}

static bool start_slot(struct egress_socket *egress, int fd)
{
	struct egress_slot *slot;

	while (!(slot = find_slot(egress)) && egress->service->is_aggregated_api &&
	       !egress->is_stopping)
		poll(NULL, 0, ACCEPT_RETRY_MS);
	if (slot) {
		*slot = (struct egress_slot){.owner = egress, .fd = fd};
		if (!pthread_create(&slot->thread, NULL, serve_slot, slot))
			return true;
		slot->owner = NULL;
	}
	dprintf(fd, "HTTP/1.1 503 kedge has too many connections. Try again later.\r\n\r\n");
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
	struct egress_socket *egress = context;
	sigset_t all;

	/* The connections inherit this mask, so no signal interrupts their system calls. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, NULL);
	while (!egress->is_stopping) {
		int fd = accept4(egress->fd, NULL, NULL, SOCK_CLOEXEC);

		if (fd < 0 && !egress->is_stopping)
			poll(NULL, 0, ACCEPT_RETRY_MS);
		if (fd >= 0 && (!is_same_user(fd) || !start_slot(egress, fd)))
			close(fd);
	}
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		free_slot(&egress->slots[i]);
	return NULL;
}

/* The connection compares the certificate itself, so that it can explain a refusal. */
static int defer_verification(X509_STORE_CTX *store, void *context)
{
	(void)store, (void)context;
	return 1;
}

static bool load_pair(SSL_CTX *identity, const struct apiserver_files *files,
		      const char *certificate, const char *key)
{
	char path[APISERVER_PATH_BYTES];

	apiserver_files_path(files, certificate, path);
	if (SSL_CTX_use_certificate_chain_file(identity, path) != 1)
		return false;
	apiserver_files_path(files, key, path);
	return SSL_CTX_use_PrivateKey_file(identity, path, SSL_FILETYPE_PEM) == 1;
}

static bool load_identity(struct egress_socket *egress, const struct apiserver_files *files)
{
	SSL_CTX *identity = SSL_CTX_new(TLS_server_method());

	egress->identity = identity;
	if (!identity)
		return false;
	SSL_CTX_set_verify(identity, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_verify_callback(identity, defer_verification, NULL);
	SSL_CTX_set_num_tickets(identity, 0);
	if (!load_pair(identity, files, APISERVER_EGRESS_CLIENT ".crt",
		       APISERVER_EGRESS_CLIENT ".key"))
		return false;
	egress->client = X509_dup(SSL_CTX_get0_certificate(identity));
	/* The aggregator logs each response whose certificate has no host name.  If these files are
	 * unusable, the API server does not start, and says why. */
	if (egress->service->is_aggregated_api)
		(void)load_pair(identity, files, CERT_DIR_CERT, CERT_DIR_KEY);
	return egress->client && SSL_CTX_set_min_proto_version(identity, TLS1_3_VERSION) == 1;
}

/* For an address without a name, Linux chooses an unused abstract name. */
static bool start_listening(struct egress_socket *egress)
{
	struct sockaddr *address = (struct sockaddr *)&egress->address;
	socklen_t size = sizeof(egress->address);

	egress->address.sun_family = AF_UNIX;
	egress->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (egress->fd < 0 || bind(egress->fd, address, sizeof(sa_family_t)) ||
	    getsockname(egress->fd, address, &size) || listen(egress->fd, SOMAXCONN))
		return false;
	egress->address.sun_path[0] = '@';
	errno = pthread_create(&egress->thread, NULL, accept_connections, egress);
	egress->has_thread = !errno;
	return egress->has_thread;
}

int egress_socket_start(const struct egress_service *service, const struct apiserver_files *files,
			struct egress_socket **ret_socket)
{
	struct egress_socket *egress = calloc(1, sizeof(*egress));
	int status = EXIT_OK;

	if (!egress)
		return verb_cannot("out of memory", "create the API server's egress socket");
	egress->service = service;
	egress->fd = -1;
	if (!load_identity(egress, files))
		status = verb_cannot(
			"they are unreadable or do not match. Delete both to get new ones.",
			"load " APISERVER_EGRESS_CLIENT ".crt and its key in %s", files->dir);
	else if (!start_listening(egress))
		status = verb_cannot(strerror(errno), "create the API server's egress socket");
	if (status)
		egress_socket_stop(egress);
	else
		*ret_socket = egress;
	return status;
}

const char *egress_socket_name(const struct egress_socket *egress)
{
	return egress->address.sun_path;
}

void egress_socket_stop(struct egress_socket *egress)
{
	if (!egress)
		return;
	egress->is_stopping = true;
	if (egress->has_thread) {
		shutdown(egress->fd, SHUT_RDWR);
		pthread_join(egress->thread, NULL);
	}
	if (egress->fd >= 0)
		close(egress->fd);
	SSL_CTX_free(egress->identity);
	X509_free(egress->client);
	free(egress);
}
