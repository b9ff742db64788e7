/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/etcd_preflight.h"

#include "shim/base/problem.h"
#include "sync/enrol/certificate.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/txn.h"

#define CA_KEY BYTES_LITERAL("/sites.hub/ca")
#define CA_BYTES_MAX (16 * 1024)
#define MAJOR_MIN 3 /* before 3.5 a watch may lose events while its member is behind */
#define MINOR_MIN 5

static enum status check_version(const struct etcd_client *client, const struct etcd_health *health,
				 char *problem)
{
	if (health->is_restricted) /* no release before 3.5 restricts Maintenance.Status */
		return STATUS_OK;
	if (health->major > MAJOR_MIN || (health->major == MAJOR_MIN && health->minor >= MINOR_MIN))
		return STATUS_OK;
	problem_say(problem, ERR_MALFORMED,
		    "cannot use etcd at %s: its version is %s. A hub needs %d.%d or newer",
		    etcd_client_name(client), health->version, MAJOR_MIN, MINOR_MIN);
	return STATUS_FAILED_PRECONDITION;
}

/* An etcd without a leader answers Status, but every other call would wait for its timeout. */
static enum status check_leader(const struct etcd_client *client, const struct etcd_health *health,
				char *problem)
{
	if (health->has_leader)
		return STATUS_OK;
	problem_say(problem, ERR_AGAIN,
		    "cannot use etcd at %s: it has no leader. A majority of the etcd members "
		    "must be running and able to reach each other",
		    etcd_client_name(client));
	return STATUS_UNAVAILABLE;
}

/* --- the CA ----------------------------------------------------------------------------------- */

/* Returns the offset of the line in the text, or SIZE_MAX. */
static size_t find_line(struct bytes text, const char *line)
{
	size_t size = strlen(line);

	for (size_t at = 0; at + size < text.size; at++)
		if (!memcmp(text.data + at, line, size) && text.data[at + size] == '\n' &&
		    (!at || text.data[at - 1] == '\n'))
			return at;
	return SIZE_MAX;
}

/* Computes the new list of CAs.  etcd lists them oldest first, and this hub has two during a CA
 * rotation.  CAs before this hub's first one are retired and are dropped.  This hub's CAs that are
 * not listed are appended.  ret_is_ours: the list contained one of this hub's CAs. */
static bool list_ours(struct enrol_hub *hub, struct bytes found, struct buffer *all,
		      bool *ret_is_ours)
{
	struct enrol_credentials ours;
	char serial[2 * ENROL_SERIAL_BYTES + 1];
	bool fits = true;
	X509 *ca;

	*ret_is_ours = false;
	if (!enrol_hub_credentials(hub, &ours))
		return false;
	for (size_t i = 0; fits && (ca = certificate_read(bytes_of_string(ours.ca), i)); i++) {
		size_t at;

		fits = certificate_serial(ca, serial);
		X509_free(ca);
		at = fits ? find_line(found, serial) : SIZE_MAX;
		if (at == SIZE_MAX) {
			fits = fits && buffer_append_format(all, "%s\n", serial);
		} else if (!*ret_is_ours) {
			*ret_is_ours = true;
			all->size = 0;
			fits = buffer_append(all, bytes_of(found.data + at, found.size - at));
		}
	}
	enrol_credentials_fini(&ours);
	return fits;
}

static enum status put_ca(struct etcd_client *client, int64_t mod_revision, struct bytes text,
			  char *problem)
{
	const struct etcd_condition condition = {.key = CA_KEY, .mod_revision = mod_revision};
	const struct kv put = {.key = CA_KEY, .value = text};
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = &put, .put_count = 1};
	struct etcd_txn_answer answer;

	/* On a conflict, the next poll writes it. */
	return etcd_txn(client, &txn, NULL, &answer, problem);
}

static enum status check_ca(struct etcd_client *client, struct enrol_hub *hub, bool records_ca,
			    char *problem)
{
	struct buffer all = BUFFER_INIT(CA_BYTES_MAX);
	struct kv found;
	enum status status = keys_get(client, CA_KEY, 0, &found, problem);
	bool is_ours = false;

	if (status == STATUS_OK && !list_ours(hub, found.value, &all, &is_ours)) {
		problem_say(problem, ERR_NOMEM,
			    "cannot compare the hub's CA with the CAs recorded in etcd: the CA "
			    "is unreadable or memory is exhausted");
		status = STATUS_RESOURCE_EXHAUSTED;
	} else if (status == STATUS_OK && found.mod_revision && !is_ours) {
		problem_say(problem, ERR_MALFORMED,
			    "cannot use etcd at %s: it holds the sites of hubs with another CA. "
			    "Pass their CA with --sync-ca, or use a separate etcd",
			    etcd_client_name(client));
		status = STATUS_FAILED_PRECONDITION;
	} else if (status == STATUS_OK && records_ca &&
		   !bytes_equal(buffer_bytes(&all), found.value)) {
		status = put_ca(client, found.mod_revision, buffer_bytes(&all), problem);
	}
	buffer_fini(&all);
	return status;
}

enum status etcd_preflight_check(struct etcd_client *client, struct enrol_hub *hub, bool records_ca,
				 struct etcd_health *ret_health, char problem[STORE_PROBLEM_BYTES])
{
	enum status status = etcd_health(client, ret_health, problem);

	if (status == STATUS_OK)
		status = check_version(client, ret_health, problem);
	if (status == STATUS_OK)
		status = check_leader(client, ret_health, problem);
	return status == STATUS_OK ? check_ca(client, hub, records_ca, problem) : status;
}
