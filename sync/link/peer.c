/* SPDX-License-Identifier: Apache-2.0 */
/* Who is at the other end of a call, and which protocol of frames it speaks. */
#include "sync/link/internal.h"

#include "shim/base/x509_name.h"
#include "sync/link/libgrpc.h"

#include <grpc/support/alloc.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>

#define CERTIFICATE "x509_pem_cert"

/* "ipv6:%5B::1%5D:2379" -> "[::1]:2379". */
static void read_address(const char *uri, char ret_address[LINK_ADDRESS_BYTES])
{
	const char *at = strchr(uri, ':');
	size_t size = 0;
	unsigned byte;

	for (at = at ? at + 1 : uri; *at && size < LINK_ADDRESS_BYTES - 1; at++) {
		if (*at == '%' && sscanf(at + 1, "%2x", &byte) == 1) {
			ret_address[size++] = (char)byte;
			at += at[1] && at[2] ? 2 : 0;
		} else {
			ret_address[size++] = *at;
		}
	}
	ret_address[size] = 0;
}

bool peer_read_serial(X509 *certificate, char *ret_serial)
{
	BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
	char *text =
		number && BN_num_bytes(number) <= LINK_SERIAL_BYTES_MAX ? BN_bn2hex(number) : NULL;

	if (text)
		snprintf(ret_serial, 2 * LINK_SERIAL_BYTES_MAX + 1, "%s", text);
	OPENSSL_free(text);
	BN_free(number);
	return text != NULL;
}

static bool read_name(X509 *certificate, char *ret_name)
{
	char *name = NULL;
	bool ok =
		x509_common_name(certificate, &name) && name && strlen(name) <= LINK_NAME_BYTES_MAX;

	if (ok)
		snprintf(ret_name, LINK_NAME_BYTES_MAX + 1, "%s", name);
	free(name);
	return ok;
}

static void read_comment(X509 *certificate, char *ret_comment)
{
	ASN1_IA5STRING *text = X509_get_ext_d2i(certificate, NID_netscape_comment, NULL, NULL);

	if (text && ASN1_STRING_length(text) < LINK_COMMENT_BYTES)
		snprintf(ret_comment, LINK_COMMENT_BYTES, "%.*s", ASN1_STRING_length(text),
			 (const char *)ASN1_STRING_get0_data(text));
	ASN1_IA5STRING_free(text);
}

bool peer_of_certificate(X509 *certificate, struct link_peer *ret_peer)
{
	struct tm expiry;

	memset(ret_peer, 0, sizeof(*ret_peer));
	if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &expiry))
		ret_peer->expires_s = timegm(&expiry);
	read_comment(certificate, ret_peer->comment);
	return read_name(certificate, ret_peer->name) &&
	       peer_read_serial(certificate, ret_peer->serial);
}

static X509 *certificate_of_call(grpc_call *call)
{
	grpc_auth_context *context = grpc_call_auth_context(call);
	X509 *certificate = NULL;

	if (context && grpc_auth_context_peer_is_authenticated(context)) {
		grpc_auth_property_iterator at =
			grpc_auth_context_find_properties_by_name(context, CERTIFICATE);
		const grpc_auth_property *pem = grpc_auth_property_iterator_next(&at);
		BIO *bio = pem ? BIO_new_mem_buf(pem->value, (int)pem->value_length) : NULL;

		certificate = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
		BIO_free(bio);
	}
	grpc_auth_context_release(context);
	return certificate;
}

bool peer_of_call(grpc_call *call, struct link_peer *ret_peer)
{
	X509 *certificate = certificate_of_call(call);
	bool ok = certificate && peer_of_certificate(certificate, ret_peer);
	char *uri = grpc_call_get_peer(call);

	read_address(uri ? uri : "", ret_peer->address);
	gpr_free(uri);
	X509_free(certificate);
	return ok;
}

/* --- the protocol of frames ------------------------------------------------------------------- */

int protocol_of(const grpc_metadata_array *metadata)
{
	char text[16];

	for (size_t i = 0; i < metadata->count; i++) {
		grpc_slice value = metadata->metadata[i].value;
		size_t size = GRPC_SLICE_LENGTH(value);

		if (grpc_slice_str_cmp(metadata->metadata[i].key, LINK_PROTOCOL_KEY) || !size ||
		    size >= sizeof(text))
			continue;
		memcpy(text, GRPC_SLICE_START_PTR(value), size);
		text[size] = 0;
		return (int)strtol(text, NULL, 10);
	}
	return 0;
}

#define TEXT_OF(number) #number
#define PROTOCOL_TEXT(number) TEXT_OF(number)

const char protocol_text[] = PROTOCOL_TEXT(LINK_PROTOCOL);

grpc_metadata protocol_metadata(void)
{
	return (grpc_metadata){
		.key = grpc_slice_from_static_string(LINK_PROTOCOL_KEY),
		.value = grpc_slice_from_static_string(protocol_text),
	};
}

void protocol_problem(int theirs, char why[LINK_PROBLEM_BYTES])
{
	if (theirs <= 0)
		snprintf(why, LINK_PROBLEM_BYTES,
			 "the client sent no link protocol version, so it is not a kedge site");
	else
		snprintf(why, LINK_PROBLEM_BYTES,
			 "the site uses link protocol %d and the hub uses %d. Upgrade kedge on the "
			 "%s",
			 theirs, LINK_PROTOCOL, theirs < LINK_PROTOCOL ? "site" : "hub");
}
