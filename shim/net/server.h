/* SPDX-License-Identifier: Apache-2.0 */
/* server.h - the face of net: listeners, and calls for their handlers.
 *
 * One port serves gRPC over HTTP/2 and plain HTTP/1.1; over TLS also plain HTTP/2 requests.
 * Bytes -> TLS (where configured) -> protocol by ALPN or by the HTTP/2 preface -> calls.
 * Ownership: config is copied as far as needed; the method table and handler_context must outlive
 * the server.  Threads: new/listen/stop from main; all work happens on the loop.
 * Errors: problem says in words what is wrong and what mends it (busy port, unreadable key, bad
 * URL). */
#ifndef SHIM_NET_SERVER_H
#define SHIM_NET_SERVER_H

#include "shim/base/problem.h"
#include "shim/net/call.h"
#include "shim/net/http.h"
#include "shim/net/memory.h"

struct server;
struct inherited_sockets;
struct oneshot_config;
struct ssl_ctx_st;
struct x509_st;

struct tls_config {
	const char *cert_file; /* NULL: no TLS unless auto_tls */
	const char *key_file;
	const char *trusted_ca_file;
	const char *crl_file;
	bool client_cert_auth;
	bool auto_tls; /* a self-signed certificate in auto_tls_dir */
	const char *auto_tls_dir;
	int self_signed_years;
	const char
		*allowed_hostnames; /* comma list: the client certificate must be valid for one */
	const char *allowed_common_names; /* comma list: ... or have one for its subject */
	const char *min_version;	  /* "TLS1.2" (default) or "TLS1.3" */
	const char *max_version;	  /* NULL: newest */
	const char *cipher_suites;	  /* comma list of IANA names, NULL: OpenSSL's defaults */
	/* For who has no files: gives a reference to what the next handshake is done with, NULL:
	 * none.  All of the above is then without effect. */
	struct ssl_ctx_st *(*next_ssl)(void *context);
	void *next_ssl_context;
};

/* Replaces empty strings with NULL, as tls.h requires; server_new() does this by itself. */
void tls_config_tidy(struct tls_config *tls);

/* Connections whose other end has not shown who it is: of which a port has no more than so many,
 * for no longer than so.  Who is known: whoever makes a call, or by vouches the other ends that
 * call_vouch() was told of. */
struct strangers_config {
	uint32_t count_max;    /* more wait until one of them is known or gone; 0: no bound */
	uint32_t patience_ms;  /* before one may be displaced; 0: 10 s, to say hello slowly */
	uint32_t timeout_ms;   /* then they are closed; 0: only when the port is full */
	uint32_t handshake_ms; /* for TLS; 0: as etcd */
	int silence_s;	       /* that the kernel keeps who has said nothing; 0: none */
	bool by_vouches;
	/* So many come in on one turn of the loop, so that who is about to be known is served
	 * before others begin; 0: no bound. */
	uint32_t per_turn_max;
	/* Who waited so long for his turn, his first words sent, is about to give up and would be
	 * served in vain: he goes, and may come again; 0: nobody does. */
	uint32_t late_ms;
	/* Nobody comes in while it says so, with handler_context, until server_welcome(). */
	bool (*is_busy)(void *context);
	/* On each change, on the loop, with handler_context: for figures.  May be NULL. */
	void (*on_change)(void *context, uint64_t count, uint64_t closed);
};

/* The PROXY protocol, by which a load balancer passes on the client's address.  The strings must
 * outlive the server. */
struct proxy_protocol_config {
	/* Peers in these subnets may send the header (see subnet.h).  "" rejects every header with
	 * the error below; NULL does not look for one. */
	const char *subnets;
	const char *untrusted_error; /* logged when another peer sends the header */
};

struct ip_traffic;

