/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/service_range.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/edit/stored.h"
#include "sync/twin/client/stored_object.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#define KEY_BYTES (SPACE_BYTES_MAX + 64)
#define DEFAULT_KEY "%s/servicecidrs/kubernetes"
#define GUESS_ANNOTATION "kedge.dev/guessed"
#define KUBEADM_RANGE "10.96.0.0/25" /* in 10.96.0.0/12 */
#define HOST_BITS_MIN 3		     /* an API server needs eight addresses */

struct ip_address {
	int family;
	size_t size;
	uint8_t bytes[sizeof(struct in6_addr)];
};

static bool address_parse(const char *text, struct ip_address *address)
{
	address->family = strchr(text, ':') ? AF_INET6 : AF_INET;
	address->size = address->family == AF_INET ? 4 : sizeof(address->bytes);
	return inet_pton(address->family, text, address->bytes) == 1;
}

static void append_cidr(struct service_range *range, const struct ip_address *address, size_t bits)
{
	char text[INET6_ADDRSTRLEN] = "";
	size_t used = strlen(range->text);

	inet_ntop(address->family, address->bytes, text, sizeof(text));
	snprintf(range->text + used, sizeof(range->text) - used, "%s%s/%zu", used ? "," : "", text,
		 bits);
}

/* --- the flag --------------------------------------------------------------------------------- */

/* Returns the family, or 0. */
static int take_cidr(const char *text, size_t size, struct service_range *range)
{
	char copy[INET6_ADDRSTRLEN + 8], *slash, *end;
	struct ip_address address;
	size_t bits;

	snprintf(copy, sizeof(copy), "%.*s", (int)size, text);
	slash = strchr(copy, '/');
	if (!slash || size >= sizeof(copy))
		return 0;
	*slash = 0;
	bits = strtoul(slash + 1, &end, 10);
	if (!address_parse(copy, &address) || *end || !bits ||
	    bits > 8 * address.size - HOST_BITS_MIN)
		return 0;
	for (size_t bit = bits; bit < 8 * address.size; bit++)
		address.bytes[bit / 8] &= (uint8_t)~(0x80U >> bit % 8);
	append_cidr(range, &address, bits);
	return address.family;
}

int service_range_of_flag(const struct invocation *call, struct service_range *range)
{
	const char *text = invocation_text(call, "--service-cluster-ip-range");
	const char *comma = text ? strchr(text, ',') : NULL;
	int first, second;

	*range = (struct service_range){0};
	if (!text)
		return EXIT_OK;
	first = take_cidr(text, strcspn(text, ","), range);
	second = comma ? take_cidr(comma + 1, strlen(comma + 1), range) : -1;
	if (first && second && first != second)
		return EXIT_OK;
	return verb_usage_error(
		call,
		"--service-cluster-ip-range must be a range of at least 8 addresses,"
		" such as 10.96.0.0/25, or one such range for each IP family, not \"%s\".",
		text);
}

/* --- inference -------------------------------------------------------------------------------- */

struct inference {
	struct service_range *range;
	size_t prefix_bytes;
};

/* Every distribution gives its DNS Service one of the first addresses of the range. */
static bool is_cluster_dns(struct bytes name, const struct ip_address *address)
{
	return slice_skip(&name, "kube-system/") && memmem(name.data, name.size, "dns", 3) &&
	       address->bytes[address->size - 1] <= 16;
}

static enum err take_service(void *context, const struct kv *kv, char *problem)
{
	const struct inference *inference = context;
	struct bytes name = bytes_of(kv->key.data + inference->prefix_bytes,
				     kv->key.size - inference->prefix_bytes);
	struct service_range *range = inference->range;
	json_t *service = range->is_guess ? stored_json(kv->value) : NULL;
	struct ip_address address;
	bool has_address = address_parse(object_json_text(service, "spec.clusterIP"), &address);
	bool is_dns;

