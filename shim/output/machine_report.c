/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/machine_report.h"

#include "shim/base/plain.h"
#include "shim/base/problem_list.h"
#include "shim/output/problems.h"

#include <string.h>

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"
#define OMITTED_MAX 1000000
#define OMITTED_BYTES sizeof(",\"omitted\":1000000")
#define FNV_OFFSET UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

const char *machine_report_text(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? text : "";
}

/* --- cleaning --------------------------------------------------------------------------------- */

static size_t encoded_size(const json_t *value)
{
	return json_dumpb(value, NULL, 0, JSON_COMPACT);
}

static bool is_word(const char *text, const char *alphabet, size_t bytes_max)
{
	size_t size = strspn(text, alphabet);

	return size && size <= bytes_max && !text[size];
}

static json_t *clean_text(const json_t *object, const char *name, size_t bytes_max)
{
	struct bytes text = bytes_of_string(machine_report_text(object, name));
	char clean[MACHINE_REPORT_TEXT_BYTES_MAX + 1];

	plain_copy(clean, bytes_max + 1, PLAIN_TEXT, &text);
	return json_string(clean);
}

/* A later version may have more severities. */
static enum severity severity_of(const json_t *finding)
{
	enum severity severity = severity_named(machine_report_text(finding, "severity"));

	return severity == SEVERITY_NONE ? SEVERITY_UNKNOWN : severity;
}

static json_t *clean_finding(const json_t *finding)
{
	const char *alert = machine_report_text(finding, "alert");
	bool is_from_server = !strcmp(machine_report_text(finding, "source"), "server");

	if (!is_word(alert, LETTERS, PROBLEM_NAME_BYTES - 1))
		alert = problem_kinds[PROBLEM_MACHINE_CHECK].name;
	return json_pack("{ss ss so ss so so so*}", "alert", alert, "severity",
			 severity_name(severity_of(finding)), "subject",
			 clean_text(finding, "subject", MACHINE_REPORT_NAME_BYTES_MAX), "source",
			 is_from_server ? "server" : "machine", "says",
			 clean_text(finding, "says", MACHINE_REPORT_TEXT_BYTES_MAX), "do",
			 clean_text(finding, "do", MACHINE_REPORT_TEXT_BYTES_MAX), "is-cause",
			 problem_is_cause(finding) ? json_true() : NULL);
}

/* Sets *room to 0 at the first finding that does not fit. */
static bool add_findings(json_t *kept, const json_t *findings, enum severity severity, size_t *room)
{
	for (size_t i = 0; *room && i < json_array_size(findings); i++) {
		const json_t *finding = json_array_get(findings, i);
		json_t *clean;
		size_t size;

		if (severity_of(finding) != severity)
			continue;
		clean = json_is_object(finding) ? clean_finding(finding) : NULL;
		if (!clean)
			return false;
		size = encoded_size(clean) + 1;
		if (size > *room || json_array_size(kept) == MACHINE_REPORT_FINDINGS_MAX) {
			json_decref(clean);
			*room = 0;
		} else if (json_array_append_new(kept, clean)) {
			return false;
		} else {
			*room -= size;
		}
	}
	return true;
}

static bool copy_findings(json_t *clean, const json_t *report)
{
	const json_t *findings = json_object_get(report, "findings");
	json_int_t omitted = json_integer_value(json_object_get(report, "omitted"));
	size_t room = MACHINE_REPORT_BYTES_MAX - OMITTED_BYTES - encoded_size(clean);
	json_t *kept = json_object_get(clean, "findings");

	if (!json_is_array(findings) || omitted < 0 || omitted > OMITTED_MAX)
		return false;
	for (enum severity severity = SEVERITY_CRITICAL; severity < SEVERITY_NONE; severity++)
		if (!add_findings(kept, findings, severity, &room))
			return false;
	omitted += (json_int_t)(json_array_size(findings) - json_array_size(kept));
	if (omitted > OMITTED_MAX)
		omitted = OMITTED_MAX;
	return !omitted || !json_object_set_new(clean, "omitted", json_integer(omitted));
}

