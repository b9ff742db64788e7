/* SPDX-License-Identifier: Apache-2.0 */
/* test_enrol_parts.c - names, addresses, tokens, the list as a text, messages, certificates. */
#include "sync/enrol/certificate.h"
#include "sync/enrol/list.h"
#include "sync/enrol/message.h"
#include "sync/enrol/pair.h"
#include "sync/enrol/text.h"
#include "sync/link/link.h"
#include "tests/unit/enrol/enrol_rig.h"
#include "tests/unit/sync/random.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

/* --- names ------------------------------------------------------------------------------------ */

static void test_names_are_dns_labels(void **state)
{
	static const char sixty_three[] =
		"a23456789-123456789-123456789-123456789-123456789-123456789-123";
	static const struct {
		const char *name;
		const char *wrong; /* NULL: nothing */
	} cases[] = {
		{"a", NULL},
		{"store-12", NULL},
		{"12", NULL},
		{sixty_three, NULL},
		{"a23456789-123456789-123456789-123456789-123456789-123456789-1234", "63"},
		{"", "empty"},
		{"Store", "upper-case"},
		{"-a", "begins or ends"},
		{"a-", "begins or ends"},
		{"a.b", "characters other"},
		{"a/b", "characters other"},
		{"a b", "characters other"},
		{"a_b", "characters other"},
		{"\xc3\xbc", "characters other"},
		{"hub", "reserved"},
		{"kedge-hub", "reserved"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char problem[ENROL_PROBLEM_BYTES] = "";
		bool ok = site_name_is_valid(bytes_of_string(cases[i].name), problem);

		if (ok != !cases[i].wrong || (!ok && !strstr(problem, cases[i].wrong)))
			fail_msg("%s: %d %s", cases[i].name, ok, problem);
	}
}

static void test_addresses_are_host_and_port(void **state)
{
	static const char *const good[] = {"hub:1",	 "hub.example.com:2390", "10.0.0.1:65535",
					   "[::1]:2390", "[2001:db8::1]:1",	 "Hub_1:80"};
	static const char *const bad[] = {
		"",	     "hub",	   "hub:",   ":2390",  "hub:0",
		"hub:65536", "hub:123456", "hub:2a", "::1:80", "[::g]:80",
		"[]:80",     "[::1]",	   "a b:80", "-x:80",  "http://hub:2390",
		"hub:-1",    "hub:80\n"};
	char problem[ENROL_PROBLEM_BYTES];

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		if (!hub_address_is_valid(bytes_of_string(good[i]), problem))
			fail_msg("%s: %s", good[i], problem);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		if (hub_address_is_valid(bytes_of_string(bad[i]), problem))
			fail_msg("%s was taken", bad[i]);
}

/* --- tokens ----------------------------------------------------------------------------------- */

static struct token some_token(void)
{
	struct token token = {.name = "berlin", .expires_s = NOW_S, .address_count = 2};
	struct buffer der = BUFFER_INIT(ENROL_CERTIFICATE_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES];
	struct pair ca;

	assert_int_equal(pair_make(NULL, NOW_S + DAY, &ca, problem), ERR_OK);
	assert_true(certificate_der(ca.certificate, &der));
	memcpy(token.ca, buffer_bytes(&der).data, der.size);
	token.ca_bytes = der.size;
	assert_true(secret_make(token.secret));
	snprintf(token.addresses[0], sizeof(token.addresses[0]), "hub.example.com:2390");
	snprintf(token.addresses[1], sizeof(token.addresses[1]), "10.0.0.1:2390");
	buffer_fini(&der);
	pair_fini(&ca);
	return token;
}

static char *printed(const struct token *token)
{
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	char *copy;

	assert_int_equal(token_print(token, &text), ERR_OK);
	copy = strndup((const char *)buffer_bytes(&text).data, text.size);
	assert_non_null(copy);
	buffer_fini(&text);
	return copy;
}

static void test_a_token_comes_back_from_its_line(void **state)
{
	struct token token = some_token(), back;
	char problem[ENROL_PROBLEM_BYTES];

	(void)state;
	/* Names of all lengths, so that base64 ends in each of its ways. */
	for (size_t size = 1; size <= 9; size++) {
		char *text;

		memset(token.name, 0, sizeof(token.name));
		memset(token.name, 'a', size);
		text = printed(&token);
		assert_int_equal(strncmp(text, "kedge1.", 7), 0);
		assert_int_equal(strspn(text + 7, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuv"
						  "wxyz0123456789-_"),
				 strlen(text) - 7);
		assert_int_equal(token_parse(bytes_of_string(text), &back, problem), ERR_OK);
		assert_memory_equal(&back, &token, sizeof(token));
		assert_true(strlen(text) < 1000);
		free(text);
	}
}

static void test_a_token_may_be_broken_into_lines(void **state)
{
	struct token token = some_token(), back;
	char problem[ENROL_PROBLEM_BYTES], *text = printed(&token), *broken = NULL;

	(void)state;
	assert_true(asprintf(&broken, " \t%.40s\r\n  %s\n", text, text + 40) > 0);
	assert_int_equal(token_parse(bytes_of_string(broken), &back, problem), ERR_OK);
	free(broken);
	assert_true(asprintf(&broken, "> kedge join '%.40s=\n> %s' --data-dir DIR\n", text,
			     text + 40) > 0);
	assert_int_equal(token_parse(bytes_of_string(broken), &back, problem), ERR_OK);
	assert_memory_equal(&back, &token, sizeof(token));
	free(broken);
	free(text);
}

static void test_a_torn_token_is_told_apart(void **state)
{
	struct token token = some_token(), back;
	char problem[ENROL_PROBLEM_BYTES], *text = printed(&token);
	size_t size = strlen(text);

	(void)state;
	random_start("a torn token");
	for (size_t cut = 7; cut < size; cut++) { /* the end is missing */
		assert_int_equal(token_parse(bytes_of(text, cut), &back, problem), ERR_MALFORMED);
		assert_non_null(strstr(problem, "incomplete"));
	}
	for (size_t cut = 8; cut < size; cut += 7) { /* something in the middle is */
		char *hole = NULL;

		assert_true(asprintf(&hole, "%.*s%s", (int)cut, text, text + cut + 1) > 0);
		assert_int_equal(token_parse(bytes_of_string(hole), &back, problem), ERR_MALFORMED);
		assert_non_null(strstr(problem, "incomplete"));
		free(hole);
	}
	for (int i = 0; i < 500; i++) { /* one character is another; not in the last one's rest */
		size_t at = 7 + random_below((unsigned)size - 8);
		char before = text[at];

		text[at] = before == 'A' ? 'B' : 'A';
		assert_int_equal(token_parse(bytes_of_string(text), &back, problem), ERR_MALFORMED);
		assert_non_null(strstr(problem, "incomplete"));
		text[at] = before;
	}
	free(text);
}

static void test_what_is_no_token_is_said_to_be_none(void **state)
{
	static const struct {
		const char *text;
		const char *words;
	} cases[] = {
		{"", "empty"},
		{" \n", "empty"},
		{"hello", "begin with"},
		{"kedge1", "begin with"},
		{"kedge2.abcd", "newer"},
		{"kedge1.a%b", "incomplete"},
	};
	char problem[ENROL_PROBLEM_BYTES], *big = calloc(1, ENROL_TOKEN_BYTES_MAX + 10);
	struct token back;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(token_parse(bytes_of_string(cases[i].text), &back, problem),
				 ERR_MALFORMED);
		if (!strstr(problem, cases[i].words))
			fail_msg("%s: %s", cases[i].text, problem);
	}
	memset(big, 'k', ENROL_TOKEN_BYTES_MAX + 9);
	assert_int_equal(token_parse(bytes_of_string(big), &back, problem), ERR_MALFORMED);
	free(big);
}

