/* SPDX-License-Identifier: Apache-2.0 */
/* test_enrol.c - a hub and a site: joining, renewing, removing, and everything that is refused. */
#include "sync/enrol/certificate.h"
#include "sync/enrol/message.h"
#include "tests/unit/enrol/enrol_rig.h"

#include <pthread.h>
#include <sys/wait.h>

/* The serial number of the site's certificate, as a link tells it. */
static void serial_of(struct enrol_self *self, char serial[2 * ENROL_SERIAL_BYTES + 1])
{
	struct enrol_credentials texts;
	X509 *certificate;

	assert_true(enrol_self_credentials(self, &texts));
	certificate = certificate_read(bytes_of_string(texts.certificate), 0);
	assert_non_null(certificate);
	assert_true(certificate_serial(certificate, serial));
	X509_free(certificate);
	free(texts.ca);
	free(texts.certificate);
	free(texts.key);
}

static bool is_admitted(struct enrol_rig *rig, struct enrol_self *self, struct enrol_site *site)
{
	char serial[2 * ENROL_SERIAL_BYTES + 1];
	struct enrol_identity about;

	enrol_self_identity(self, &about);
	serial_of(self, serial);
	return enrol_hub_check(rig->hub, about.name, serial, site, rig->problem);
}

static struct enrol_self *joined(struct enrol_rig *rig, const char *name)
{
	struct token token;

	if (enrol_rig_add(rig, name, &token) || enrol_rig_join(rig, &token, false))
		fail_msg("%s", rig->problem);
	return enrol_rig_self(rig);
}

static mode_t mode_of(const char *dir, const char *name)
{
	char path[2 * RIG_PATH_BYTES];
	struct stat found;

	snprintf(path, sizeof(path), "%s/sync/%s", dir, name);
	assert_int_equal(stat(path, &found), 0);
	return found.st_mode & 0777;
}

static bool is_there(const char *dir, const char *name)
{
	char path[2 * RIG_PATH_BYTES];

	snprintf(path, sizeof(path), "%s/sync/%s", dir, name);
	return !access(path, F_OK);
}

/* --- joining ---------------------------------------------------------------------------------- */