static bool copy_opaque(json_t *clean, const json_t *report, const char *name)
{
	const json_t *value = json_object_get(report, name);

	if (!json_is_object(value) || encoded_size(value) > MACHINE_REPORT_OPAQUE_BYTES_MAX)
		return true;
	return !json_object_set_new(clean, name, json_deep_copy(value));
}

json_t *machine_report_clean(const json_t *report)
{
	const char *id = machine_report_text(report, "machine-id");
	json_t *clean;

	if (!is_word(id, LETTERS DIGITS "-", MACHINE_REPORT_NAME_BYTES_MAX))
		return NULL;
	clean = json_pack("{so ss so s[]}", "machine",
			  clean_text(report, "machine", MACHINE_REPORT_NAME_BYTES_MAX),
			  "machine-id", id, "version",
			  clean_text(report, "version", MACHINE_REPORT_NAME_BYTES_MAX), "findings");
	if (clean && copy_opaque(clean, report, "waiting") &&
	    copy_opaque(clean, report, "promotion") && copy_findings(clean, report))
		return clean;
	json_decref(clean);
	return NULL;
}

/* --- comparing -------------------------------------------------------------------------------- */

static int hash_bytes(const char *data, size_t size, void *context)
{
	uint64_t *hash = context;

	for (size_t i = 0; i < size; i++)
		*hash = (*hash ^ (uint8_t)data[i]) * FNV_PRIME;
	return 0;
}

static void hash_member(uint64_t *hash, const json_t *object, const char *name)
{
	const char *text = machine_report_text(object, name);

	hash_bytes(text, strlen(text) + 1, hash);
}

/* Skips each word with a digit, and the word after a plain number, because "59 seconds" becomes
 * "1 minute". */
static void hash_prose(uint64_t *hash, const char *text)
{
	bool is_unit = false;

	while (*text) {
		size_t size = strcspn(text, " ");
		bool is_figure = strcspn(text, DIGITS) < size;

		if (!is_figure && !is_unit)
			hash_bytes(text, size, hash);
		is_unit = is_figure && strspn(text, DIGITS "(.,") == size &&
			  strchr(DIGITS, text[size - 1]);
		text += size + strspn(text + size, " ");
	}
}

static uint64_t finding_identity(const json_t *finding)
{
	uint64_t hash = FNV_OFFSET;

	hash_member(&hash, finding, "alert");
	hash_member(&hash, finding, "subject");
	hash_member(&hash, finding, "severity");
	return hash;
}

uint64_t machine_report_digest(const json_t *report)
{
	const json_t *findings = json_object_get(report, "findings");
	const json_t *promotion = json_object_get(report, "promotion");
	uint64_t digest = FNV_OFFSET + (json_object_get(report, "waiting") != NULL);

	hash_member(&digest, report, "machine");
	hash_member(&digest, report, "machine-id");
	hash_member(&digest, report, "version");
	if (promotion)
		json_dump_callback(promotion, hash_bytes, &digest, JSON_COMPACT | JSON_SORT_KEYS);
	for (size_t i = 0; i < json_array_size(findings); i++) {
		const json_t *finding = json_array_get(findings, i);
		uint64_t hash = finding_identity(finding);

		hash_prose(&hash, machine_report_text(finding, "says"));
		hash_prose(&hash, machine_report_text(finding, "do"));
		digest += hash;
	}
	return digest ? digest : 1;
}

uint64_t machine_report_findings_mask(const json_t *report, enum severity severity)
{
	const json_t *findings = json_object_get(report, "findings");
	uint64_t mask = 0;

	for (size_t i = 0; i < json_array_size(findings); i++) {
		const json_t *finding = json_array_get(findings, i);

		if (severity_of(finding) == severity)
			mask |= UINT64_C(1) << (finding_identity(finding) >> 58);
	}
	return mask;
}