/* --- the list --------------------------------------------------------------------------------- */

static void fill_list(struct site_list *list)
{
	static const char *const names[] = {"c", "a", "b-2", "b"};

	memset(&list->shared_cluster, 7, sizeof(list->shared_cluster));
	snprintf(list->addresses[list->address_count++], 32, "hub:2390");
	for (size_t i = 0; i < 4; i++) {
		struct enrol_site *site = list_insert(list, names[i]);

		assert_non_null(site);
		site->state = (enum enrol_state)(i % 3);
		site->is_shared = i % 2;
		memset(&site->cluster, (int)i + 1, sizeof(site->cluster));
		memset(site->verifier, (int)i + 101, sizeof(site->verifier));
		site->added_s = NOW_S + (int64_t)i;
		site->token_expires_s = NOW_S + DAY;
		if (site->state == SITE_INVITED)
			continue;
		site->joined_s = NOW_S + 10;
		memset(site->key, (int)i + 201, sizeof(site->key));
		snprintf(site->serial, sizeof(site->serial), "0123AB%zu0", i);
		site->expires_s = NOW_S + 90 * DAY;
		if (site->state == SITE_REMOVED)
			site->removed_s = NOW_S + 20;
	}
}

static void test_a_list_comes_back_from_its_text(void **state)
{
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct site_list list = {0}, back = {0};
	char problem[ENROL_PROBLEM_BYTES] = "";

	(void)state;
	fill_list(&list);
	assert_int_equal(list_print(&list, &text), ERR_OK);
	if (list_parse(buffer_bytes(&text), &back, problem))
		fail_msg("%s", problem);
	assert_int_equal(back.count, 4);
	assert_string_equal(back.sites[0].name, "a");
	assert_string_equal(back.sites[3].name, "c");
	assert_memory_equal(back.sites, list.sites, 4 * sizeof(*list.sites));
	assert_memory_equal(&back.shared_cluster, &list.shared_cluster, SITE_BYTES);
	assert_string_equal(back.addresses[0], "hub:2390");
	assert_ptr_equal(list_find(&back, BYTES_LITERAL("b-2")), &back.sites[2]);
	assert_null(list_find(&back, BYTES_LITERAL("b-")));
	list_fini(&list);
	list_fini(&back);
	buffer_fini(&text);
}

