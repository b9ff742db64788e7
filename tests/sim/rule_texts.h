/* SPDX-License-Identifier: Apache-2.0 */
/* rule_texts.h - the rules that simulated sites have: the same keys travel
 * under all of them, both ways, and other values win. */
#ifndef TESTS_SIM_RULE_TEXTS_H
#define TESTS_SIM_RULE_TEXTS_H

#define RULES_FIRST                                                                                \
	"profile: twin\n"                                                                          \
	"rules:\n"                                                                                 \
	"  - {key: events, flow: both}\n"

#define RULES_SECOND                                                                               \
	"profile: twin\n"                                                                          \
	"rules:\n"                                                                                 \
	"  - {key: events, flow: both}\n"                                                          \
	"  - {key: deployments, winners: {\"*\": lww}}\n"                                          \
	"  - {key: configmaps, existence: update-wins, winners: {\"*\": cloud}}\n"                 \
	"  - {key: minions, existence: delete-wins, coalesce-seconds: 5}\n"                        \
	"  - {key: example.com/widgets, winners: {status: cloud}}\n"

#define RULES_THIRD                                                                                \
	"profile: twin\n"                                                                          \
	"rules:\n"                                                                                 \
	"  - {key: events, flow: both}\n"                                                          \
	"  - {key: deployments, winners: {spec: cloud, metadata.labels: lww, "                     \
	"status: site}}\n"                                                                         \
	"  - {key: example.com/widgets, atomic: true, identity: cloud, coalesce-seconds: 10}\n"    \
	"  - {key: configmaps, identity: lww, winners: {data: site}}\n"

/* What one site lets nobody else write. */
#define RULES_GATES                                                                                \
	"gates:\n"                                                                                 \
	"  breaker: {cluster-scoped-deletes: 0, hold-last-node: false}\n"                          \
	"  others-may-not-write:\n"                                                                \
	"    - {kinds: [configmaps, nodes]}\n"

/* One site where much waits for a person: what came while it was cut off, each second delete. */
#define RULES_WAITS                                                                                \
	"gates:\n"                                                                                 \
	"  on-reconnect: hold\n"                                                                   \
	"  breaker: {deletes: 1, percent: 1}\n"

#endif
