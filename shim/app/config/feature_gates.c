/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/feature_gates.h"

#include "shim/app/config/config_values.h"

#include <stdio.h>
#include <string.h>

#define WORD_BYTES 128 /* longer than any known name */

static const char *const gates[] = {
	"AllAlpha",
	"AllBeta",
	"CompactHashCheck",
	"FastLeaseKeepAlive",
	"InitialCorruptCheck",
	"LeaseCheckpoint",
	"LeaseCheckpointPersist",
	"PriorityRequest",
	"SetMemberLocalAddr",
	"StopGRPCServiceOnDefrag",
	"TxnModeWriteWithSharedBuffer",
};

static bool is_gate(const char *name)
{
	for (size_t i = 0; i < sizeof(gates) / sizeof(*gates); i++)
		if (!strcmp(gates[i], name))
			return true;
	return false;
}

/* Copies the word without the surrounding white space. */
static void copy_word(const char *text, size_t size, char word[WORD_BYTES])
{
	while (size && strchr(" \t\r\n", *text)) {
		text++;
		size--;
	}
	while (size && strchr(" \t\r\n", text[size - 1]))
		size--;
	snprintf(word, WORD_BYTES, "%.*s", (int)size, text);
}

static bool check_one(const char *text, size_t size, char *problem, size_t problem_bytes)
{
	const char *equals = memchr(text, '=', size);
	size_t name_size = equals ? (size_t)(equals - text) : size;
	char name[WORD_BYTES], value[WORD_BYTES] = "";
	bool is_on;

	copy_word(text, name_size, name);
	if (!equals && !*name)
		return true;
	if (!equals) {
		snprintf(problem, problem_bytes, "missing bool value for %s", name);
		return false;
	}
	copy_word(equals + 1, size - name_size - 1, value);
	if (!is_gate(name))
		snprintf(problem, problem_bytes, "unrecognized feature gate: %s", name);
	else if (!bool_parse(value, &is_on))
		snprintf(problem, problem_bytes, "invalid value of %s=%s", name, value);
	else
		return true;
	return false;
}

bool feature_gates_check(const char *text, char *problem, size_t problem_bytes)
{
	while (*text) {
		size_t size = strcspn(text, ",");

		if (!check_one(text, size, problem, problem_bytes))
			return false;
		text += size + (text[size] == ',');
	}
	return true;
}