/* The text of the list, with one word replaced, and whether that is noticed. */
static void must_complain(struct bytes text, const char *from, const char *to, const char *words)
{
	char *whole = strndup((const char *)text.data, text.size), *at = strstr(whole, from);
	char problem[ENROL_PROBLEM_BYTES] = "", *changed = NULL;
	struct site_list list = {0};
	enum err e;

	assert_non_null(at);
	*at = 0;
	assert_true(asprintf(&changed, "%s%s%s", whole, to, at + strlen(from)) > 0);
	e = list_parse(bytes_of_string(changed), &list, problem);
	if (e != ERR_DAMAGED || !strstr(problem, words))
		fail_msg("%s -> %s: %s", from, to, problem);
	list_fini(&list);
	free(changed);
	free(whole);
}

static void test_a_list_that_was_edited_wrongly_names_the_line(void **state)
{
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct bytes whole;
	struct site_list list = {0};

	(void)state;
	fill_list(&list);
	assert_int_equal(list_print(&list, &text), ERR_OK);
	whole = buffer_bytes(&text);
	must_complain(whole, "version: 1", "version: 2", "line 3: unsupported file version");
	must_complain(whole, "version: 1\n", "", "\"version\"");
	must_complain(whole, "address: hub", "address: h u b", "line 5: ");
	must_complain(whole, "site: b\n", "site: a\n", "sorted");
	must_complain(whole, "site: b\n", "site: B\n", "invalid site name");
	must_complain(whole, "state: joined", "state: jointed", "invalid value");
	must_complain(whole, "state: joined\n", "", "too few");
	must_complain(whole, "state: joined", "state: invited", "too few or too many");
	must_complain(whole, "state: joined", "state: joined\nstate: joined", "duplicate");
	must_complain(whole, "cluster: 0", "cluster: x", "line 4");
	must_complain(whole, "serial: 01", "serial: 012", "invalid value");
	must_complain(whole, "expires: 2027-01", "expires: 2027-13", "invalid value");
	must_complain(whole, "added: 2027-01-15", "added: 2027-02-30", "invalid value");
	must_complain(whole, "profile: twin", "profil: twin", "unknown site field");
	must_complain(whole, "profile: twin", "profile twin", "name: value");
	list_fini(&list);
	buffer_fini(&text);
}

