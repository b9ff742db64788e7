/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/words.h"

#include "sync/link/libgrpc.h"

#include <stdio.h>

#define ENDED \
	"the server closed the connection. It may require https://, or a client certificate" \
	" (--cert and --key, or a hub's --sync-etcd-cert and --sync-etcd-key) that it trusts"

#define UNTRUSTED \
	"the server certificate is not trusted. Check that --cacert, or a" \
	" hub's --sync-etcd-cacert, is the CA that signed it," \
	" that it has not expired, that this machine's clock is correct, and that it is a" \
	" server certificate (with at least 2048 bits for RSA)"

#define WRONG_SIGNER \
	"the server certificate is not signed by the CA that was tried. The CA file contains" \
	" several CAs with the same name: pass only the one that signed it"

#define NO_NAME "cannot resolve the host name. Check the address and DNS"
#define NO_TLS "the server does not use TLS. Use http:// and no certificates"
#define TIMED_OUT "the request timed out. Check the load on etcd, the network and firewalls"
#define NO_COMMON_TLS \
	"the server supports neither TLS 1.3 nor TLS 1.2 with ECDHE and AES-GCM or ChaCha20." \
	" Check --cipher-suites of etcd"

/* The first whose mark is in gRPC's text holds. */
static const struct {
	const char *mark;
	const char *text;
} unreachable[] = {
	{"Connection refused", "connection refused. Start etcd, or check the address"},
	{"No such file", "the socket does not exist. Check the path"},
	{"No route to host", "no route to host. Check the network and the address"},
	{"Network is unreachable", "the network is unreachable"},
	{"not in peer certificate", "the server certificate is for another name. Use a name that "
				    "`openssl x509 -text` lists for it"},
	{"erify failed", UNTRUSTED},
	{"VERIFY_FAILED", UNTRUSTED},
	{"EVP lib", WRONG_SIGNER},		      /* OpenSSL 3.0 */
	{"provider signature failure", WRONG_SIGNER}, /* OpenSSL 3.5 */
	{"wrong version number", NO_TLS},
	{"WRONG_VERSION_NUMBER", NO_TLS},
	{"alert protocol version", NO_COMMON_TLS},
	{"alert", "the server refused the client certificate. It must be signed by a CA that "
		  "etcd trusts"},
	{"Cannot check peer",
	 "the server does not support HTTP/2. Check that this is etcd's client port"},
	{"Socket closed", ENDED},
	{"Endpoint read failed", ENDED},
	{"Unwrap failed", ENDED},
	{"Connection reset", ENDED},
	{"Broken pipe", ENDED},
	{"imed out", TIMED_OUT},
	{"imeout", TIMED_OUT},
	{"tcp handshaker shutdown", TIMED_OUT},
	{"FD Shutdown", TIMED_OUT},
	{"Deadline", TIMED_OUT},
};

static const struct {
	const char *mark;
	const char *text;
} refused[] = {
	{"user name is empty",
	 ". Give a user and a password, or a client certificate whose common name is an etcd user"},
	{"invalid user ID or password", ". Check both, and the colon between them"},
	{"permission denied",
	 ". Grant the user's role read and write access to all keys that kedge uses"},
	{"space exceeded", ". Compact and defragment etcd, then run `etcdctl alarm disarm`"},
};

static const char *why_unreachable(const char *details)
{
	if (libgrpc_is_dns_failure(details))
		return NO_NAME;
	for (size_t i = 0; i < sizeof(unreachable) / sizeof(*unreachable); i++)
		if (strstr(details, unreachable[i].mark))
			return unreachable[i].text;
	return NULL;
}

void etcd_words(const char *endpoint, enum status status, const char *details,
		char problem[STORE_PROBLEM_BYTES])
{
	const char *remedy = "";
	bool is_gone = status == STATUS_UNAVAILABLE || status == STATUS_DEADLINE_EXCEEDED;
	const char *cause = is_gone ? why_unreachable(details) : NULL;

	if (cause) {
		snprintf(problem, STORE_PROBLEM_BYTES, "cannot reach etcd at %s: %s", endpoint,
			 cause);
		return;
	}
	for (size_t i = 0; i < sizeof(refused) / sizeof(*refused) && !remedy[0]; i++)
		if (strstr(details, refused[i].mark))
			remedy = refused[i].text;
	snprintf(problem, STORE_PROBLEM_BYTES, "etcd at %s returned an error: %.300s%s", endpoint,
		 details, remedy);
}
