/* SPDX-License-Identifier: Apache-2.0 */
/* hub_answer.c - one call of Enrol: who may have a certificate, and what it is. */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/bundle_base.h"
#include "sync/enrol/message.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#define URGENT_RENEWAL_S (30 * DAY_S) /* before a certificate expires */

struct asking {
	struct enrol_hub *hub;
	struct enrol_request request;
	EVP_PKEY *key; /* whose private half has signed the request */
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	char name[ENROL_NAME_BYTES_MAX + 1];
	int64_t now_s;
	struct buffer *answer;
	char *problem;
};

static enum err take_request(struct asking *asking, struct bytes bytes)
{
	if (enrol_request_decode(bytes, &asking->request))
		return problem_say(asking->problem, ERR_MALFORMED,
				   "the hub cannot decode the request. Check that the hub and the "
				   "site run compatible versions of kedge");
	take_text(asking->request.name, asking->name, sizeof(asking->name));
	asking->key = request_take(asking->request.csr);
	if (!asking->key || !key_fingerprint(asking->key, asking->fingerprint))
		return problem_say(asking->problem, ERR_MALFORMED,
				   "the request is not signed with its own P-256 key. Check that "
				   "the hub and the site run compatible versions of kedge");
	return ERR_OK;
}

/* --- who may ---------------------------------------------------------------------------------- */

static bool has_token_of(const struct asking *asking, const struct enrol_site *site)
{
	struct buffer ca = BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX);
	struct proof_subject subject = {.name = asking->request.name,
					.request = asking->request.csr};
	bool ok = certificate_der(asking->hub->ca.certificate, &ca);

	subject.ca = buffer_bytes(&ca);
	ok = ok && proof_holds(&subject, site->verifier, asking->request.proof);
	buffer_fini(&ca);
	return ok;
}

static bool has_key_of(const struct asking *asking, const struct enrol_site *site)
{
	return site->state != SITE_INVITED &&
	       !memcmp(site->key, asking->fingerprint, KEY_FINGERPRINT_BYTES);
}

static bool is_endorsed_by(const struct asking *asking, const struct enrol_site *site)
{
	return site->state != SITE_INVITED &&
	       endorsement_holds(asking->request.endorsements, asking->request.csr, site->key);
}

/* To who has shown neither key nor token, nothing is told of what there is. */
static enum err refuse_unknown(const struct asking *asking)
{
	const char *name = asking->name;

	if (asking->request.proof.size)
		return problem_say(
			asking->problem, ERR_MEMBER_NOT_FOUND,
			"the hub does not know this token for site %s: the site was removed, a "
			"newer token replaced this one, the name is not in the token's list, or "
			"another hub issued it. Run `kedge site add %s` at the hub to get a new "
			"token",
			name, name);
	return problem_say(asking->problem, ERR_MEMBER_NOT_FOUND,
			   "the hub does not know this key for site %s; another machine may have "
			   "replaced this one. At the hub, run `kedge site add NEW-NAME`, "
			   "or `kedge site replace %s` to use this machine instead. Then run "
			   "`kedge join --replace -` here with the new token",
			   name, name);
}

/* By its key: a renewal, a join whose answer was lost, or one who may not come back. */
static enum err judge_known(const struct asking *asking, const struct enrol_site *site)
{
	int64_t until_s = site->expires_s + ENROL_READMIT_DAYS * DAY_S;
	char when[TIME_TEXT_BYTES];

	if (site->state == SITE_REMOVED) {
		time_print(site->removed_s, when);
		return problem_say(
			asking->problem, ERR_MEMBER_NOT_FOUND,
			"site %s was removed from the hub at %s. To add it again, run `kedge site "
			"add %s` at the hub, then `kedge join --replace -` here with the new token",
			site->name, when, site->name);
	}
	if (asking->now_s <= until_s)
		return ERR_OK;
	time_print(site->expires_s, when);
	return problem_say(
		asking->problem, ERR_MEMBER_NOT_FOUND,
		"the certificate of site %s expired at %s, more than %d days ago. Run `kedge site "
		"replace %s` at the hub, then `kedge join --replace -` here with the new token",
		site->name, when, ENROL_READMIT_DAYS, site->name);
}