static void test_a_site_joins_with_a_token(void **state)
{
	struct enrol_rig rig;
	struct enrol_identity about;
	struct enrol_self *self;
	struct enrol_site site;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	assert_int_equal(rig.calls, 1);
	enrol_self_identity(self, &about);
	assert_string_equal(about.name, "berlin");
	assert_false(about.is_shared);
	assert_int_equal(about.hub_count, 2);
	assert_string_equal(about.hubs[0], "hub.example.com:2390");
	assert_string_equal(about.hubs[1], "[2001:db8::1]:2390");
	assert_int_equal(about.issued_s, rig.now_s);
	assert_int_equal(about.expires_s, rig.now_s + 90 * DAY);
	assert_true(is_admitted(&rig, self, &site));
	assert_string_equal(site.name, "berlin");
	assert_int_equal(site.state, SITE_JOINED);
	assert_memory_equal(&site.cluster, &about.cluster, SITE_BYTES);
	assert_int_equal(mode_of(rig.hub_dir, ""), 0700);
	assert_int_equal(mode_of(rig.hub_dir, "ca.pem"), 0600);
	assert_int_equal(mode_of(rig.hub_dir, "hub.pem"), 0600);
	assert_int_equal(mode_of(rig.hub_dir, "sites.txt"), 0600);
	assert_int_equal(mode_of(rig.site_dir, ""), 0700);
	assert_int_equal(mode_of(rig.site_dir, "site.pem"), 0600);
	assert_false(is_there(rig.site_dir, "joining.key"));
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_all_of_it_is_there_after_a_restart(void **state)
{
	struct enrol_credentials before, after;
	struct enrol_rig rig;
	struct enrol_self *self;
	struct enrol_site site;
	struct site cluster;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	cluster = enrol_hub_shared_cluster(rig.hub);
	assert_true(enrol_hub_credentials(rig.hub, &before));
	enrol_rig_reopen(&rig);
	assert_true(enrol_hub_credentials(rig.hub, &after));
	assert_string_equal(before.ca, after.ca);
	assert_string_equal(before.certificate, after.certificate);
	assert_string_equal(before.key, after.key);
	assert_true(is_admitted(&rig, self, &site));
	after.ca[0] = 0;
	cluster.bytes[0] ^= enrol_hub_shared_cluster(rig.hub).bytes[0];
	assert_int_equal(cluster.bytes[0], 0);
	free(before.ca), free(before.certificate), free(before.key);
	free(after.ca), free(after.certificate), free(after.key);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_sites_have_clusters_of_their_own(void **state)
{
	struct enrol_site berlin, paris;
	struct enrol_invitation invitation = {.name = "rome", .valid_s = 60, .now_s = NOW_S};
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	assert_int_equal(enrol_rig_add(&rig, "paris", &token), ERR_OK);
	/* Without addresses it has those of the last token. */
	assert_int_equal(enrol_hub_add(rig.hub, &invitation, &text, rig.problem), ERR_OK);
	assert_int_equal(token_parse(buffer_bytes(&text), &token, rig.problem), ERR_OK);
	assert_int_equal(token.address_count, 2);
	assert_true(enrol_rig_find(&rig, "berlin", &berlin) &&
		    enrol_rig_find(&rig, "paris", &paris));
	assert_memory_not_equal(&berlin.cluster, &paris.cluster, SITE_BYTES);
	buffer_fini(&text);
	enrol_rig_close(&rig);
}

static void test_a_token_is_for_one_key(void **state)
{
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	snprintf(rig.site_dir, sizeof(rig.site_dir), "%s/thief", rig.base);
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_says(&rig, "was already used with another key");
	assert_false(is_there(rig.site_dir, "site.pem"));
	enrol_rig_close(&rig);
}

static void test_a_lost_answer_is_given_again(void **state)
{
	struct enrol_rig rig;
	struct enrol_self *self;
	struct enrol_site site;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	rig.is_answer_lost = true;
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_says(&rig, "hub.example.com:2390: connection reset; [2001:db8::1]:2390: the same");
	assert_int_equal(rig.calls, 2); /* each address was tried */
	assert_true(enrol_rig_find(&rig, "berlin", &site));
	assert_int_equal(site.state, SITE_JOINED);
	rig.is_answer_lost = false;
	rig.now_s += 2 * DAY; /* the token has expired since, but its key is known */
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	self = enrol_rig_self(&rig);
	assert_true(is_admitted(&rig, self, &site));
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_an_expired_token_is_refused_with_both_times(void **state)
{
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	rig.now_s += 24 * HOUR_S + 1;
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_says(&rig, "expired at 2027-01-16T08:00:00Z (the hub's clock shows "
			  "2027-01-16T08:00:01Z)");
	rig.now_s--;
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	enrol_rig_close(&rig);
}

static void test_a_newer_token_makes_the_older_one_void(void **state)
{
	struct enrol_site before, after;
	struct token old, new;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &old), ERR_OK);
	assert_true(enrol_rig_find(&rig, "berlin", &before));
	assert_int_equal(enrol_rig_add(&rig, "berlin", &new), ERR_OK);
	assert_true(enrol_rig_find(&rig, "berlin", &after));
	assert_memory_equal(&before.cluster, &after.cluster, SITE_BYTES);
	assert_int_not_equal(enrol_rig_join(&rig, &old, false), ERR_OK);
	assert_says(&rig, "does not know this token for site berlin");
	assert_int_equal(enrol_rig_join(&rig, &new, false), ERR_OK);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &new), ERR_PEER_URL_EXISTS);
	assert_says(&rig, "berlin has already joined");
	enrol_rig_close(&rig);
}

static void test_what_strangers_ask_changes_nothing(void **state)
{
	struct buffer answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	struct enrol_rig rig, other;
	struct stat before, after;
	struct token token, forged;
	char path[2 * RIG_PATH_BYTES];

	(void)state;
	enrol_rig_open(&other);
	assert_int_equal(enrol_rig_add(&other, "berlin", &forged), ERR_OK);
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	snprintf(path, sizeof(path), "%s/sync/sites.txt", rig.hub_dir);
	assert_int_equal(stat(path, &before), 0);
	/* Another hub's token, another name's, a secret that is a bit wrong. */
	assert_int_not_equal(enrol_rig_join(&rig, &forged, false), ERR_OK);
	assert_says(&rig, "does not know this token for site berlin");
	forged = token;
	snprintf(forged.name, sizeof(forged.name), "paris");
	assert_int_not_equal(enrol_rig_join(&rig, &forged, false), ERR_OK);
	assert_says(&rig, "does not know this token for site paris");
	forged = token;
	forged.secret[31] ^= 0x40;
	assert_int_not_equal(enrol_rig_join(&rig, &forged, false), ERR_OK);
	assert_says(&rig, "does not know this token for site berlin");
	assert_int_equal(enrol_hub_answer(rig.hub, BYTES_LITERAL("garbage"), rig.now_s, &answer,
					  rig.problem),
			 ERR_MALFORMED);
	assert_int_equal(answer.size, 0);
	assert_int_equal(stat(path, &after), 0);
	assert_int_equal(before.st_ino, after.st_ino);
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	buffer_fini(&answer);
	enrol_rig_close(&rig);
	enrol_rig_close(&other);
}

