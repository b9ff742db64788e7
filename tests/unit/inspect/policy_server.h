/* SPDX-License-Identifier: Apache-2.0 */
/* policy_server.h - lets the API server of api_server.h judge dry runs, as a webhook would. */
#ifndef TESTS_UNIT_INSPECT_POLICY_SERVER_H
#define TESTS_UNIT_INSPECT_POLICY_SERVER_H

#include "sync/core/engine/trial/trials.h"
#include "tests/unit/inspect/api_server.h"

#define POLICY "/registry/validatingwebhookconfigurations/policy"
#define MAP "/registry/configmaps/shop/map"
#define POD "/registry/pods/shop/web"
#define DENIAL "admission webhook \"policy.example\" denied the request:\n\n no bad\tthings"
#define BROKEN "Internal error occurred: failed calling webhook \"policy.example\": refused"
#define CONTAINER "'containers':[{'name':'a'}]"
#define DEBUGGER CONTAINER ",'ephemeralContainers':[{'name':'debug'}]"

/* The API server denies each object with the word "bad", and mutates one with "inject". */
static struct policy_server {
	unsigned requests;
	unsigned status; /* If `message` is set, each answer is this failure. */
	const char *message, *reason;
	int64_t takes_ms;
	bool allows_debugging;
} policy;

static inline bool allows_debugging(void *context, struct bytes namespace)
{
	(void)context;
	return policy.allows_debugging && bytes_equal(namespace, BYTES_LITERAL("shop"));
}

static inline bool answer_request(void)
{
	const char *message = policy.message;
	unsigned code = message ? policy.status : 201;
	json_t *body;
	char *text;

	if (!api.is_called)
		return false;
	if (!message && strstr(api.body, "bad")) {
		message = DENIAL;
		code = 400;
	}
	body = message ? json_pack("{ss ss*}", "message", message, "reason", policy.reason)
		       : json_loads(api.body, 0, NULL);
	if (strstr(api.body, "inject"))
		json_object_set_new(json_object_get(body, "spec"), "hostPID", json_false());
	text = json_dumps(body, 0);
	api.is_called = false;
	policy.requests++;
	rig.now_ms += policy.takes_ms;
	engine_api_answered(site->engine, code, bytes_of_string(code ? text : message));
	free(text);
	json_decref(body);
	return true;
}

/* Lets the site send its first request. */
static inline void await_request(void)
{
	settle();
	settle();
}

static inline void serve(void)
{
	for (unsigned i = 0; i < 5; i++) {
		settle();
		for (unsigned j = 0; j < 200 && answer_request(); j++)
			rig_settle(&rig);
	}
}

static inline void sweep(void)
{
	serve();
	rig.now_ms += TRIALS_PAUSE_MS_MAX;
	serve();
}

/* The texts have single quotes in the place of double ones. */
static inline void store(struct rig_site *server, const char *key, const char *type,
			 const char *uid, const char *metadata, const char *rest)
{
	char text[2048];

	snprintf(text, sizeof(text), "{%s,'metadata':{'name':'%s','uid':'%s'%s},%s}", type,
		 strrchr(key, '/') + 1, uid, metadata, rest);
	for (char *at = text; (at = strchr(at, '\''));)
		*at = '"';
	rig_put(server, key, text);
}

static inline void put_map(struct rig_site *server, const char *key, const char *metadata,
			   const char *value)
{
	char data[128];

	snprintf(data, sizeof(data), "'data':{'a':'%s'}", value);
	store(server, key, "'kind':'ConfigMap','apiVersion':'v1'", "1", metadata, data);
}

static inline void put_pod(struct rig_site *server, const char *uid, const char *metadata,
			   const char *spec, const char *pod_status)
{
	char rest[512];

	snprintf(rest, sizeof(rest), "'spec':{%s},'status':{%s}", spec, pod_status);
	store(server, POD, "'kind':'Pod','apiVersion':'v1'", uid, metadata, rest);
}

static inline void put_webhook(struct rig_site *server, const char *key, const char *resources,
			       const char *more)
{
	char rest[1024];

	snprintf(rest, sizeof(rest),
		 "'webhooks':[{'name':'policy.example','clientConfig':{'service':{'namespace':"
		 "'shop','name':'judge'}},'rules':[{'apiGroups':['*'],'operations':['CREATE',"
		 "'UPDATE'],'resources':[%s]}]%s}]",
		 resources, more);
	store(server, key,
	      "'kind':'ValidatingWebhookConfiguration','apiVersion':'admissionregistration.k8s.io/"
	      "v1'",
	      "1", "", rest);
}

static inline void start_apart(const char *gates, const char *resources)
{
	memset(&policy, 0, sizeof(policy));
	start_twin(gates);
	site->config.host.allows_debugging = allows_debugging;
	start_api(NULL);
	if (resources)
		put_webhook(site, POLICY, resources, "");
	meet();
	part();
}

static inline void reconnect(void)
{
	rig.link_count = 0;
	rig_connect(&rig, HUB, BERLIN);
	serve();
}

static inline void start_policy(const char *resources)
{
	transfer = BY_WINDOW;
	start_apart("{}", resources);
	reconnect();
}

static inline void expect_reason(const char *text)
{
	ask(BERLIN, "pending list");
	says(text);
}

static inline void conclude(void)
{
	serve();
	rig_expect_equal(&rig);
	expect_held(0);
	end();
}

#endif