static enum err judge_token(const struct asking *asking, const struct enrol_site *site)
{
	char when[TIME_TEXT_BYTES], now[TIME_TEXT_BYTES];

	if (site->state == SITE_JOINED)
		return problem_say(asking->problem, ERR_MEMBER_NOT_FOUND,
				   "this token was already used with another key for site %s. If "
				   "you did not use it, find out who did. To move the site to this "
				   "machine, run `kedge site replace %s` at the hub",
				   site->name, site->name);
	if (asking->now_s <= site->token_expires_s)
		return ERR_OK;
	time_print(site->token_expires_s, when);
	time_print(asking->now_s, now);
	return problem_say(asking->problem, ERR_MEMBER_NOT_FOUND,
			   "the token expired at %s (the hub's clock shows %s). Run `kedge site "
			   "add %s` at the hub to get a new token",
			   when, now, site->name);
}

static enum err judge(const struct asking *asking, const struct enrol_site *site)
{
	if (site && (has_key_of(asking, site) || is_endorsed_by(asking, site)))
		return judge_known(asking, site);
	if (site && site->state != SITE_REMOVED && asking->request.proof.size &&
	    has_token_of(asking, site))
		return judge_token(asking, site);
	return refuse_unknown(asking);
}

/* --- what it is ------------------------------------------------------------------------------- */

static enum err make_certificate(const struct asking *asking, const struct enrol_site *site,
				 X509 **ret_certificate)
{
	const struct pair *ca = hub_issuer(asking->hub);
	int64_t ca_until_s = certificate_until_s(ca->certificate);
	struct certificate_order order = {
		.kind = CERTIFICATE_SITE,
		.name = site->name,
		.key = asking->key,
		.ca = ca->certificate,
		.ca_key = ca->key,
		.from_s = 0, /* also for a hub whose clock is set back, or says 1970 */
		.until_s = asking->now_s + ENROL_SITE_DAYS * DAY_S,
	};

	if (asking->hub->ca.next)
		order.until_s++; /* tells it from one of the same second by the old CA (hub_ca.c) */
	if (order.until_s > ca_until_s)
		order.until_s = ca_until_s;
	if (order.until_s <= asking->now_s)
		return problem_say(asking->problem, ERR_MALFORMED,
				   "the hub's CA has expired according to the hub's clock. Correct "
				   "the clock. If the clock is right, remove ca.pem and sites.txt "
				   "at the hub and join every site again");
	*ret_certificate = certificate_make(&order);
	return *ret_certificate ? ERR_OK
				: problem_of_openssl(asking->problem, "create a certificate");
}

/* Whom to trust: a CA, and its successor. */
static bool put_cas(const struct pair *ca, struct enrol_answer *message, struct buffer *ders)
{
	for (; ca; ca = ca->next) {
		if (!certificate_der(ca->certificate, &ders[message->ca_count]))
			return false;
		message->ca[message->ca_count] = buffer_bytes(&ders[message->ca_count]);
		message->ca_count++;
	}
	return true;
}

static enum err print_answer(const struct asking *asking, const struct enrol_site *site,
			     const X509 *certificate, struct buffer *answer)
{
	struct buffer der = BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX);
	struct buffer ders[] = {BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX),
				BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX)};
	struct enrol_answer message = {
		.cluster = site->cluster, .is_shared = site->is_shared, .issued_s = asking->now_s};
	enum err e = ERR_OK;

	if (!certificate_der(certificate, &der) || !put_cas(&asking->hub->ca, &message, ders))
		e = problem_of_openssl(asking->problem, "encode a certificate");
	message.certificate = buffer_bytes(&der);
	if (!e && enrol_answer_encode(&message, answer))
		e = problem_no_memory(asking->problem);
	buffer_fini(&der);
	buffer_fini(&ders[0]);
	buffer_fini(&ders[1]);
	return e;
}

