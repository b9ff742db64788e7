/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/refusal.h"

#include <string.h>

/* The first matching row applies. */
static const struct {
	enum status status;
	enum etcd_refusal refusal;
	const char *text; /* empty: the code is enough */
} rows[] = {
	{STATUS_UNAVAILABLE, ETCD_UNREACHABLE, ""}, /* also from a learner of etcd 3.5 */
	{STATUS_DEADLINE_EXCEEDED, ETCD_UNREACHABLE, ""},
	{STATUS_PERMISSION_DENIED, ETCD_DENIED, ""},
	{STATUS_UNAUTHENTICATED, ETCD_NEEDS_LOGIN, ""},
	{STATUS_FAILED_PRECONDITION, ETCD_LEARNER, "learner"},
	{STATUS_FAILED_PRECONDITION, ETCD_HAS_NO_USERS, "authentication is not enabled"},
	{STATUS_RESOURCE_EXHAUSTED, ETCD_FULL, "space exceeded"},
	{STATUS_RESOURCE_EXHAUSTED, ETCD_OVERLOADED, "too many requests"},
	{STATUS_RESOURCE_EXHAUSTED, ETCD_TOO_LARGE, "larger than max"}, /* from its gRPC layer */
	{STATUS_INVALID_ARGUMENT, ETCD_TOO_LARGE, "too large"},
	{STATUS_INVALID_ARGUMENT, ETCD_TOO_LARGE, "too many operations"},
	{STATUS_INVALID_ARGUMENT, ETCD_NEEDS_LOGIN, "revision of auth store is old"},
	{STATUS_INVALID_ARGUMENT, ETCD_NEEDS_LOGIN, "user name is empty"},
};

/* etcd passes some errors on without a code of their own.  Then only the text can decide. */
static bool matches(enum status status, const char *text, size_t row)
{
	if (status == STATUS_UNKNOWN)
		return rows[row].text[0] && strstr(text, rows[row].text);
	return status == rows[row].status && strstr(text, rows[row].text);
}

enum etcd_refusal etcd_refusal_of(enum status status, const char *text)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (matches(status, text, i))
			return rows[i].refusal;
	if (status == STATUS_UNKNOWN && strstr(text, "invalid auth token"))
		return ETCD_NEEDS_LOGIN;
	return ETCD_REFUSAL_OTHER;
}
