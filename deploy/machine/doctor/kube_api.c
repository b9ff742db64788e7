/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/kube_api.h"

#include "shim/base/base64.h"
#include "shim/base/limits.h"
#include "shim/base/stream.h"
#include "shim/net/host_port.h"
#include "shim/net/https_request.h"
#include "sync/core/object/object_json.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define WAIT_MS 4000
#define RESPONSE_BYTES_MAX ((size_t)8 * MIB) /* the 110 Pods of a node need about 1 MiB */
#define HTTP_OK 200
#define KUBEADM_MANIFEST "/etc/kubernetes/manifests/kube-apiserver.yaml"
#define KUBEADM_KUBECONFIG "/etc/kubernetes/admin.conf"
#define K0S_KUBECONFIG "/var/lib/k0s/pki/admin.conf"

static void init(struct kube_api *api, const char *unit, const char *directory, const char *ca,
		 const char *client)
{
	*api = (struct kube_api){.unit = unit, .host = "127.0.0.1", .port = "6443"};
	snprintf(api->ca_file, sizeof(api->ca_file), "%s/%s.crt", directory, ca);
	snprintf(api->cert_file, sizeof(api->cert_file), "%s/%s.crt", directory, client);
	snprintf(api->key_file, sizeof(api->key_file), "%s/%s.key", directory, client);
}

void kube_api_of_k3s(const struct k3s_server *k3s, struct kube_api *api)
{
	init(api, strcmp(k3s->program, "k3s") ? "rke2-server" : "k3s", k3s->data_dir,
	     "server/tls/server-ca", "server/tls/client-admin");
	(void)k3s_setting(k3s->program, "https-listen-port", api->port);
	/* The search also finds arguments of components, such as the scheduler's bind-address. */
	if (!k3s_setting(k3s->program, "bind-address", api->host) || !strcmp(api->host, "0.0.0.0"))
		snprintf(api->host, sizeof(api->host), "127.0.0.1");
}

static bool copy_field(const char *kubeconfig, const char *field, int fd)
{
	const char *found = strstr(kubeconfig, field);
	uint8_t pem[HOST_FILE_BYTES];
	size_t size;

	if (!found)
		return false;
	found += strlen(field) + strspn(found + strlen(field), " \"");
	return base64_decode(pem, bytes_of(found, strcspn(found, "=\" \r\n")), BASE64_STANDARD,
			     &size) &&
	       stream_write(fd, bytes_of(pem, size));
}

/* With kubeadm 1.37, the API server's own client certificate cannot list Pods.  TLS needs the
 * administrator's certificate as a file, which exists only in memory until the process ends. */
static void use_kubeadm_admin(struct kube_api *api)
{
	char text[HOST_FILE_BYTES];
	int fd = host_file_read(KUBEADM_KUBECONFIG, text) ? memfd_create("admin", MFD_CLOEXEC) : -1;

	if (fd < 0)
		return;
	if (copy_field(text, "client-certificate-data:", fd) &&
	    copy_field(text, "client-key-data:", fd)) {
		snprintf(api->cert_file, sizeof(api->cert_file), "/proc/self/fd/%d", fd);
		memcpy(api->key_file, api->cert_file, sizeof(api->key_file));
	} else {
		close(fd);
	}
}

bool kube_api_of_other(struct kube_api *api)
{
	char url[HOST_VALUE_BYTES];

	if (!access(KUBEADM_MANIFEST, F_OK)) {
		init(api, "kubelet", "/etc/kubernetes/pki", "ca", "apiserver-kubelet-client");
		use_kubeadm_admin(api);
		(void)host_setting_find(KUBEADM_MANIFEST, "bind-address", api->host);
		(void)host_setting_find(KUBEADM_MANIFEST, "secure-port", api->port);
		return true;
	}
	init(api, "k0scontroller", "/var/lib/k0s/pki", "ca", "admin");
	if (host_setting_find(K0S_KUBECONFIG, "server", url))
		(void)sscanf(url, "https://%255[^:[]:%5[0-9]", api->host, api->port);
	return !access(K0S_KUBECONFIG, F_OK);
}

static int request(const struct kube_api *api, const struct kube_call *call,
		   struct buffer *response, const char **ret_why)
{
	char address[HOST_PORT_BYTES];
	const struct https_client client = {.address = address,
					    .ca_file = api->ca_file,
					    .cert_file = api->cert_file,
					    .key_file = api->key_file,
					    .wait_ms = WAIT_MS,
					    .before_handshake = api->before_handshake,
					    .method = call->method};
	char *body = json_dumps(call->body, JSON_COMPACT);
	int status;

	host_port_join(api->host, (unsigned)strtoul(api->port, NULL, 10), address, sizeof(address));
	status = https_request(&client, call->target, bytes_of_string(body ? body : ""), response,
			       ret_why);
	free(body);
	return status;
}

bool kube_api_is_ready(const struct kube_api *api, char why[KUBE_API_WHY_BYTES])
{
	struct buffer response = BUFFER_INIT(MIB);
	const char *cause = "";
	int status = request(api, &(struct kube_call){.target = "/readyz"}, &response, &cause);
	struct bytes body = https_response_body(&response);

	why[0] = 0;
	if (!status)
		snprintf(why, KUBE_API_WHY_BYTES, "%s", cause);
	else if (memmem(body.data, body.size, "[-]etcd", strlen("[-]etcd")))
		snprintf(why, KUBE_API_WHY_BYTES, "it cannot use its datastore");
	else if (status != HTTP_OK)
		snprintf(why, KUBE_API_WHY_BYTES, "/readyz returns the HTTP status %d", status);
	buffer_fini(&response);
	return status == HTTP_OK;
}

int kube_api_send(const struct kube_api *api, const struct kube_call *call, json_t **ret_json)
{
	struct buffer response = BUFFER_INIT(RESPONSE_BYTES_MAX);
	const char *why;
	int status = request(api, call, &response, &why);
	struct bytes body = https_response_body(&response);

	if (ret_json && status / 100 == 2)
		*ret_json = json_loadb((const char *)body.data, body.size, JSON_ALLOW_NUL, NULL);
	buffer_fini(&response);
	return status;
}

json_t *kube_api_get(const struct kube_api *api, const char *target)
{
	json_t *json = NULL;

	(void)kube_api_send(api, &(struct kube_call){.target = target}, &json);
	return json;
}

struct ready_servers kube_api_ready_servers(const struct kube_api *api, const char *node)
{
	json_t *list = kube_api_get(
		api, "/api/v1/nodes?labelSelector=node-role.kubernetes.io/control-plane");
	const json_t *nodes = json_object_get(list, "items");
	struct ready_servers ready = {0};

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const json_t *item = json_array_get(nodes, i);

		if (!object_json_is(object_json_condition(item, "Ready"), "status", "True"))
			continue;
		ready.count++;
		ready.has_node |= object_json_is(item, "metadata.name", node);
	}
	json_decref(list);
	return ready;
}
