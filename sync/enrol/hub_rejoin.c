/* SPDX-License-Identifier: Apache-2.0 */
/* hub_rejoin.c - a site's entry of the list, carried in its certificate (recovery.h). */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/list_merge.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/recovery.h"

#include <openssl/x509v3.h>

/* The entry is a list with one site, without the comments at the top of the file. */
bool hub_certify_entry(const struct enrol_hub *hub, const struct enrol_site *site,
		       X509 *certificate)
{
	struct enrol_site copy = *site;
	const struct site_list list = {
		.shared_cluster = hub->list.shared_cluster, .sites = &copy, .count = 1};
	struct buffer text = BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX);
	ASN1_IA5STRING *comment = ASN1_IA5STRING_new();
	bool ok = comment && !list_print(&list, &text) && buffer_append(&text, BYTES_LITERAL("\0"));

	ok = ok &&
	     ASN1_STRING_set(comment, strstr((const char *)buffer_bytes(&text).data, "version:"),
			     -1) &&
	     X509_add1_ext_i2d(certificate, NID_netscape_comment, comment, 0, X509V3_ADD_DEFAULT) ==
		     1 &&
	     X509_sign(certificate, hub_issuer(hub)->key, EVP_sha256());
	ASN1_IA5STRING_free(comment);
	buffer_fini(&text);
	return ok;
}

/* Hubs with another list may have the same CA, but not the same shared cluster id. */
static bool read_entry(struct enrol_hub *hub, const struct enrol_certified *certified,
		       struct enrol_site *ret_site)
{
	const struct site ours = enrol_hub_shared_cluster(hub);
	char problem[ENROL_PROBLEM_BYTES];
	struct site_list list = {0};
	bool ok = !list_parse(bytes_of_string(certified->entry), &list, problem) &&
		  !memcmp(&list.shared_cluster, &ours, sizeof(ours)) && list.count == 1 &&
		  list.sites[0].state == SITE_JOINED &&
		  !strcmp(list.sites[0].name, certified->name) &&
		  serial_names_key(certified->serial, list.sites[0].key);

	if (ok)
		*ret_site = list.sites[0];
	list_fini(&list);
	return ok;
}

static bool is_newer(const struct site_list *list, const struct enrol_site *site)
{
	const struct enrol_site *listed = list_find(list, bytes_of_string(site->name));

	if (!listed)
		return list->count < ENROL_SITES_MAX;
	if (!memcmp(listed->verifier, site->verifier, sizeof(site->verifier)))
		return listed->state == SITE_INVITED;
	return list_decided_s(listed) < site->added_s;
}

static enum err put_back(struct site_list *draft, const struct enrol_site *site,
			 char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_site *listed = list_find(draft, bytes_of_string(site->name));

	if (!is_newer(draft, site))
		return ERR_AGAIN;
	if (!listed)
		listed = list_insert(draft, site->name);
	if (!listed)
		return problem_no_memory(problem);
	*listed = *site;
	return ERR_OK;
}

enum err enrol_hub_rejoin(struct enrol_hub *hub, const struct enrol_certified *certified,
			  int64_t now_s, bool *ret_rejoined, char problem[ENROL_PROBLEM_BYTES])
{
	struct hub_change change;
	struct enrol_site site;
	bool is_wanted;
	enum err e;

	*ret_rejoined = false;
	if (!read_entry(hub, certified, &site))
		return ERR_OK;
	pthread_mutex_lock(&hub->lock);
	is_wanted = is_newer(&hub->list, &site);
	pthread_mutex_unlock(&hub->lock);
	if (!is_wanted)
		return ERR_OK;
	pthread_mutex_lock(&hub->change);
	e = hub_change_begin(hub, &change, problem);
	if (!e)
		e = put_back(&change.draft, &site, problem);
	e = hub_change_end(&change, e, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	*ret_rejoined = !e;
	return e == ERR_AGAIN ? ERR_OK : e;
}
