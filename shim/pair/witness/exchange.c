/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/witness/exchange.h"

#include <openssl/sha.h>
#include <openssl/x509.h>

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
