/* SPDX-License-Identifier: Apache-2.0 */
/* held_keys.c - decides again on the keys that release 0.3.0 or earlier held.
 *
 * Those releases hold the backup of k3s's bootstrap data at a hub, and list Events and heartbeats
 * as pending.  An upgrade does not change the hash of the rules, so show.c does not visit these
 * keys.  Hubs on one etcd and members of a pair may run different releases, so every start of an
 * engine checks. */
#include "sync/core/engine/apply/oversize.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/review/review.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/rules/site_secrets.h"

struct upgrade_pass {
	struct pass pass;
	bool lacks_memory;
};

static bool is_outdated(const struct stamper *stamper, struct bytes key, struct bytes record)
{
	const struct rule *rule = scope_rule(stamper->scope, key);
	struct held_record held;

	if (!rule || !held_record_decode(record, &held) || held.cause != HELD_UNFIT ||
	    ignore_is_reason(held.why) || oversize_is_held(&held) || unsendable_is_held(&held))
		return false;
	return ignore_is_transient(rule) || (stamper->config.is_hub && rule_is_bootstrap(rule));
}

static bool take_outdated(void *context, struct bytes key, struct bytes record)
{
	struct upgrade_pass *upgrade = context;

	if (is_outdated(upgrade->pass.engine->stamper, key, record))
		upgrade->lacks_memory = !pass_add(&upgrade->pass, key);
	return !upgrade->lacks_memory;
}

static enum err decide_again(struct pass *pass, struct open_key *open)
{
	return show_key(pass->engine, open, false);
}

static void upgrade_done(struct pass *pass, enum err e)
{
	pass->engine->review.has_checked_upgrade = !e;
}

void review_upgrade(struct engine *engine)
{
	static const struct pass_steps steps = {.key = decide_again, .done = upgrade_done};
	struct upgrade_pass *upgrade = pass_new(engine, &steps, sizeof(*upgrade));
	enum err e;

	if (!upgrade)
		return;
	engine->review.has_checked_upgrade = true;
	e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), take_outdated, upgrade);
	pass_end(&upgrade->pass,
		 upgrade->lacks_memory ? fault(ERR_NOMEM, "the keys of a pass") : e);
}