/* A hub that lies: what it answers is checked. */
static struct enrol_answer lie;
static struct buffer lie_buffers[4];

static enum err lying_call(const char *address, struct bytes ca_pem, struct bytes request,
			   struct buffer *answer, char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_answer told;
	struct buffer honest = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	enum err e = enrol_rig_call(address, ca_pem, request, &honest, problem);

	assert_int_equal(e, ERR_OK);
	assert_int_equal(enrol_answer_decode(buffer_bytes(&honest), &told), ERR_OK);
	if (lie.certificate.size)
		told.certificate = lie.certificate;
	if (lie.ca_count) {
		told.ca_count = lie.ca_count;
		memcpy(told.ca, lie.ca, sizeof(told.ca));
	}
	assert_int_equal(enrol_answer_encode(&told, answer), ERR_OK);
	buffer_fini(&honest);
	return ERR_OK;
}

static struct bytes der_of(const char *pem, struct buffer *der)
{
	X509 *certificate = certificate_read(bytes_of_string(pem), 0);

	*der = BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX);
	assert_true(certificate_der(certificate, der));
	X509_free(certificate);
	return buffer_bytes(der);
}

static void must_not_believe(struct enrol_rig *rig, const struct token *token, const char *words)
{
	struct join_options options = {
		.data_dir = rig->site_dir, .now_s = rig->now_s, .call = lying_call};

	assert_int_not_equal(enrol_join(&options, token, rig->problem), ERR_OK);
	assert_says(rig, words);
	assert_false(is_there(rig->site_dir, "site.pem"));
}

static void test_an_answer_is_not_believed_blindly(void **state)
{
	struct enrol_credentials hub, foreign;
	struct enrol_rig other, rig;
	struct token token;

	(void)state;
	enrol_rig_open(&other);
	enrol_rig_open(&rig);
	assert_true(enrol_hub_credentials(other.hub, &foreign));
	assert_true(enrol_hub_credentials(rig.hub, &hub));
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	lie = (struct enrol_answer){.certificate = der_of(hub.certificate, &lie_buffers[0])};
	must_not_believe(&rig, &token, "for another key");
	lie = (struct enrol_answer){.certificate = BYTES_LITERAL("x")};
	must_not_believe(&rig, &token, "the certificate is missing");
	lie = (struct enrol_answer){.ca = {der_of(foreign.ca, &lie_buffers[1])}, .ca_count = 1};
	must_not_believe(&rig, &token, "CA that this site trusts is missing");
	lie = (struct enrol_answer){.ca = {BYTES_LITERAL("x")}, .ca_count = 1};
	must_not_believe(&rig, &token, "a CA certificate is malformed");
	/* Two CAs, as while a hub changes from one to the other. */
	lie = (struct enrol_answer){
		.ca = {der_of(foreign.ca, &lie_buffers[2]), der_of(hub.ca, &lie_buffers[3])},
		.ca_count = 2};
	assert_int_equal(enrol_join(&(struct join_options){.data_dir = rig.site_dir,
							   .now_s = rig.now_s,
							   .call = lying_call},
				    &token, rig.problem),
			 ERR_OK);
	for (int i = 0; i < 4; i++)
		buffer_fini(&lie_buffers[i]);
	free(hub.ca), free(hub.certificate), free(hub.key);
	free(foreign.ca), free(foreign.certificate), free(foreign.key);
	enrol_rig_close(&rig);
	enrol_rig_close(&other);
}

static void test_a_folder_that_is_a_site_is_not_joined_twice(void **state)
{
	struct enrol_self *berlin;
	struct enrol_rig rig;
	struct enrol_site site;
	struct token token;
	bool changed = true;

	(void)state;
	enrol_rig_open(&rig);
	berlin = joined(&rig, "berlin");
	assert_int_equal(enrol_rig_add(&rig, "paris", &token), ERR_OK);
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_PEER_URL_EXISTS);
	assert_says(&rig, "already belongs to the site berlin");
	assert_int_equal(enrol_self_refresh(berlin, &changed, rig.problem), ERR_OK);
	assert_false(changed);
	rig.is_cut = true; /* one that fails leaves what was */
	assert_int_not_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	assert_says(&rig, "connection refused");
	assert_int_equal(enrol_self_refresh(berlin, &changed, rig.problem), ERR_OK);
	assert_false(changed);
	rig.is_cut = false;
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	assert_int_equal(enrol_self_refresh(berlin, &changed, rig.problem), ERR_OK);
	assert_true(changed);
	assert_true(is_admitted(&rig, berlin, &site)); /* it is paris now */
	assert_string_equal(site.name, "paris");
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

