/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/admin.h"

#include "shim/app/status/page.h"
#include "shim/app/status/page_queue.h"
#include "shim/app/status/status.h"
#include "shim/app/status/status_sites.h"
#include "shim/base/base64.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/net/host_port.h"
#include "sync/host/internal.h"
#include "sync/mirror/mirrors.h"

#include <arpa/inet.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#define POLICY_BYTES 512
#define HASH_BYTES 64 /* of SHA-256 in base64 */

struct admin {
	struct program *program;
	struct url_list urls;
	struct server *server;
	char policy[POLICY_BYTES];
	struct http_header page_headers[6];
	struct page_queue queue;
	struct site_labels labels;
	atomic_bool is_stopping;
};

static const struct http_header json_headers[] = {
	{"cache-control", "no-store"}, {"x-content-type-options", "nosniff"}, {0}};

/* --- who may ask ------------------------------------------------------------------------------ */

static bool is_loopback(const char *peer)
{
	return !strncmp(peer, "127.", 4) || !strncmp(peer, "[::1]", 5) ||
	       !strncmp(peer, "[::ffff:127.", 12) || peer[0] == '@' || !peer[0];
}

/* See admin.h: from loopback only names that a stranger's page cannot have. */
static bool is_trusted_name(const struct http_request *request)
{
	const struct host_port parts = host_port_split(bytes_of_string(request->host));
	struct in_addr v4;
	char host[256];

	if (!is_loopback(request->peer_address) || !request->host[0])
		return true;
	snprintf(host, sizeof(host), "%.*s", (int)parts.host.size, (const char *)parts.host.data);
	return parts.is_bracketed || inet_pton(AF_INET, host, &v4) == 1 ||
	       !strcmp(host, "localhost");
}

/* --- answers ---------------------------------------------------------------------------------- */

static int append_json(const char *text, size_t size, void *context)
{
	return plain_append(context, PLAIN_JSON, bytes_of(text, size)) ? 0 : -1;
}

static bool serve_json(const json_t *status, struct http_reply *reply)
{
	reply->content_type = "application/json";
	reply->headers = json_headers;
	return !json_dump_callback(status, append_json, &reply->body, JSON_INDENT(1)) &&
	       buffer_append(&reply->body, BYTES_LITERAL("\n"));
}

static bool serve_page(struct admin *admin, const struct page_request *request,
		       const json_t *status, struct http_reply *reply)
{
	reply->content_type = "text/html; charset=utf-8";
	reply->headers = admin->page_headers;
	return request->site[0] ? page_write_site(status, &reply->body)
				: page_write(status, &reply->body);
}

static void refuse(struct http_reply *reply, int status, const char *text)
{
	buffer_fini(&reply->body);
	reply->status = status;
	reply->content_type = "text/plain; charset=utf-8";
	reply->headers = json_headers;
	buffer_append(&reply->body, bytes_of_string(text));
}

/* Returns false if the requested site does not exist. */
static bool put_status(struct admin *admin, const struct page_request *request, struct out *out)
{
	struct sync_daemon *sync = admin->program->sync;

	site_labels_update(&admin->labels);
	if (request->site[0])
		return sync && status_site_put(sync, &admin->labels, request->site, out);
	status_page_put(admin->program, out);
	if (sync)
		status_sites_put(sync, &admin->labels, request, out);
	return true;
}

static void serve(struct page_queue *queue, const struct page_request *request,
		  struct http_reply *reply)
{
	struct admin *admin = container_of(queue, struct admin, queue);
	struct out out;

	out_init(&out);
	if (atomic_load(&admin->is_stopping))
		refuse(reply, 503, "The server is stopping.\n");
	else if (!put_status(admin, request, &out))
		refuse(reply, 404, "This server has no site with that name.\n");
	else if (out.err || !(request->is_json ? serve_json(out.open[0], reply)
					       : serve_page(admin, request, out.open[0], reply)))
		refuse(reply, 503,
		       "Cannot build the page: it is too large, or the server is out of memory.\n");
	out_fini(&out);
}

