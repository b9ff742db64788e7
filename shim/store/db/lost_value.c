/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/lost_value.h"

#include "shim/base/clock.h"
#include "shim/base/err_unlogged.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/base/repeats.h"

#include <pthread.h>

#define MESSAGE_BYTES 512
#define KEY_WORD_BYTES_MAX 300 /* leaves space for the rest of the message */

static bool is_due(const char *cause, const char *revision)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards `repeats`; a leaf */
	static struct repeats repeats;
	uint64_t times;

	pthread_mutex_lock(&lock);
	times = repeats_note(&repeats, clock_now_ns(&clock_system) / NS_PER_MS, cause, revision);
	pthread_mutex_unlock(&lock);
	return times > 0;
}

void lost_value_report(const struct row *row, bool is_placeholder)
{
	const char *cause = is_placeholder ? "was lost to corruption" : "has a checksum mismatch";
	struct buffer word = BUFFER_INIT(KEY_WORD_BYTES_MAX);
	char revision[48], message[MESSAGE_BYTES];
	/* A part of a key must not appear in the command, because it can be another key. */
	bool has_key = row->key.size && !memchr(row->key.data, 0, row->key.size) &&
		       plain_append(&word, PLAIN_WORD, row->key);
	struct bytes key = has_key ? buffer_bytes(&word) : BYTES_LITERAL("KEY");

	snprintf(revision, sizeof(revision), "%lld.%lld", (long long)(row->rev >> REV_SUB_BITS),
		 (long long)(row->rev & REV_SUB_MAX));
	snprintf(message, sizeof(message),
		 "the value of revision %s %s. Run `kedge check`, then try `kedge repair --from "
		 "SNAPSHOT`. If the key stays unreadable, run `kedge repair --give-up %.*s`",
		 revision, cause, (int)key.size, (const char *)key.data);
	buffer_fini(&word);
	fault_unlogged(ERR_DAMAGED, message);
	if (is_due(cause, revision))
		log_error(err_text(ERR_DAMAGED), LOG_STRING("error", message),
			  LOG_BYTES("key", row->key));
}