/* --- messages --------------------------------------------------------------------------------- */

static void test_messages_come_back(void **state)
{
	uint8_t proof[PROOF_BYTES] = {1};
	struct enrol_request request = {BYTES_LITERAL("berlin"),
					BYTES_LITERAL("csr"),
					bytes_of(proof, sizeof(proof)),
					{0}},
			     request_back;
	struct enrol_answer answer = {.certificate = BYTES_LITERAL("certificate"),
				      .ca = {BYTES_LITERAL("one"), BYTES_LITERAL("two")},
				      .ca_count = 2,
				      .cluster = {{9}},
				      .is_shared = true,
				      .issued_s = NOW_S},
			    answer_back;
	struct buffer bytes = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);

	(void)state;
	assert_int_equal(enrol_request_encode(&request, &bytes), ERR_OK);
	assert_int_equal(enrol_request_decode(buffer_bytes(&bytes), &request_back), ERR_OK);
	assert_true(bytes_equal(request_back.name, request.name));
	assert_true(bytes_equal(request_back.csr, request.csr));
	assert_true(bytes_equal(request_back.proof, request.proof));
	for (size_t cut = 1; cut < bytes.size; cut++) /* a cut may end between two fields */
		if (!enrol_request_decode(bytes_of(buffer_bytes(&bytes).data, cut), &request_back))
			assert_int_equal(request_back.proof.size, 0);
	bytes.size = 0;
	assert_int_equal(enrol_answer_encode(&answer, &bytes), ERR_OK);
	assert_int_equal(enrol_answer_decode(buffer_bytes(&bytes), &answer_back), ERR_OK);
	assert_true(bytes_equal(answer_back.certificate, answer.certificate));
	assert_int_equal(answer_back.ca_count, 2);
	assert_true(bytes_equal(answer_back.ca[1], answer.ca[1]));
	assert_memory_equal(&answer_back.cluster, &answer.cluster, SITE_BYTES);
	assert_true(answer_back.is_shared);
	assert_int_equal(answer_back.issued_s, NOW_S);
	buffer_fini(&bytes);
}

static void test_messages_that_nobody_sends_are_refused(void **state)
{
	static const struct bytes requests[] = {
		BYTES_LITERAL(""),
		BYTES_LITERAL("\x0a\x01"),
		BYTES_LITERAL("\x0a\x01"
			      "a"), /* no request */
		BYTES_LITERAL("\x0a\x01"
			      "A\x12\x01x"), /* no name */
		BYTES_LITERAL("\x0a\x02"
			      "a\0\x12\x01x"), /* a zero byte */
		BYTES_LITERAL("\x0a\x01"
			      "a\x12\x01x\x1a\x01p"), /* a short proof */
	};
	static const struct bytes answers[] = {
		BYTES_LITERAL(""),
		BYTES_LITERAL("\x0a\x01x\x12\x01y\x1a\x01z\x28\x01"), /* a short cluster */
		BYTES_LITERAL("\x0a\x01x\x12\x01y\x1a\x10"
			      "0123456789abcdef\x20\x02\x28\x01"), /* a profile of a newer kedge */
		BYTES_LITERAL("\x0a\x01x\x12\x01y\x1a\x10"
			      "0123456789abcdef"), /* no time */
	};
	struct enrol_request request;
	struct enrol_answer answer;

	(void)state;
	for (size_t i = 0; i < sizeof(requests) / sizeof(requests[0]); i++)
		assert_int_equal(enrol_request_decode(requests[i], &request), ERR_MALFORMED);
	for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++)
		assert_int_equal(enrol_answer_decode(answers[i], &answer), ERR_MALFORMED);
}

/* --- keys and certificates -------------------------------------------------------------------- */