static void on_http(void *context, const struct http_request *request, struct http_reply *ret_reply)
{
	struct admin *admin = context;
	struct page_request page = {0};

	if (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0) {
		ret_reply->allow = "GET, HEAD";
		refuse(ret_reply, 405, "The status page is read-only. Use the kedge command.\n");
		return;
	}
	if (!is_trusted_name(request)) {
		refuse(ret_reply, 403,
		       "Open this page by IP address or as localhost. Other host names are refused "
		       "to"
		       " prevent DNS rebinding.\n");
		return;
	}
	if (!page_request_read_path(&page, request->path))
		refuse(ret_reply, 404,
		       "Not found. This port serves /, /status.json, /sites/NAME and"
		       " /sites/NAME.json.\n");
	else if (!page_request_read_query(&page, request->query))
		refuse(ret_reply, 400,
		       "The filter must be URL-encoded and have at most 255 bytes, and the offset"
		       " must be a number.\n");
	else if (!(ret_reply->later = page_queue_add(&admin->queue, &page)))
		refuse(ret_reply, 503, "Too many requests are waiting. Try again later.\n");
}

/* --- life ------------------------------------------------------------------------------------- */

static bool is_hub(const struct program *program)
{
	return program->sync && program->sync->is_hub;
}

static bool hash_of(struct bytes text, char hash[HASH_BYTES])
{
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned size;

	return EVP_Digest(text.data, text.size, digest, &size, EVP_sha256(), NULL) == 1 &&
	       base64_encode(hash, bytes_of(digest, size), BASE64_STANDARD) > 0;
}

/* Nothing but the page's own style and script counts, whatever a key's name may smuggle in.  Only
 * a hub's page has a form, which is the filter. */
static bool make_headers(struct admin *admin)
{
	char style[HASH_BYTES], script[HASH_BYTES];

	if (!hash_of(page_style(), style) || !hash_of(page_script(), script))
		return false;
	snprintf(admin->policy, sizeof(admin->policy),
		 "default-src 'none'; style-src 'sha256-%s'; script-src 'sha256-%s'; connect-src"
		 " 'self'; img-src data:; base-uri 'none'; form-action '%s'; frame-ancestors"
		 " 'none'",
		 style, script, is_hub(admin->program) ? "self" : "none");
	admin->page_headers[0] = (struct http_header){"content-security-policy", admin->policy};
	admin->page_headers[1] = (struct http_header){"referrer-policy", "no-referrer"};
	memcpy(&admin->page_headers[2], json_headers, sizeof(json_headers));
	return true;
}

static enum err listen_on(struct admin *admin, const struct tls_config *tls,
			  char problem[SERVER_PROBLEM_BYTES])
{
	struct program *program = admin->program;
	struct server_config config = {
		.http_urls = admin->urls.urls,
		.http_purpose = "serving the status page",
		.inherited = &program->systemd.sockets,
		.handler_context = admin,
		.on_http = on_http,
		.connections_max = ADMIN_CONNECTIONS_MAX,
		.concurrent_streams_max = ADMIN_STREAMS_MAX,
	};
	enum err e;

	for (size_t i = 0; i < admin->urls.count; i++)
		if (!strncmp(admin->urls.urls[i], "https", 5) ||
		    !strncmp(admin->urls.urls[i], "unixs", 5))
			config.tls = *tls;
	e = server_new(program_control_loop(program), &config, &admin->server, problem);
	return e ? e : server_listen(admin->server, problem);
}

enum err admin_open(struct program *program, const struct tls_config *tls, struct admin **ret_admin,
		    char problem[SERVER_PROBLEM_BYTES])
{
	struct admin *admin;
	enum err e = ERR_OK;

	*ret_admin = NULL;
	if (!program->config.listen_admin_urls[0])
		return ERR_OK;
	admin = calloc(1, sizeof(*admin));
	if (!admin)
		return fault(ERR_NOMEM, "the status page");
	*ret_admin = admin;
	admin->program = program;
	page_queue_init(&admin->queue, program_control_loop(program), serve);
	if (!url_list_init(&admin->urls, program->config.listen_admin_urls) || !make_headers(admin))
		e = fault(ERR_NOMEM, "the status page");
	if (!e && is_hub(program))
		e = site_labels_start(&admin->labels, program->store,
				      program->mirrors ? mirrors_config(program->mirrors)->access
						       : NULL);
	return e ? e : listen_on(admin, tls, problem);
}

void admin_stop(struct admin *admin)
{
	if (!admin || !admin->server)
		return;
	atomic_store(&admin->is_stopping, true);
	server_stop(admin->server, 0);
}

void admin_close(struct admin *admin)
{
	if (!admin)
		return;
	server_free(admin->server);
	url_list_fini(&admin->urls);
	site_labels_stop(&admin->labels);
	free(admin);
}