static enum err give(const struct asking *asking, struct enrol_site *site)
{
	X509 *certificate = NULL;
	enum err e = make_certificate(asking, site, &certificate);

	if (!e && !certificate_serial(certificate, site->serial))
		e = problem_of_openssl(asking->problem, "read a serial number");
	if (!e && site->state == SITE_INVITED) {
		site->state = SITE_JOINED;
		site->joined_s = asking->now_s;
	}
	if (!e) {
		memcpy(site->key, asking->fingerprint, KEY_FINGERPRINT_BYTES);
		site->expires_s = certificate_until_s(certificate);
		if (!hub_certify_entry(asking->hub, site, certificate))
			e = problem_of_openssl(asking->problem, "sign a certificate");
	}
	if (!e)
		e = print_answer(asking, site, certificate, asking->answer);
	X509_free(certificate);
	return e;
}

/* After a failover, a follower without the new CA would lock out each site that has renewed.  A
 * join, a new key and a certificate that expires soon cannot wait. */
static bool must_wait_for_follower(const struct asking *asking, const struct enrol_site *site)
{
	const struct enrol_hub *hub = asking->hub;
	char data_dir[PATH_BYTES];

	return hub->has_follower && hub->ca.next && !asking->request.proof.size &&
	       has_key_of(asking, site) && site->expires_s - asking->now_s > URGENT_RENEWAL_S &&
	       bundle_base_lacks(path_join(hub->folder, "..", data_dir), NEXT_FILE);
}

static enum err answer_by(void *context, struct site_list *draft)
{
	const struct asking *asking = context;
	struct enrol_site *site = list_find(draft, asking->request.name);
	enum err e = judge(asking, site);

	asking->answer->size = 0;
	if (!e && must_wait_for_follower(asking, site))
		return problem_say(asking->problem, ERR_BUSY,
				   "the hub's follower has not stored the new CA yet. If this "
				   "lasts, run `kedge status` at that member");
	return e ? e : give(asking, site);
}

/* Under change. */
static enum err answer_here(struct asking *asking)
{
	struct hub_change change;
	enum err e = hub_change_begin(asking->hub, &change, asking->problem);

	if (!e) /* one by the old CA would count as by the new one */
		e = hub_see_ca(asking->hub, asking->now_s, asking->problem);
	if (!e)
		e = answer_by(asking, &change.draft);
	return hub_change_end(&change, e, asking->now_s, asking->problem);
}

/* Only a new key concerns the other hubs, because they admit a site by its key. */
static enum err answer_anybody(struct asking *asking)
{
	const struct hub_edit edit = {.fn = answer_by, .context = asking};
	struct enrol_hub *hub = asking->hub;
	const struct enrol_site *site;
	bool is_for_all;
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = hub_reload(hub, asking->problem);
	site = list_find(&hub->list, asking->request.name);
	if (!e) /* anybody can ask; so first by what is in memory */
		e = judge(asking, site);
	is_for_all = !e && hub->place && site && !has_key_of(asking, site);
	if (!e && !is_for_all)
		e = answer_here(asking);
	pthread_mutex_unlock(&hub->change);
	return is_for_all ? hub_edit_shared(hub, &edit, asking->now_s, asking->problem) : e;
}

enum err enrol_hub_answer(struct enrol_hub *hub, struct bytes request, int64_t now_s,
			  struct buffer *answer, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	struct asking asking = {.hub = hub, .now_s = now_s, .answer = &text, .problem = problem};
	enum err e = hub_check_clock(now_s, problem);

	if (!e)
		e = take_request(&asking, request);
	if (!e)
		e = answer_anybody(&asking);
	if (!e && !buffer_append(answer, buffer_bytes(&text)))
		e = problem_no_memory(problem);
	buffer_fini(&text);
	EVP_PKEY_free(asking.key);
	return e;
}