	(void)problem;
	json_decref(service);
	if (!has_address || slice_is(name, "default/kubernetes"))
		return ERR_OK;
	is_dns = is_cluster_dns(name, &address);
	if (!is_dns && range->text[0])
		return ERR_OK;
	*range = (struct service_range){.is_guess = !is_dns};
	address.bytes[address.size - 1] = 0;
	if (!is_dns)
		address.bytes[address.size - 2] = 0;
	if (!is_dns && address.size == 4 && address.bytes[0] == 10 &&
	    address.bytes[1] / 16 == 96 / 16)
		address.bytes[1] = 96;
	append_cidr(range, &address, 8 * address.size - 7);
	return ERR_OK;
}

/* The range of a ServiceCIDR.  Its text is empty if the value is missing or unreadable. */
static struct service_range range_of_object(struct bytes value)
{
	json_t *object = stored_json(value), *cidrs = object_json_at(object, "spec.cidrs");
	const json_t *annotations = object_json_at(object, "metadata.annotations");
	struct service_range range = {.is_guess = json_object_get(annotations, GUESS_ANNOTATION)};
	const char *first = json_string_value(json_array_get(cidrs, 0));
	const char *second = json_string_value(json_array_get(cidrs, 1));

	if (first && snprintf(range.text, sizeof(range.text), "%s%s%s", first, second ? "," : "",
			      second ? second : "") >= (int)sizeof(range.text))
		range.text[0] = 0;
	json_decref(object);
	return range;
}

enum err service_range_of_twin(struct etcd_client *etcd, const char *registry,
			       struct service_range *range, char problem[STORE_PROBLEM_BYTES])
{
	struct inference inference = {.range = range};
	const struct keys_taker taker = {.key = take_service, .context = &inference};
	char key[KEY_BYTES];
	struct kv found;
	enum err e;

	*range = (struct service_range){0};
	snprintf(key, sizeof(key), DEFAULT_KEY, registry);
	if (keys_get(etcd, bytes_of_string(key), 0, &found, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	*range = range_of_object(found.value);
	if (range->text[0] && !range->is_guess)
		return ERR_OK;
	*range = (struct service_range){.is_guess = true};
	inference.prefix_bytes = (size_t)snprintf(key, sizeof(key), "%s/services/specs/", registry);
	e = keys_read(etcd, key, 0, &taker, problem);
	if (!range->text[0])
		snprintf(range->text, sizeof(range->text), KUBEADM_RANGE);
	return e;
}

/* --- the ServiceCIDR object ------------------------------------------------------------------- */

static json_t *cidr_list(const char *text)
{
	const char *comma = strchr(text, ',');

	return comma ? json_pack("[s%s]", text, (size_t)(comma - text), comma + 1)
		     : json_pack("[s]", text);
}

static enum err make_cidr(void *context, const struct kube_birth *birth, struct bytes old,
			  struct buffer *value)
{
	const struct service_range *range = context;
	const struct service_range stored = range_of_object(old);
	char now[KUBE_TIME_BYTES];
	json_t *object;
	enum err e;

	if (!strcmp(stored.text, range->text) && stored.is_guess == range->is_guess)
		return ERR_OK;
	kube_time(birth->now_ms, now);
	object =
		json_pack("{ss ss s{ss ss ss s{ss*}} s{so}}", "apiVersion", "networking.k8s.io/v1",
			  "kind", "ServiceCIDR", "metadata", "name", "kubernetes", "uid",
			  birth->uid, "creationTimestamp", now, "annotations", GUESS_ANNOTATION,
			  range->is_guess ? "true" : NULL, "spec", "cidrs", cidr_list(range->text));
	e = kube_print(object, value);
	json_decref(object);
	return e;
}

enum err service_range_store(struct etcd_client *etcd, const char *registry,
			     const struct service_range *range, char problem[STORE_PROBLEM_BYTES])
{
	struct service_range copy = *range;
	char key[KEY_BYTES];

	snprintf(key, sizeof(key), DEFAULT_KEY, registry);
	return stored_object_update(etcd, key, make_cidr, &copy, problem);
}
