/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/witness/exchange.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <openssl/sha.h>
#include <openssl/x509.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

static void exchange_limit(int fd, int wait_ms)
{
	const struct timeval wait = {.tv_sec = wait_ms / 1000, .tv_usec = wait_ms % 1000 * 1000};

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
}

static bool wait_for(int fd)
{
	struct pollfd poll_fd = {.fd = fd, .events = POLLOUT};
	int error = ETIMEDOUT;
	socklen_t size = sizeof(error);

	if (poll(&poll_fd, 1, WITNESS_WAIT_MS) == 1)
		getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
	errno = error;
	return !error;
}

static int connect_to(const struct addrinfo *at)
{
	int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), reason;

	if (fd < 0)
		return -1;
	if ((!connect(fd, at->ai_addr, at->ai_addrlen) || errno == EINPROGRESS) && wait_for(fd) &&
	    !fcntl(fd, F_SETFL, 0)) {
		exchange_limit(fd, WITNESS_WAIT_MS);
		return fd;
	}
	reason = errno;
	close(fd);
	errno = reason;
	return -1;
}

int exchange_connect(const char *address, const char **ret_why)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	const char *colon = strrchr(address, ':');
	struct addrinfo *found = NULL;
	char host[PAIR_ADDRESS_BYTES];
	bool is_quoted = address[0] == '[';
	int fd, e;

	if (!colon || colon == address) {
		*ret_why = "the address is not in the form HOST:PORT";
		return -1;
	}
	snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * is_quoted,
		 address + is_quoted);
	e = getaddrinfo(host, colon + 1, &hints, &found);
	if (e) {
		*ret_why = gai_strerror(e);
		return -1;
	}
	fd = connect_to(found);
	if (fd < 0)
		*ret_why = strerror(errno);
	freeaddrinfo(found);
	return fd;
}

bool exchange_send(SSL *ssl, struct bytes message)
{
	uint8_t whole[2 + WITNESS_MESSAGE_BYTES_MAX];

	if (message.size > WITNESS_MESSAGE_BYTES_MAX)
		return false;
	whole[0] = (uint8_t)(message.size >> 8);
	whole[1] = (uint8_t)message.size;
	memcpy(whole + 2, message.data, message.size);
	return SSL_write(ssl, whole, (int)message.size + 2) == (int)message.size + 2;
}

static bool read_all(SSL *ssl, uint8_t *to, size_t size)
{
	for (size_t done = 0; done < size;) {
		int got = SSL_read(ssl, to + done, (int)(size - done));

		if (got <= 0)
			return false;
		done += (size_t)got;
	}
	return true;
}

bool exchange_receive(SSL *ssl, struct buffer *message)
{
	uint8_t head[2], body[WITNESS_MESSAGE_BYTES_MAX];
	size_t size;

	if (!read_all(ssl, head, sizeof(head)))
		return false;
	size = (size_t)head[0] << 8 | head[1];
	return size <= sizeof(body) && read_all(ssl, body, size) &&
	       buffer_append(message, bytes_of(body, size));
}

bool exchange_fingerprint(const SSL *ssl, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	X509 *certificate = SSL_get1_peer_certificate(ssl);
	uint8_t *der = NULL;
	int size = certificate ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der) : 0;

	if (size > 0)
		SHA256(der, (size_t)size, ret_fingerprint);
	OPENSSL_free(der);
	X509_free(certificate);
	return size > 0;
}
