/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/inspect/inspect_rig.h"

#include "sync/inspect/internal.h"

#include "shim/app/serve/answers.h"

#include "sync/core/rules/gates.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define WORDS_MAX 32

/* --- two sites and a person at each ----------------------------------------------------------- */

struct engine_rig rig;
struct inspect *inspects[2];

static bool site_name(void *context, const struct site *site, char *name, size_t size)
{
	(void)context;
	for (size_t i = 0; i < 2; i++) {
		struct actor self = engine_self(rig.sites[i].engine);

		if (memcmp(&self.site, site, sizeof(*site)) != 0)
			continue;
		snprintf(name, size, "%s", i == HUB ? "hub" : "berlin");
		return true;
	}
	return false;
}

void begin_inspect(size_t site)
{
	struct inspect_config config = {.engine = rig.sites[site].engine,
					.store = rig.sites[site].store,
					.site_name = site_name};

	assert_int_equal(inspect_new(&config, &inspects[site]), ERR_OK);
}

struct store_reader *next_reader(size_t site)
{
	if (!inspects[site]->store_reader)
		assert_false(
			store_reader_new(rig.sites[site].store, &inspects[site]->store_reader));
	return inspects[site]->store_reader;
}

void begin(void)
{
	rig_new(&rig, 2, true);
	begin_inspect(HUB);
	begin_inspect(BERLIN);
}

static struct rules *gate_rules[2];

void set_gates(size_t site, const char *yaml)
{
	char problem[RULES_PROBLEM_BYTES], text[2048];

	snprintf(text, sizeof(text), "gates: %s", yaml);
	inspect_free(inspects[site]);
	rig_stop(&rig.sites[site]);
	rules_free(gate_rules[site]);
	gate_rules[site] = NULL;
	if (rules_parse(bytes_of_string(text), &gate_rules[site], problem))
		fail_msg("%s", problem);
	rig.sites[site].config.ledger.gates = rules_gates(gate_rules[site], bytes_of(NULL, 0));
	rig_start(&rig.sites[site]);
	begin_inspect(site);
}

void end(void)
{
	inspect_free(inspects[HUB]);
	inspect_free(inspects[BERLIN]);
	rig_free(&rig);
	for (size_t i = 0; i < 2; i++) {
		rules_free(gate_rules[i]);
		gate_rules[i] = NULL;
	}
}

char answer[ANSWER_BYTES_MAX];
enum answer_status status;
static unsigned answers;

static void on_answer(void *context, enum answer_status answered, struct bytes bytes)
{
	(void)context;
	assert_true(bytes.size < sizeof(answer));
	memcpy(answer, bytes.data, bytes.size);
	answer[bytes.size] = 0;
	status = answered;
	answers++;
}

const char *ask(size_t site, const char *question)
{
	static char text[1024];
	struct control_request request = {0};
	char *words[WORDS_MAX];
	int count = 0;
	unsigned before = answers;

	snprintf(text, sizeof(text), "%s", question);
	for (char *rest = text, *at; (at = strtok_r(rest, " ", &rest));) {
		assert_true(count < WORDS_MAX);
		words[count++] = at;
	}
	if (!request_parse(request_types, words, count, &request, answer)) {
		status = ANSWER_FAILED;
		return answer;
	}
	if (!strcmp(request.type->name, "wait"))
		request.question.action =
			request.waits_for_delivery ? QUESTION_DELIVERED : QUESTION_VISIBLE;
	inspect_ask(inspects[site], &request.question, on_answer, NULL);
	if (answers == before)
		rig_settle(&rig);
	assert_int_equal(answers, before + 1);
	if (getenv("INSPECT_VERBOSE"))
		printf("$ kedge %s\n%s(status %d)\n\n", question, answer, (int)status);
	return answer;
}

void says(const char *text)
{
	if (!strstr(answer, text))
		fail_msg("no \"%s\" in:\n%s", text, answer);
}

void says_row(const char *text)
{
	static char squeezed[ANSWER_BYTES_MAX];
	size_t size = 0;

	for (const char *at = answer; *at; at++)
		if (*at != ' ' || at[1] != ' ')
			squeezed[size++] = *at;
	squeezed[size] = 0;
	if (!strstr(squeezed, text))
		fail_msg("no \"%s\" in:\n%s", text, answer);
}

void says_not(const char *text)
{
	if (strstr(answer, text))
		fail_msg("there is \"%s\" in:\n%s", text, answer);
}

/* Both write what they do not see of each other. */
void meet(void)
{
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	rig_expect_equal(&rig);
}

void part(void)
{
	rig_disconnect(&rig, HUB, BERLIN);
}

/* --- objects ---------------------------------------------------------------------------------- */

const char *deployment(unsigned generation, unsigned replicas, const char *image, const char *tier)
{
	static char text[2048];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"Deployment\",\"apiVersion\":\"apps/"
		 "v1\",\"metadata\":{\"name\":\"web\","
		 "\"namespace\":\"shop\",\"uid\":\"u1\",\"generation\":%u,\"creationTimestamp\":"
		 "\"2026-01-01T00:00:00Z\",\"labels\":{\"tier\":\"%s\"}},\"spec\":{\"replicas\":%u,"
		 "\"selector\":{},\"template\":{\"spec\":{\"containers\":[{\"name\":\"app\","
		 "\"image\":\"%s\"},{\"name\":\"log\",\"image\":\"log:1\"}]}}}}",
		 generation, tier, replicas, image);
	return text;
}

const char *config_map(const char *uid, const char *color, const char *size)
{
	static char text[1024];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"app\","
		 "\"namespace\":\"shop\",\"uid\":\"%s\",\"creationTimestamp\":"
		 "\"2026-01-01T00:00:00Z\"},\"data\":{\"color\":\"%s\",\"size\":\"%s\"}}",
		 uid, color, size);
	return text;
}

/* A deployment that the hub made and both changed apart: other images, other labels. */
void two_images(void)
{
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	meet();
	part();
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:hub", "web-hub"));
	rig.now_ms += 5000;
	rig_put(&rig.sites[BERLIN], WEB, deployment(2, 1, "app:berlin", "web-berlin"));
	meet();
}

json_t *parsed(void)
{
	json_t *tree = json_loads(answer, 0, NULL);

	if (!tree)
		fail_msg("no JSON:\n%s", answer);
	return tree;
}

size_t count_in(const char *list)
{
	json_t *tree = parsed();
	size_t count = json_array_size(json_object_get(tree, list));

	json_decref(tree);
	return count;
}

void expect_counts(size_t site, int64_t open, int64_t quiet, int64_t held)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(rig.sites[site].engine, &counts), ERR_OK);
	assert_int_equal(counts.open, open);
	assert_int_equal(counts.quiet, quiet);
	assert_int_equal(counts.held, held);
}
