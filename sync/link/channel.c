/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/channel.h"

#include "shim/base/base64.h"
#include "sync/link/libgrpc.h"
#include "sync/link/outgoing_call.h"

#include <assert.h>
#include <grpc/support/string_util.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <strings.h>

/* gRPC's proxy support sets these two arguments.  Setting them directly bypasses its handling of
 * the environment, which ignores HTTPS_PROXY and logs malformed URLs with their passwords. */
#define ARG_CONNECT_SERVER "grpc.http_connect_server"
#define ARG_CONNECT_HEADERS "grpc.http_connect_headers"
#define AUTHORIZATION "Proxy-Authorization:Basic "
#define HEADER_BYTES (sizeof(AUTHORIZATION) + (size_t)(PROXY_CREDENTIALS_BYTES + 2) / 3 * 4)
#define COMMON_ARGS_MAX 11
#define MARGIN_MS_MAX 1000

/* --- TLS -------------------------------------------------------------------------------------- */

/* OpenSSL has verified the chain.  Sites have certificates from the same CA, but only a hub's
 * certificate has this name. */
static int verify_hub(void *context, grpc_tls_custom_verification_check_request *request,
		      grpc_tls_on_custom_verification_check_done_cb callback,
		      void *callback_context, grpc_status_code *ret_status, char **ret_details)
{
	bool is_hub = false;

	(void)context;
	(void)callback;
	(void)callback_context;
	for (size_t i = 0; i < request->peer_info.san_names.dns_names_size; i++)
		if (!strcasecmp(request->peer_info.san_names.dns_names[i], LINK_SERVER_NAME))
			is_hub = true;
	*ret_status = is_hub ? GRPC_STATUS_OK : GRPC_STATUS_UNAUTHENTICATED;
	if (!is_hub)
		*ret_details = gpr_strdup("the certificate is not a hub's");
	return 1; /* The result is final, and the callback is not used. */
}

static void cancel_nothing(void *context, grpc_tls_custom_verification_check_request *request)
{
	(void)context;
	(void)request;
}

/* Unlike gRPC's SSL credentials, these can verify a name other than the one that is sent. */
static grpc_channel_credentials *credentials_new(const struct channel_config *config)
{
	static grpc_tls_certificate_verifier_external external = {.verify = verify_hub,
								  .cancel = cancel_nothing};
	grpc_tls_certificate_verifier *verifier =
		grpc_tls_certificate_verifier_external_create(&external);
	grpc_tls_credentials_options *options =
		libgrpc_tls13_options(config->ca, config->certificate, config->key);

	grpc_tls_credentials_options_set_certificate_verifier(options, verifier);
	grpc_tls_certificate_verifier_release(verifier);
	grpc_tls_credentials_options_set_check_call_host(options, 0);
	return grpc_tls_credentials_create(options);
}

/* --- the channel ------------------------------------------------------------------------------ */

static size_t add_common_args(const struct channel_config *config, grpc_arg *args)
{
	int timeout_ms = (int)config->timeout_ms;
	int margin_ms = timeout_ms / 5 < MARGIN_MS_MAX ? timeout_ms / 5 : MARGIN_MS_MAX;
	const grpc_arg common[] = {
		TEXT_ARG(GRPC_SSL_TARGET_NAME_OVERRIDE_ARG, config->route->server_name),
		/* Despite its name, this is the timeout of a connection attempt. */
		INT_ARG(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, timeout_ms - margin_ms),
		INT_ARG(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, timeout_ms - margin_ms),
		INT_ARG(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1),
		INT_ARG(GRPC_ARG_ENABLE_RETRIES, 0),
		INT_ARG(GRPC_ARG_ENABLE_HTTP_PROXY, 0),
		INT_ARG(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1),
		INT_ARG(GRPC_ARG_DNS_ENABLE_SRV_QUERIES, 0),
		channel_sockets_arg(config->sockets),
	};

	static_assert(sizeof(common) / sizeof(*common) + 2 <= COMMON_ARGS_MAX, "with a proxy");
	memcpy(args, common, sizeof(common));
	return sizeof(common) / sizeof(*common);
}

grpc_channel *channel_open(const struct channel_config *config)
{
	const struct proxy *proxy = &config->route->proxy;
	grpc_channel_credentials *credentials = credentials_new(config);
	grpc_arg args[COMMON_ARGS_MAX + CHANNEL_ARGS_MAX];
	grpc_channel_args all = {.args = args, .num_args = add_common_args(config, args)};
	char target[sizeof("dns:///") + PROXY_ADDRESS_BYTES], header[HEADER_BYTES] = AUTHORIZATION;
	grpc_channel *channel;

	assert(config->arg_count <= CHANNEL_ARGS_MAX);
	for (size_t i = 0; i < config->arg_count; i++)
		args[all.num_args++] = config->args[i];
	if (proxy->address[0])
		args[all.num_args++] =
			(grpc_arg)TEXT_ARG(ARG_CONNECT_SERVER, config->route->address);
	if (proxy->credentials[0]) {
		base64_encode(header + strlen(AUTHORIZATION), bytes_of_string(proxy->credentials),
			      BASE64_STANDARD);
		args[all.num_args++] = (grpc_arg)TEXT_ARG(ARG_CONNECT_HEADERS, header);
	}
	snprintf(target, sizeof(target), "dns:///%s",
		 proxy->address[0] ? proxy->address : config->route->address);
	channel = grpc_channel_create(target, credentials, &all);
	grpc_channel_credentials_release(credentials);
	OPENSSL_cleanse(header, sizeof(header));
	return channel;
}