struct server_config {
	const char *const *client_urls; /* http://, https://, unix://, unixs:// ; NULL-terminated */
	/* HTTP only, NULL-terminated or NULL: as at the client port, and metrics and health. */
	const char *const *client_http_urls; /* --listen-client-http-urls */
	const char *const *http_urls;	     /* --listen-metrics-urls */
	const char *http_purpose;	     /* for the log; NULL: "serving metrics" */
	/* Listening sockets to take over where their address fits, see inherit.h; NULL: none. */
	struct inherited_sockets *inherited;
	struct tls_config tls;
	const struct method *methods;
	size_t method_count;
	void *handler_context;
	http_handler_fn *on_http;
	const struct oneshot_config *oneshot; /* served instead of gRPC and HTTP, or NULL */
	/* Whether the handler reads the body of such a request; NULL: it never does. */
	bool (*http_keeps_body)(const char *method, const char *path);
	uint32_t concurrent_streams_max; /* per connection; 0: no limit */
	size_t message_bytes_max;	 /* request message: max-request-bytes + overhead */
	int64_t keepalive_min_time_ms;	 /* pings more often are struck */
	int64_t keepalive_interval_ms;	 /* our own ping on an idle connection; 0: off */
	int64_t keepalive_timeout_ms;
	struct net_memory *memory;  /* bound of all calls together, or NULL */
	uint32_t connections_max;   /* 0: as many as file descriptors allow */
	bool shares_files;	    /* with another port, to which it leaves a quarter of them */
	uint32_t stream_window_min; /* for slow lines: windows begin with it and grow with what
				     * comes, up to ... */
	uint32_t stream_window_max; /* ... this; 0: H2_STREAM_WINDOW_BYTES from the start */
	int waiting_bytes_max; /* of a connection in the kernel, for slow lines; 0: its choice */
	struct strangers_config strangers;
	struct proxy_protocol_config proxy_protocol;
	const char *no_method;	  /* said to who calls what is not there; NULL: as grpc-go */
	const char *log_rejected; /* the log's line on who was refused; NULL: as etcd */
	const char *log_serving;  /* ... on a port of gRPC; NULL: as etcd */
	/* Told of every finished call, for metrics; may be NULL. */
	void (*on_call_started)(void *context, const struct method *method);
	void (*on_call_ended)(void *context, const struct call *call, enum status status,
			      int64_t took_ns);
	void (*on_message)(void *context, const struct method *method, bool sent);
	/* Reports new traffic of a connection; may be NULL.  common_name is that of the client's
	 * verified certificate, or NULL. */
	void (*on_traffic)(void *context, const char *common_name, const struct ip_traffic *more);
};

/* Bytes of the body that a request may have, kept or dropped.  What is kept is text, which may be
 * twice as long as the message that it stands for. */
static inline size_t http_body_max(const struct server_config *config, bool is_kept)
{
	return is_kept ? 2 * config->message_bytes_max : HTTP_BODY_BYTES_MAX;
}

/* Of a list that ends with NULL, as those of URLs do; it may be NULL itself. */
size_t strings_count(const char *const *strings);
/* NULL: there is no such method. */
const struct method *server_method(const struct server_config *config, const char *service,
				   const char *name);

#define SERVER_PROBLEM_BYTES PROBLEM_BYTES

/* Says what is wrong with a configuration, and gives the error for that. */
enum err server_refuse(char problem[SERVER_PROBLEM_BYTES], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

enum err server_new(struct loop *loop, const struct server_config *config,
		    struct server **ret_server, char problem[SERVER_PROBLEM_BYTES]);
/* Binds all listeners and accepts; call before loop_start(). */
enum err server_listen(struct server *server, char problem[SERVER_PROBLEM_BYTES]);
/* The URL of the index-th listener with the port it got, in the order of the lists above;
 * NULL beyond.  After server_listen(), as long as the server. */
const char *server_address(const struct server *server, size_t index);
/* From any thread: stops accepting, lets unary calls finish until grace_ms, ends streams with
 * UNAVAILABLE (clients then resume elsewhere), closes; the loop's thread can then end. */
void server_stop(struct server *server, int64_t grace_ms);
void server_free(struct server *server); /* after loop_join() */
/* strangers.is_busy() may say something else.  On the loop's thread. */
void server_welcome(struct server *server);

struct server_stats {
	uint64_t connections;
	uint64_t connections_total;
	uint64_t connections_refused; /* TLS failures and over the limit */
	uint64_t strangers;	      /* connections that are not known yet */
	uint64_t strangers_closed;    /* for others, or because it took them too long */
	uint64_t received_bytes;      /* gRPC payload, as etcd counts */
	uint64_t sent_bytes;
	uint64_t memory_bytes; /* of calls, see memory.h */
	uint64_t memory_closed;
	uint64_t memory_refused;
};
/* On the loop's thread, or when it has ended. */
void server_stats(const struct server *server, struct server_stats *ret_stats);

/* Unix time; 0: there is none. */
struct server_expiry {
	int64_t certificate_s;
	int64_t ca_s;
	int64_t begin_s; /* of the certificate's validity */
};
/* Of what is in service, which is not what the files have while those cannot be used.  On the
 * loop's thread, or before it runs. */
struct server_expiry server_expiry(const struct server *server);

#endif
