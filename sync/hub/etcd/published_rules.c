/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/published_rules.h"

#include "sync/core/limits.h"
#include "sync/etcd/txn.h"

struct bytes published_rules_value(struct bytes file)
{
	return file.size ? file : BYTES_LITERAL("profile: twin\n");
}

void published_rules_init(struct published_rules *rules)
{
	*rules = (struct published_rules){.text = BUFFER_INIT(RULES_FILE_BYTES_MAX),
					  .stored = BUFFER_INIT(RULES_FILE_BYTES_MAX)};
	pthread_mutex_init(&rules->lock, NULL);
}

void published_rules_fini(struct published_rules *rules)
{
	pthread_mutex_destroy(&rules->lock);
	buffer_fini(&rules->text);
	buffer_fini(&rules->stored);
}

void published_rules_set(struct published_rules *rules, struct bytes file)
{
	pthread_mutex_lock(&rules->lock);
	rules->text.size = 0;
	(void)buffer_append(&rules->text, published_rules_value(file));
	pthread_mutex_unlock(&rules->lock);
}

void published_rules_write(struct published_rules *rules, struct etcd_client *client, int64_t lease)
{
	struct kv put = {.key = BYTES_LITERAL(PUBLISHED_RULES_KEY)};
	const struct etcd_txn txn = {.puts = &put, .put_count = 1};
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_txn_answer answer;

	pthread_mutex_lock(&rules->lock);
	if (!bytes_equal(buffer_bytes(&rules->text), buffer_bytes(&rules->stored))) {
		rules->stored.size = 0;
		rules->stored_lease = 0;
		(void)buffer_append(&rules->stored, buffer_bytes(&rules->text));
	}
	pthread_mutex_unlock(&rules->lock);
	put.value = buffer_bytes(&rules->stored);
	if (put.value.size && rules->stored_lease != lease &&
	    etcd_txn(client, &txn, NULL, &answer, problem) == STATUS_OK)
		rules->stored_lease = lease;
}