static void test_a_request_must_be_signed_with_its_own_p256_key(void **state)
{
	struct buffer der = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	EVP_PKEY *mine = key_make(), *other = EVP_EC_gen("P-384"), *taken;
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	uint8_t *data;

	(void)state;
	assert_true(request_make(mine, "berlin", &der));
	taken = request_take(buffer_bytes(&der));
	assert_int_equal(EVP_PKEY_eq(taken, mine), 1);
	EVP_PKEY_free(taken);
	assert_null(request_take(bytes_of(buffer_bytes(&der).data, der.size - 1)));
	data = der.data + BUFFER_HEADROOM;
	data[der.size - 1] ^= 1; /* the signature */
	assert_null(request_take(buffer_bytes(&der)));
	der.size = 0;
	assert_true(request_make(other, "berlin", &der));
	assert_null(request_take(buffer_bytes(&der)));
	assert_false(key_fingerprint(other, fingerprint));
	EVP_PKEY_free(mine);
	EVP_PKEY_free(other);
	buffer_fini(&der);
}

static void test_a_proof_is_for_one_request_of_one_name_to_one_hub(void **state)
{
	struct proof_subject subject = {BYTES_LITERAL("ca"), BYTES_LITERAL("name"),
					BYTES_LITERAL("request")},
			     other;
	uint8_t secret[TOKEN_SECRET_BYTES], verifier[VERIFIER_BYTES], proof[PROOF_BYTES];

	(void)state;
	assert_true(secret_make(secret) && secret_verifier(secret, verifier));
	assert_true(proof_make(&subject, secret, proof));
	assert_true(proof_holds(&subject, verifier, bytes_of(proof, PROOF_BYTES)));
	assert_false(proof_holds(&subject, verifier, bytes_of(proof, PROOF_BYTES - 1)));
	other = subject, other.ca = BYTES_LITERAL("cb");
	assert_false(proof_holds(&other, verifier, bytes_of(proof, PROOF_BYTES)));
	other = subject, other.name = BYTES_LITERAL("namf");
	assert_false(proof_holds(&other, verifier, bytes_of(proof, PROOF_BYTES)));
	other = subject, other.request = BYTES_LITERAL("requesu");
	assert_false(proof_holds(&other, verifier, bytes_of(proof, PROOF_BYTES)));
	secret[0] ^= 1;
	assert_true(secret_verifier(secret, verifier));
	assert_false(proof_holds(&subject, verifier, bytes_of(proof, PROOF_BYTES)));
}

/* As a TLS library checks a peer, at that time. */
static bool is_good_for(X509 *certificate, X509 *ca, int purpose, int64_t now_s)
{
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *context = X509_STORE_CTX_new();
	bool ok;

	assert_true(X509_STORE_add_cert(store, ca));
	assert_true(X509_STORE_CTX_init(context, store, certificate, NULL));
	X509_STORE_CTX_set_time(context, 0, (time_t)now_s);
	X509_VERIFY_PARAM_set_flags(X509_STORE_CTX_get0_param(context), X509_V_FLAG_X509_STRICT);
	assert_true(X509_STORE_CTX_set_purpose(context, purpose));
	ok = X509_verify_cert(context) == 1;
	X509_STORE_CTX_free(context);
	X509_STORE_free(store);
	return ok;
}

