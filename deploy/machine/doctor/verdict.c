/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/verdict.h"

static json_t *encode_text(const char *text)
{
	return text ? out_json_text(bytes_of_string(text)) : NULL;
}

json_t *verdicts_encode(const struct findings *findings)
{
	json_t *array = json_array();

	for (size_t i = 0; i < findings->count; i++) {
		const struct finding *finding = &findings->list[i];

		json_array_append_new(
			array,
			json_pack("{si si sb sb so* so* so* so* so*}", "level", finding->level,
				  "grace", finding->grace_s, "urgent", finding->is_urgent, "cause",
				  finding->is_cause, "where", encode_text(finding->where),
				  "subject", encode_text(finding->subject), "text",
				  encode_text(finding->text), "mend", encode_text(finding->mend),
				  "alert", encode_text(finding->alert)));
	}
	return array;
}

void verdicts_decode(const json_t *array, struct findings *findings)
{
	for (size_t i = 0; i < json_array_size(array); i++) {
		struct finding finding = {0};
		int level, is_urgent, is_cause;

		if (json_unpack(json_array_get(array, i), "{si si sb sb s?s s?s ss s?s s?s}",
				"level", &level, "grace", &finding.grace_s, "urgent", &is_urgent,
				"cause", &is_cause, "where", &finding.where, "subject",
				&finding.subject, "text", &finding.text, "mend", &finding.mend,
				"alert", &finding.alert) ||
		    level < FINDING_OK || level > FINDING_WRONG)
			continue;
		finding.level = (enum finding_level)level;
		finding.is_urgent = is_urgent;
		finding.is_cause = is_cause;
		findings_add(findings, &finding);
	}
}