static void test_a_site_that_runs_hears_where_its_hub_has_moved(void **state)
{
	static const char *const there[] = {"[2001:db8::2]:2390"};
	struct enrol_identity identity;
	struct enrol_self *berlin;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	berlin = joined(&rig, "berlin");
	assert_int_equal(enrol_move(rig.site_dir, there, 1, rig.problem), ERR_OK);
	assert_int_equal(enrol_rig_renew(&rig, berlin), ERR_OK); /* which writes all of it */
	enrol_self_identity(berlin, &identity);
	assert_int_equal(identity.hub_count, 1);
	assert_string_equal(identity.hubs[0], there[0]);
	enrol_self_close(berlin);
	berlin = enrol_rig_self(&rig);
	enrol_self_identity(berlin, &identity);
	assert_string_equal(identity.hubs[0], there[0]);
	enrol_self_close(berlin);
	enrol_rig_close(&rig);
}

static void test_a_folder_that_never_joined_is_no_site(void **state)
{
	struct enrol_self *self;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_self_open(rig.site_dir, &self, rig.problem), ERR_OK);
	assert_null(self);
	assert_false(is_there(rig.site_dir, ""));
	enrol_rig_close(&rig);
}

/* --- renewal ---------------------------------------------------------------------------------- */

static void test_a_certificate_is_due_when_a_third_is_left(void **state)
{
	struct enrol_identity about;
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	assert_false(enrol_self_is_due(self, rig.now_s));
	assert_false(enrol_self_is_due(self, rig.now_s + 60 * DAY));
	assert_true(enrol_self_is_due(self, rig.now_s + 60 * DAY + 1));
	assert_true(enrol_self_is_due(self, rig.now_s + 400 * DAY));
	rig.now_s += 61 * DAY;
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_false(enrol_self_is_due(self, rig.now_s));
	assert_false(enrol_self_is_due(self, rig.now_s + 60 * DAY));
	enrol_self_identity(self, &about);
	assert_int_equal(about.expires_s, rig.now_s + 90 * DAY);
	assert_int_equal(about.hub_count, 2);
	assert_true(is_admitted(&rig, self, &site));
	enrol_self_close(self);
	self = enrol_rig_self(&rig); /* it is on the disk */
	enrol_self_identity(self, &about);
	assert_int_equal(about.expires_s, rig.now_s + 90 * DAY);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_cluster_and_key_stay_when_a_certificate_is_renewed(void **state)
{
	char old_serial[2 * ENROL_SERIAL_BYTES + 1], new_serial[2 * ENROL_SERIAL_BYTES + 1];
	struct enrol_identity before, after;
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	enrol_self_identity(self, &before);
	serial_of(self, old_serial);
	rig.now_s += 61 * DAY;
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	enrol_self_identity(self, &after);
	serial_of(self, new_serial);
	assert_memory_equal(&before.cluster, &after.cluster, SITE_BYTES);
	assert_string_not_equal(old_serial, new_serial);
	/* An answer that was lost leaves the site with the older one, which is good as well. */
	assert_true(enrol_hub_check(rig.hub, "berlin", old_serial, &site, rig.problem));
	assert_true(enrol_hub_check(rig.hub, "berlin", new_serial, &site, rig.problem));
	assert_string_equal(site.serial, new_serial);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_a_known_key_comes_back_for_a_year_after_its_certificate(void **state)
{
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	rig.now_s += (90 + 365) * DAY + 1;
	assert_int_not_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_says(&rig, "more than 365 days ago");
	rig.now_s--;
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_true(is_admitted(&rig, self, &site));
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_a_wrong_clock_locks_no_site_out(void **state)
{
	struct enrol_self *self;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	assert_true(enrol_self_is_due(self, 1000)); /* in 1970 nobody can tell */
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_false(enrol_self_is_due(self, rig.now_s + 60 * DAY));
	enrol_self_close(self);
	/* Five years ahead it is due for ever, also when it is new. */
	self = enrol_rig_self(&rig);
	assert_true(enrol_self_is_due(self, rig.now_s + 5 * 365 * DAY));
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_true(enrol_self_is_due(self, rig.now_s + 5 * 365 * DAY));
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_a_clock_beyond_the_ca_is_named_before_anybody_is_asked(void **state)
{
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	rig.now_s += 7301 * (int64_t)DAY;
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_says(&rig, "this machine's clock shows");
	assert_int_equal(rig.calls, 0);
	rig.now_s = 5; /* 1970 is no reason: the hub judges times */
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_int_equal(rig.calls, 2);
	assert_says(&rig, "the hub's clock shows 1970");
	enrol_rig_close(&rig);
}

/* --- removal ---------------------------------------------------------------------------------- */

static void test_a_removed_site_is_refused_until_it_is_added_anew(void **state)
{
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site, before;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	assert_true(enrol_rig_find(&rig, "berlin", &before));
	assert_int_equal(enrol_hub_remove(rig.hub, "berlin", rig.now_s, rig.problem), ERR_OK);
	assert_false(is_admitted(&rig, self, &site));
	assert_says(&rig, "berlin was removed from the hub at 2027-01-15T08:00:00Z");
	assert_int_not_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_says(&rig, "was removed");
	assert_int_equal(enrol_hub_remove(rig.hub, "berlin", rig.now_s, rig.problem),
			 ERR_MEMBER_NOT_FOUND);
	assert_int_equal(enrol_hub_remove(rig.hub, "paris", rig.now_s, rig.problem),
			 ERR_MEMBER_NOT_FOUND);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	assert_false(is_admitted(&rig, self, &site));
	assert_says(&rig, "earlier site named berlin");
	assert_int_not_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_says(&rig, "does not know this key");
	enrol_self_close(self);
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	self = enrol_rig_self(&rig);
	assert_true(is_admitted(&rig, self, &site));
	assert_memory_not_equal(&site.cluster, &before.cluster, SITE_BYTES);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_an_invitation_that_is_removed_leaves_nothing(void **state)
{
	struct enrol_rig rig;
	struct enrol_site site;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	assert_int_equal(enrol_hub_remove(rig.hub, "berlin", rig.now_s, rig.problem), ERR_OK);
	assert_false(enrol_rig_find(&rig, "berlin", &site));
	assert_int_not_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_says(&rig, "does not know this token");
	assert_false(enrol_hub_check(rig.hub, "berlin", "01", &site, rig.problem));
	assert_says(&rig, "hub has no site berlin");
	enrol_rig_close(&rig);
}

static void test_a_removed_site_is_forgotten_when_it_could_not_come_back(void **state)
{
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	assert_int_equal(enrol_hub_remove(rig.hub, "berlin", rig.now_s, rig.problem), ERR_OK);
	rig.now_s += (90 + 365) * DAY;
	assert_int_equal(enrol_rig_add(&rig, "a", &token), ERR_OK);
	assert_true(enrol_rig_find(&rig, "berlin", &site));
	rig.now_s++;
	assert_int_equal(enrol_rig_add(&rig, "b", &token), ERR_OK);
	assert_false(enrol_rig_find(&rig, "berlin", &site));
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

struct heard {
	char text[512];
};

static void hear(void *context, enum enrol_change change, const struct enrol_site *site)
{
	static const char signs[] = {'?', '+', '-'};
	struct heard *heard = context;
	size_t said = strlen(heard->text);

	snprintf(heard->text + said, sizeof(heard->text) - said, "%s%c%s", said ? " " : "",
		 signs[change], site->name);
}

/* --- the hub ---------------------------------------------------------------------------------- */

static void test_the_hub_renews_its_own_certificate_when_half_is_left(void **state)
{
	struct enrol_credentials texts[3];
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(enrol_hub_refresh(rig.hub, rig.now_s, NULL, NULL, rig.problem),
				 ERR_OK);
		assert_true(enrol_hub_credentials(rig.hub, &texts[i]));
		rig.now_s += 1825 * (int64_t)DAY;
	}
	assert_string_equal(texts[0].certificate, texts[1].certificate);
	assert_string_not_equal(texts[1].certificate, texts[2].certificate);
	assert_string_not_equal(texts[1].key, texts[2].key);
	assert_string_equal(texts[0].ca, texts[2].ca);
	for (int i = 0; i < 3; i++)
		free(texts[i].ca), free(texts[i].certificate), free(texts[i].key);
	enrol_rig_close(&rig);
}

static void test_a_hub_without_a_clock_issues_nothing(void **state)
{
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site;
	struct token token;

	(void)state;
	enrol_rig_folders(&rig);
	assert_int_not_equal(enrol_hub_open(rig.hub_dir, 1000, &rig.hub, rig.problem), ERR_OK);
	assert_says(&rig, "the hub's clock shows 1970-01-01T00:16:40Z");
	assert_false(is_there(rig.hub_dir, "ca.pem"));
	enrol_rig_reopen(&rig);
	self = joined(&rig, "berlin");
	rig.now_s = 1000; /* but it still serves whom it knows */
	enrol_rig_reopen(&rig);
	assert_true(is_admitted(&rig, self, &site));
	assert_int_not_equal(enrol_rig_add(&rig, "paris", &token), ERR_OK);
	assert_says(&rig, "clock");
	assert_int_not_equal(enrol_rig_renew(&rig, self), ERR_OK);
	assert_says(&rig, "clock");
	assert_int_equal(enrol_hub_remove(rig.hub, "berlin", rig.now_s, rig.problem), ERR_OK);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

static void test_what_is_asked_for_wrongly_is_said(void **state)
{
	static const char *const bad[] = {"nonsense"};
	struct enrol_invitation invitation = {.name = "berlin", .valid_s = 60, .now_s = NOW_S};
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	struct enrol_hub *hub;
	struct enrol_rig rig;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_hub_add(rig.hub, &invitation, &text, rig.problem), ERR_MALFORMED);
	assert_says(&rig, "--address HOST:PORT");
	invitation.addresses = bad;
	invitation.address_count = 1;
	assert_int_equal(enrol_hub_add(rig.hub, &invitation, &text, rig.problem), ERR_MALFORMED);
	assert_says(&rig, "invalid hub address \"nonsense\"");
	invitation.address_count = 0;
	invitation.name = "Berlin";
	assert_int_equal(enrol_hub_add(rig.hub, &invitation, &text, rig.problem), ERR_MALFORMED);
	assert_says(&rig, "upper-case");
	invitation.name = "berlin";
	invitation.valid_s = 0;
	assert_int_equal(enrol_hub_add(rig.hub, &invitation, &text, rig.problem), ERR_MALFORMED);
	assert_says(&rig, "valid");
	assert_int_equal(text.size, 0);
	assert_int_equal(enrol_hub_open("/nowhere/at/all", NOW_S, &hub, rig.problem),
			 ERR_MALFORMED);
	assert_says(&rig, "/nowhere/at/all does not exist");
	enrol_rig_close(&rig);
}

static void write_file(const char *dir, const char *name, const char *text, const char *mode)
{
	char path[2 * RIG_PATH_BYTES];
	FILE *file;

	snprintf(path, sizeof(path), "%s/sync/%s", dir, name);
	file = fopen(path, mode);
	assert_non_null(file);
	fputs(text, file);
	assert_int_equal(fclose(file), 0);
}

static void test_damaged_files_are_named_and_kept(void **state)
{
	char path[2 * RIG_PATH_BYTES];
	struct enrol_self *self = NULL;
	struct enrol_hub *hub = NULL;
	struct heard heard = {""};
	struct enrol_rig rig;
	struct enrol_site site;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	write_file(rig.hub_dir, "sites.txt", "nonsense\n", "a");
	assert_int_equal(enrol_hub_refresh(rig.hub, rig.now_s, hear, &heard, rig.problem),
			 ERR_DAMAGED);
	assert_says(&rig, "sites.txt, line ");
	assert_true(is_admitted(&rig, self, &site)); /* the last good one counts */
	assert_int_equal(enrol_rig_add(&rig, "paris", &token), ERR_DAMAGED);
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_DAMAGED);
	assert_int_equal(enrol_hub_open(rig.hub_dir, rig.now_s, &hub, rig.problem), ERR_DAMAGED);
	snprintf(path, sizeof(path), "%s/sync/sites.txt", rig.hub_dir);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(enrol_rig_add(&rig, "paris", &token), ERR_DAMAGED);
	assert_says(&rig, "sites.txt is missing");
	write_file(rig.hub_dir, "ca.pem", "nonsense\n", "w");
	assert_int_equal(enrol_hub_open(rig.hub_dir, rig.now_s, &hub, rig.problem), ERR_DAMAGED);
	assert_says(&rig, "ca.pem does not contain");
	enrol_self_close(self);
	write_file(rig.site_dir, "site.pem", "nonsense\n", "w");
	assert_int_equal(enrol_self_open(rig.site_dir, &self, rig.problem), ERR_DAMAGED);
	assert_says(&rig, "site.pem is corrupt");
	enrol_rig_close(&rig);
}

static void test_a_lost_ca_is_not_replaced_behind_its_sites(void **state)
{
	char path[2 * RIG_PATH_BYTES];
	struct enrol_hub *hub = NULL;
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	snprintf(path, sizeof(path), "%s/sync/ca.pem", rig.hub_dir);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(enrol_hub_open(rig.hub_dir, rig.now_s, &hub, rig.problem), ERR_DAMAGED);
	assert_says(&rig, "ca.pem is missing");
	assert_false(is_there(rig.hub_dir, "ca.pem"));
	enrol_rig_close(&rig);
}

/* --- what the daemon hears -------------------------------------------------------------------- */

static void must_hear(struct enrol_rig *rig, struct enrol_hub *hub, const char *words)
{
	struct heard heard = {""};

	assert_int_equal(enrol_hub_refresh(hub, rig->now_s, hear, &heard, rig->problem), ERR_OK);
	assert_string_equal(heard.text, words);
}

static void test_the_daemon_hears_what_others_change(void **state)
{
	struct enrol_hub *daemon = NULL;
	struct enrol_self *self;
	struct enrol_rig rig;
	struct enrol_site site;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_hub_open(rig.hub_dir, rig.now_s, &daemon, rig.problem), ERR_OK);
	must_hear(&rig, daemon, "");
	assert_int_equal(enrol_rig_add(&rig, "b", &token), ERR_OK);
	must_hear(&rig, daemon, "?b");
	must_hear(&rig, daemon, "");
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	assert_int_equal(enrol_rig_add(&rig, "a", &token), ERR_OK);
	assert_int_equal(enrol_rig_add(&rig, "c", &token), ERR_OK);
	must_hear(&rig, daemon, "?a +b ?c");
	self = enrol_rig_self(&rig);
	assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	must_hear(&rig, daemon, "");
	assert_int_equal(enrol_hub_remove(rig.hub, "b", rig.now_s, rig.problem), ERR_OK);
	assert_int_equal(enrol_hub_remove(rig.hub, "a", rig.now_s, rig.problem), ERR_OK);
	must_hear(&rig, daemon, "-a -b");
	assert_false(enrol_hub_check(daemon, "b", "01", &site, rig.problem));
	assert_int_equal(enrol_rig_add(&rig, "b", &token), ERR_OK);
	must_hear(&rig, daemon, "?b");
	/* Removed and added anew between two looks: another site. */
	assert_int_equal(enrol_rig_join(&rig, &token, true), ERR_OK);
	must_hear(&rig, daemon, "+b");
	assert_int_equal(enrol_hub_remove(rig.hub, "b", rig.now_s, rig.problem), ERR_OK);
	assert_int_equal(enrol_rig_add(&rig, "b", &token), ERR_OK);
	must_hear(&rig, daemon, "-b ?b");
	enrol_self_close(self);
	enrol_hub_close(daemon);
	enrol_rig_close(&rig);
}

static void test_a_token_counts_at_once_in_a_running_daemon(void **state)
{
	struct enrol_hub *verb = NULL, *daemon;
	struct enrol_rig rig;
	struct token token;

	(void)state;
	enrol_rig_open(&rig);
	assert_int_equal(enrol_hub_open(rig.hub_dir, rig.now_s, &verb, rig.problem), ERR_OK);
	daemon = rig.hub;
	rig.hub = verb;
	assert_int_equal(enrol_rig_add(&rig, "berlin", &token), ERR_OK);
	rig.hub = daemon; /* which has not looked since */
	assert_int_equal(enrol_rig_join(&rig, &token, false), ERR_OK);
	enrol_hub_close(verb);
	enrol_rig_close(&rig);
}

/* --- several processes ------------------------------------------------------------------------ */

#define ADDS 20
#define PROCESSES 3

static void add_some(const char *hub_dir, int process)
{
	char problem[ENROL_PROBLEM_BYTES];
	static const char *const address[] = {"hub:2390"};
	struct enrol_hub *hub;

	if (enrol_hub_open(hub_dir, NOW_S, &hub, problem))
		_exit(1);
	for (int i = 0; i < ADDS; i++) {
		struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
		char name[32];
		struct enrol_invitation invitation = {.name = name,
						      .addresses = address,
						      .address_count = 1,
						      .valid_s = 60,
						      .now_s = NOW_S};

		snprintf(name, sizeof(name), "s-%d-%d", process, i);
		if (enrol_hub_add(hub, &invitation, &text, problem))
			_exit(2);
		buffer_fini(&text);
	}
	_exit(0);
}

static void test_processes_that_add_at_once_lose_nothing(void **state)
{
	struct enrol_rig rig;
	struct enrol_site *sites;
	size_t count;

	(void)state;
	enrol_rig_folders(&rig);
	for (int i = 0; i < PROCESSES; i++) /* all make the CA first */
		if (!fork())
			add_some(rig.hub_dir, i);
	for (int i = 0; i < PROCESSES; i++) {
		int status = -1;

		assert_true(wait(&status) > 0);
		assert_int_equal(status, 0);
	}
	enrol_rig_reopen(&rig);
	assert_int_equal(enrol_hub_list(rig.hub, &sites, &count), ERR_OK);
	assert_int_equal(count, ADDS * PROCESSES);
	free(sites);
	enrol_rig_close(&rig);
}

/* --- several threads -------------------------------------------------------------------------- */

#define RENEWALS 20

struct hub_thread {
	struct enrol_rig *rig;
	_Atomic bool is_done;
	int looks;
};

/* What a daemon's other threads do while answers are made. */
static void *look_on(void *context)
{
	struct hub_thread *thread = context;
	struct enrol_hub *hub = thread->rig->hub;

	while (!thread->is_done) {
		char problem[ENROL_PROBLEM_BYTES];
		struct enrol_credentials texts;
		struct heard heard = {""};
		struct enrol_site site;

		if (!enrol_hub_credentials(hub, &texts) ||
		    enrol_hub_refresh(hub, NOW_S, hear, &heard, problem))
			return NULL;
		free(texts.ca), free(texts.certificate), free(texts.key);
		(void)enrol_hub_check(hub, "berlin", "01", &site, problem);
		thread->looks++;
	}
	return thread;
}

static void test_threads_may_look_while_answers_are_made(void **state)
{
	struct hub_thread thread = {0};
	struct enrol_self *self;
	struct enrol_rig rig;
	void *result = NULL;
	pthread_t other;

	(void)state;
	enrol_rig_open(&rig);
	self = joined(&rig, "berlin");
	thread.rig = &rig;
	assert_int_equal(pthread_create(&other, NULL, look_on, &thread), 0);
	for (int i = 0; i < RENEWALS; i++)
		assert_int_equal(enrol_rig_renew(&rig, self), ERR_OK);
	thread.is_done = true;
	assert_int_equal(pthread_join(other, &result), 0);
	assert_ptr_equal(result, &thread);
	assert_true(thread.looks > 0);
	enrol_self_close(self);
	enrol_rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_site_joins_with_a_token),
		cmocka_unit_test(test_all_of_it_is_there_after_a_restart),
		cmocka_unit_test(test_sites_have_clusters_of_their_own),
		cmocka_unit_test(test_a_token_is_for_one_key),
		cmocka_unit_test(test_a_lost_answer_is_given_again),
		cmocka_unit_test(test_an_expired_token_is_refused_with_both_times),
		cmocka_unit_test(test_a_newer_token_makes_the_older_one_void),
		cmocka_unit_test(test_what_strangers_ask_changes_nothing),
		cmocka_unit_test(test_an_answer_is_not_believed_blindly),
		cmocka_unit_test(test_a_folder_that_is_a_site_is_not_joined_twice),
		cmocka_unit_test(test_a_site_that_runs_hears_where_its_hub_has_moved),
		cmocka_unit_test(test_a_folder_that_never_joined_is_no_site),
		cmocka_unit_test(test_a_certificate_is_due_when_a_third_is_left),
		cmocka_unit_test(test_cluster_and_key_stay_when_a_certificate_is_renewed),
		cmocka_unit_test(test_a_known_key_comes_back_for_a_year_after_its_certificate),
		cmocka_unit_test(test_a_wrong_clock_locks_no_site_out),
		cmocka_unit_test(test_a_clock_beyond_the_ca_is_named_before_anybody_is_asked),
		cmocka_unit_test(test_a_removed_site_is_refused_until_it_is_added_anew),
		cmocka_unit_test(test_an_invitation_that_is_removed_leaves_nothing),
		cmocka_unit_test(test_a_removed_site_is_forgotten_when_it_could_not_come_back),
		cmocka_unit_test(test_the_hub_renews_its_own_certificate_when_half_is_left),
		cmocka_unit_test(test_a_hub_without_a_clock_issues_nothing),
		cmocka_unit_test(test_what_is_asked_for_wrongly_is_said),
		cmocka_unit_test(test_damaged_files_are_named_and_kept),
		cmocka_unit_test(test_a_lost_ca_is_not_replaced_behind_its_sites),
		cmocka_unit_test(test_the_daemon_hears_what_others_change),
		cmocka_unit_test(test_a_token_counts_at_once_in_a_running_daemon),
		cmocka_unit_test(test_processes_that_add_at_once_lose_nothing),
		cmocka_unit_test(test_threads_may_look_while_answers_are_made),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