static void test_certificates_are_good_for_their_purpose_alone(void **state)
{
	char problem[ENROL_PROBLEM_BYTES], serial[2 * ENROL_SERIAL_BYTES + 1];
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	EVP_PKEY *key = key_make();
	struct pair ca, hub;
	X509 *site;

	(void)state;
	assert_int_equal(pair_make(NULL, NOW_S + 100 * DAY, &ca, problem), ERR_OK);
	assert_int_equal(pair_make(&ca, NOW_S + 99 * DAY, &hub, problem), ERR_OK);
	site = certificate_make(&(struct certificate_order){.kind = CERTIFICATE_SITE,
							    .name = "berlin",
							    .key = key,
							    .ca = ca.certificate,
							    .ca_key = ca.key,
							    .from_s = NOW_S - DAY,
							    .until_s = NOW_S + DAY});
	assert_non_null(site);
	assert_true(is_good_for(hub.certificate, ca.certificate, X509_PURPOSE_SSL_SERVER, NOW_S));
	assert_true(is_good_for(hub.certificate, ca.certificate, X509_PURPOSE_SSL_CLIENT, NOW_S));
	assert_true(is_good_for(hub.certificate, ca.certificate, X509_PURPOSE_SSL_SERVER, 1));
	assert_false(is_good_for(hub.certificate, ca.certificate, X509_PURPOSE_SSL_SERVER,
				 NOW_S + 99 * DAY + 1));
	assert_true(is_good_for(site, ca.certificate, X509_PURPOSE_SSL_CLIENT, NOW_S));
	assert_false(is_good_for(site, ca.certificate, X509_PURPOSE_SSL_SERVER, NOW_S));
	assert_false(is_good_for(site, ca.certificate, X509_PURPOSE_SSL_CLIENT, NOW_S + DAY + 1));
	assert_false(is_good_for(site, hub.certificate, X509_PURPOSE_SSL_CLIENT, NOW_S));
	assert_int_equal(X509_check_host(hub.certificate, "kedge-hub", 0, 0, NULL), 1);
	assert_int_equal(X509_check_host(site, "berlin", 0, 0, NULL), 0);
	assert_string_equal(HUB_DNS_NAME, LINK_SERVER_NAME);
	assert_true(LINK_NAME_BYTES_MAX >= ENROL_NAME_BYTES_MAX);
	assert_true(LINK_SERIAL_BYTES_MAX >= ENROL_SERIAL_BYTES);
	assert_true(LINK_ENROL_BYTES_MAX >= ENROL_MESSAGE_BYTES_MAX);
	assert_true(certificate_is_named(hub.certificate, "hub"));
	assert_true(certificate_is_named(site, "berlin"));
	assert_false(certificate_is_named(site, "berli"));
	assert_int_equal(certificate_until_s(site), NOW_S + DAY);
	assert_true(key_fingerprint(key, fingerprint) && certificate_serial(site, serial));
	assert_true(serial_names_key(serial, fingerprint));
	fingerprint[0] ^= 1;
	assert_false(serial_names_key(serial, fingerprint));
	EVP_PKEY_free(key);
	X509_free(site);
	pair_fini(&ca);
	pair_fini(&hub);
}

static void test_times_are_texts(void **state)
{
	static const char *const bad[] = {"",
					  "2027-01-15",
					  "2027-01-15T08:00:00",
					  "2027-01-15T08:00:00Z ",
					  "2027-01-15T08:00:61Z",
					  "2027-02-29T08:00:00Z",
					  "1970-01-01T00:00:00Z"};
	char text[TIME_TEXT_BYTES];
	int64_t back;

	(void)state;
	time_print(NOW_S, text);
	assert_string_equal(text, "2027-01-15T08:00:00Z");
	assert_true(take_time(bytes_of_string(text), &back));
	assert_int_equal(back, NOW_S);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		if (take_time(bytes_of_string(bad[i]), &back))
			fail_msg("%s", bad[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names_are_dns_labels),
		cmocka_unit_test(test_addresses_are_host_and_port),
		cmocka_unit_test(test_a_token_comes_back_from_its_line),
		cmocka_unit_test(test_a_token_may_be_broken_into_lines),
		cmocka_unit_test(test_a_torn_token_is_told_apart),
		cmocka_unit_test(test_what_is_no_token_is_said_to_be_none),
		cmocka_unit_test(test_a_list_comes_back_from_its_text),
		cmocka_unit_test(test_a_list_that_was_edited_wrongly_names_the_line),
		cmocka_unit_test(test_messages_come_back),
		cmocka_unit_test(test_messages_that_nobody_sends_are_refused),
		cmocka_unit_test(test_a_request_must_be_signed_with_its_own_p256_key),
		cmocka_unit_test(test_a_proof_is_for_one_request_of_one_name_to_one_hub),
		cmocka_unit_test(test_certificates_are_good_for_their_purpose_alone),
		cmocka_unit_test(test_times_are_texts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
