/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/account.h"

#include "api/proto/rpc.pb-c.h"
#include "sync/etcd/internal.h"
#include "sync/etcd/refusal.h"

#include <openssl/crypto.h>
#include <stdlib.h>

void account_forget(struct etcd_client *client)
{
	if (client->token)
		OPENSSL_cleanse(client->token, strlen(client->token));
	free(client->token);
	client->token = NULL;
}

size_t account_metadata(const struct etcd_client *client, grpc_metadata *ret_metadata)
{
	if (!client->token || !client->token[0])
		return 0;
	*ret_metadata = (grpc_metadata){.key = grpc_slice_from_static_string("token"),
					.value = grpc_slice_from_copied_string(client->token)};
	return 1;
}

static enum status keep(struct etcd_client *client, const char *token, char *problem)
{
	client->token = strdup(token);
	return client->token ? STATUS_OK : client_no_memory(problem);
}

static enum status authenticate(struct etcd_client *client, char *name, char *password,
				char *problem)
{
	Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	Etcdserverpb__AuthenticateResponse *response;
	grpc_byte_buffer *packed;
	struct bytes answer;
	enum status status;

	request.name = name;
	request.password = password;
	packed = client_pack(&request.base);
	status = client_ask_once(client, "/etcdserverpb.Auth/Authenticate", packed, problem);
	grpc_byte_buffer_destroy(packed);
	if (status != STATUS_OK)
		return etcd_refusal_of(status, problem) == ETCD_HAS_NO_USERS
			       ? keep(client, "", problem)
			       : status;
	answer = client_answer(client);
	response = etcdserverpb__authenticate_response__unpack(NULL, answer.size, answer.data);
	if (!response)
		return client_not_understood(client, problem);
	status = keep(client, response->token, problem);
	etcdserverpb__authenticate_response__free_unpacked(response, NULL);
	return status;
}

enum status account_log_in(struct etcd_client *client, char problem[STORE_PROBLEM_BYTES])
{
	const struct etcd_access *access = &client->access;
	char *name, *password;
	enum status status;

	if (!access->user)
		return STATUS_OK;
	account_forget(client);
	name = strdup(access->user);
	password = name ? strchr(name, ':') : NULL;
	if (password && !access->password)
		*password++ = 0;
	else
		password = (char *)(uintptr_t)(access->password ? access->password : "");
	status = name ? authenticate(client, name, password, problem) : STATUS_RESOURCE_EXHAUSTED;
	if (name)
		OPENSSL_cleanse(name, strlen(access->user));
	free(name);
	return status;
}

bool account_needs_login(struct etcd_client *client, enum status status, const char *problem)
{
	if (!client->access.user || etcd_refusal_of(status, problem) != ETCD_NEEDS_LOGIN)
		return false;
	account_forget(client);
	return true;
}
