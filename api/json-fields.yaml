# SPDX-License-Identifier: Apache-2.0
# The fields of kedge's JSON output. `tests/docs/reference/run.py --write` generates the tables of
# docs/reference/json-output.md from this file, so links are relative to that page.
#
# Each output names the source files that build it. The test fails if one of them writes a field that is not described
# here, or if none of them has a field that is. A nested field may be named in backticks in the text of its parent.

# Names that appear only in text output, or only in the reports that hubs exchange.
not-in-output:
  deploy/machine/doctor/report_send.c: [alert, do, findings, places, repeat-s, says, severity, subject]
  shim/app/pair/paired_report.c: [other-member]
  shim/app/serve/status_report.c: [more-problems]
  sync/hub/etcd/hub_peers.c: [advertise, rules, shares-pauses]
  sync/hub/fleet_rows.c: [for-hubs, health, seen-ms]
  sync/service/status_text.c: [invited, linked, not-shown, problems]

outputs:
  Errors:
    sources: [shim/app/serve/answers.c, sync/inspect/reply.c]
    tables:
      errors:
        error: The operation that failed, and the cause
        mend: The remedy, if there is one
        usage: After an invalid request, a list with the command that prints the help

  kedge status:
    sources: [shim/app/serve/answers.c, shim/app/serve/status_report.c, shim/output/problems.c,
              shim/app/pair/paired_report.c, sync/host/held_summary.c, sync/twin/client/hub_client.c,
              sync/host/rule_warnings.c, sync/host/site_status.c, sync/hub/etcd/hub_peers.c, sync/inspect/reply.c,
              sync/service/conflicts.c, sync/service/pod_access.c, sync/service/status.c, sync/hub/fleet_rows.c,
              sync/service/api_access.c]
    tables:
      status:
        version, data-dir: The server's release and data directory
        revision: The current revision
        compacted: The revision of the last compaction, or -1 if there was none
        keys, database-bytes: The number of keys and the size of the database
        alarms: The etcd alarms that are raised
        writes, cause, because, do: >-
          Present while writes are refused: `refused`, the [cause](../alerts.md#kedgecommitsfail), an explanation and
          the remedy
        kept-volumes: >-
          The [kept volumes](deletions.md#kept-volumes), each with `volume`, `claim`, `size` and `until`, and at a hub
          with `site`. A hub on etcd lists those of the sites that it serves.
        more-kept-volumes: Present if a hub has not read all twins. `--site` selects one.
        free-a-volume, keep-it-for-good: The commands for a kept volume, if there is one
        problems: The list of current [problems](#problems)
        problems-omitted: The number of problems that did not fit into 4 MiB, if there are any
        needs-operator: True if a problem has the severity `warning` or `critical`
        pair: In a pair, an older one-line summary of this member's role
        pair-status: >-
          In a pair, the object that [`kedge pair status`](#kedge-pair-status) prints. Its connection details may be 1 s
          old.
        sync: Present if sync is off, with the reason
        role: >-
          `hub` or `site`
        rule-warnings: The list of [warnings about the rule file](sync-rules.md#warnings), if there are any
        sites: At a hub, one [row](#rows-for-sites-and-peers) for each site
        peers: At a site, one [row](#rows-for-sites-and-peers) for its hub
      problems:
        alert: The name of the corresponding [alert](../alerts.md), or an empty string for a notice without one
        severity: >-
          `critical`, `warning`, `info`, or `unknown` if a check could not run
        says, do: The description and the remedy
        site: The site that the problem concerns, if any
        machine: The machine of that site that has reported the problem, if any
        subject: The subject under which `kedge doctor` lists the problem, if it has its own
        source: >-
          `machine` if the periodic checks of the machine have found the problem, and otherwise absent
        is-cause: >-
          `true` for a problem to solve first (a wrong clock, a changed address or a lost database file), and otherwise absent
        condition: >-
          For a problem of a pair, the name of the [condition](../internals/pair-protocol.md#conditions). Some other problems
          have `refused` (the hub refuses this site), `identity-missing` (the data directory lacks the identity of its
          database), `clients-wait` (a large merge is under way),
          `join-waiting`, `join-refused`, `duplicate` (a second
          machine has a site's identity) or `not-replicated`.
      fields at a site:
        site, profile: The site's name and profile
        hub: >-
          `linked` (connected), `dialling` (connecting), or another state of the connection to the hub
        next-attempt: A text that says when the site connects again. Present only if that is more than 10 s away.
        failed-step: >-
          While disconnected, the [step that failed](../how-to/manage-sites.md#find-out-why-a-site-cannot-connect):
          `dns`, `proxy`, `tcp`, `tls` or `admission`. Absent while sync is paused, and right after an established
          connection was lost.
        hub-manages: The namespaces to which the site [limits its hub](../how-to/limit-the-hub.md), if it does
        known-addresses: The hub's addresses in the order in which the site tries them, if there are several
        proxy: The address of the HTTP proxy in use
        etcd-prefix: The key prefix under which the site found its Kubernetes objects
        nothing-travels: >-
          The reason why no objects are replicated (text: `not-replicating`)
        certificate-expires: When the site's sync certificate expires
        api-credential: >-
          The state of [kedge's credential for the site's API server](security-details.md#the-api-credential):
          `ready`, `requested`, `none` or `off`. Absent at a follower.
        pod-access, pod-access-namespaces, pod-access-sessions: >-
          The two options in effect, and the number of open sessions. Absent if pod access is off.
        pod-access-problem: Why pod access cannot work, and the remedy
      fields at a hub:
        sync-listen: The address on which the hub accepts sites
        twin-store: >-
          How commands reach the store that has the twins: `endpoints`, and with TLS the paths `cacert`, `cert` and `key`
        sync-advertise: The option of that name, if it is set
        hub: At a hub on etcd, the hub's name
        etcd: At a hub on etcd, `good` (healthy), `not asked yet`, or the error
        complete: >-
          False if the output lacks data, because the hub cannot use its etcd, cannot read a site, or does not serve all
          sites that a list covers. The field also appears in `peers`, `conflicts`, `pending` and `diff`. If it is
          false, `status --check`, `peers`, `diff` and the lists print their output and exit with status 1.
        warning: The reason why the output is incomplete
        other-hubs: The `sites`, `conflicts` and `held` counts of each other `hub`
        unreadable-sites: The sites whose data the hub cannot read
        rules-differ: Present while the hubs have different rule files
        addresses-differ: Present while the hubs have different values of `sync-advertise`
        stray-key: A message that names a key in etcd that belongs to no site
        etcd-restored, after-restore: The time of an unconfirmed restore of etcd, and what to do
      rows for sites and peers:
        site, peer: The site's name. At a site, `peer` is `hub`.
        hub: With several hubs, the hub that serves the site
        status: The [state of replication](#replication-states)
        state: An older form of `status`
        engine, failure: The state of the sync engine, normally `ready`, and the cause if it has failed
        hub-addresses: >-
          Whether the site has [the hub's addresses](../how-to/reach-the-hub.md#change-the-hubs-addresses): `current`,
          `outdated` or `unknown`. Absent at a single hub that advertises nothing.
        invited: True while the site has a token that it has not used
        paused: True while sync is paused
        link, linked-since: The peer's address, and when the connection was established
        lag-revisions: The number of this server's revisions that the peer has not acknowledged
        lag-ms: The age of the backlog of a connected or stalled peer, across reconnects
        last-even: When both sides were last in sync
        partial-twin: At a hub, true while the twin may have only a part of the site's last changes
        never-synced: At a hub, true until the site has completed its first sync
        conflicts: The number of keys with open conflicts
        held: The number of keys with changes that are pending approval or cannot be applied
        site-holds: >-
          At a hub, the `count` of changes that the site itself holds, and when it `reported` them. `key`, `key-count`,
          `reason` and `why` describe the oldest entry of [`held-at-sites`](#kedge-pending-list).
        lost-edits: >-
          The `count` of objects with [lost edits](../alerts.md#kedgeeditlost) that nobody has acknowledged, the `key`
          of the oldest loss, and `since` when it exists
        deletions-pending: For a site at another hub, the number of deletions that the breaker holds
        held-at-site, site-problems, namespaces: >-
          For a site at another hub, the number of changes that the site holds, the problems that it reports, and its
          namespace filter
        hub-manages: For a site at another hub, what the site lets its hub change
        service-ranges: For a site at another hub, the ranges of cluster IPs that the site reports
        roots, compared: Whether the state hashes were `equal` or `DIFFERENT` at the last comparison, and its time
        stalled, stalled-ms, stalled-why: >-
          The [cause of a stall](../alerts.md#kedgesyncstalled), its duration and an explanation
        waits-for: What replication is waiting for, such as free space at the peer
        mismatched-keys: >-
          Up to eight keys that [differ because of damage](../alerts.md#kedgesitesdiffer)
        mismatches: For a site at another hub, the number of such keys
        too-large-for-peer: The key that is [too large for the peer](../alerts.md#kedgekeytoolarge)
        too-large-for-etcd: >-
          The number of objects that are [too large for the hub's etcd](../alerts.md#kedgeobjecttoolargeforetcd)
        too-large-for-sync: >-
          Up to eight keys whose value at the hub [exceeds the limit](limits.md#sites) and is not sent to the site
        conflicts-too-large: >-
          Up to eight keys whose conflicting versions [exceeded the limit](limits.md#sites) in the last 24 hours, so
          that some of them moved to the conflict journal
        not-replicated: >-
          The number of objects in the twin that [do not reach the
          site](../reference/twins.md#find-objects-that-do-not-reach-the-site), up to 50
        not-replicated-objects: >-
          The `key`, the `cause` and the explanation `why` of each. It is absent for a site at another hub, and after
          the first 2 MiB of the output.
        kept-out, kept-out-at: A second machine with the site's identity that was rejected as a duplicate, and when

  kedge pair status:
    sources: [shim/app/pair/paired_report.c, shim/app/pair/hub_promotion.c]
    tables:
      pair status:
        member: >-
          `first` or `second`
        state: This member's [role](#roles)
        peer-state: The other member's role, or `disconnected`
        serves: True if this member serves clients
        replication: >-
          `in sync`, `catching up`, `not in sync` or `disconnected`
        revision: This member's revision
        waiting: >-
          At a site that has had no leader for 20 s: the ID of the `pair`, the `member`, its `epoch` and `revision`, the
          `state` that a [promotion from the hub](../how-to/reconfigure-a-pair.md#promote-a-member-from-the-hub) must name,
          and the expected `verdict`, which is `granted` or a reason for a refusal
        promotion: >-
          The `id` and `verdict` of the hub's latest request. With `sync-hub-promotion`, also `pair`, `member` and
          `epoch`, unless the member waits.
        lag-revisions: At a leader with a follower in sync, the revisions that the follower has not confirmed yet
        copied-rows: The progress of a full copy
        behind: True if this member is known to be behind the other
        epoch: A number that grows at each failover and switchover
        policy: >-
          `safe` or `available`
        other-address, paths, round-trip-us: >-
          The other member's address, the number of connections to it, and the round-trip time in microseconds
        connection: The last error of the replication link
        witness-state: >-
          `none`, `available`, `unavailable` or `not contacted yet`
        witness-address, witness-epoch: The witness's address, and the epoch that it has recorded
        last-event, last-event-at: The last change of state, and its time
        conditions: >-
          The current conditions, in the format of [problems](#problems): `condition`, `severity`, `alert`, `says` and
          `do`
        needs-operator: True if a condition has the severity `warning` or `critical`
        kept-files: >-
          Databases that kedge has kept, each with `path`, `kind` (`diverged` or `unconfirmed`), `bytes` and `saved`
        box, role, other, turn: Older forms of `member`, `state`, `peer-state` and `epoch`
        witness, because, problem: >-
          Older descriptions of the witness's state, of the most important condition, and of a fault

  kedge peers:
    sources: [sync/host/site_status.c, sync/service/status.c]
    tables:
      peers:
        peers: One object for each connection
        peer, link, linked-since, status, state, lag-revisions, lag-ms: >-
          As in the [rows of the status](#rows-for-sites-and-peers)
        certificate: The serial number of the peer's certificate
        messages-sent, messages-received: The number of sync messages
        payload-bytes-sent, payload-bytes-received: The size of these messages
        wire-bytes-sent, wire-bytes-received: The size of the frames that carried them
        network-bytes-sent, network-bytes-received: >-
          The [IP traffic](../how-to/manage-sites.md#use-a-metered-link) with this peer since the server started, over
          all connections
        metered: Whether the site has the option `sync-metered`
        queued-bytes: The bytes that are queued for sending
        windows-sent, windows-received: The number of batches of changes
        comparisons: The number of state comparisons, including full resyncs

  kedge site list:
    sources: [sync/enrol/print.c]
    tables:
      site list:
        name, profile, namespaces: >-
          The site's name, its profile, and the namespaces that the hub replicates (empty for all)
        state: >-
          `invited`, `joined` or `removed`
        cluster: The ID of the cluster whose data the site shares
        added, joined: When the site was added, and when it joined
        tokenExpires, certificateExpires: When its join token and its certificate expire
        hubAddresses: The site's `hub-addresses` in `kedge status`, if the hub is running
        key, serial: The fingerprint of the site's key, and the serial number of its certificate

  kedge conflicts list:
    sources: [sync/inspect/conflicts_list.c, sync/inspect/journal.c, sync/service/conflicts.c]
    tables:
      conflicts list:
        conflicts: One object for each conflict
        key: The object, as `RESOURCE/NAMESPACE/NAME`
        state: The [state of the conflict](#conflict-states)
        columns: The fields in conflict. `the object` stands for the whole object.
        siblings: The number of conflicting versions
        sites, written: The sites that wrote these versions, and the time of the newest
        shown: The sites whose versions are effective
        id, closed, by: >-
          For a superseded value: its ID for `kedge conflicts restore`, and when and by which site it was superseded
        release: >-
          The name of a [Helm release](../how-to/resolve-conflicts.md#repair-a-helm-release) that both sides have
          changed. The entry has its time in `since`, and the remedy in `why`.
        more: If the list was cut off, the flag that continues it

  kedge conflicts show:
    sources: [sync/inspect/conflicts_show.c, sync/inspect/journal.c, sync/inspect/values.c]
    tables:
      conflicts show:
        key, state: The object, and the state of its conflict
        columns: One object for each field in conflict
        column, siblings: The name of the field, and its conflicting versions
        site, written: The writer of a version, as `SITE@REVISION`, and the time of the write
        shown, because: Whether the version is effective, and the reason if it is not
        value, bytes: The value and its size. The values of Secrets require `--full`.
        absent: True if this version of an object that wins as a whole lacks the field. There is no `value` then.
        held: Why a change of the object is pending, if one is
        resent: A note that a write to the object may be from before a rollback
        more: A note that a list was cut off
        quiet: Fields that were written concurrently but need no decision
        note: Why a value conflicts as a whole instead of field by field
        objects, differences: >-
          Objects that were created concurrently with the same name, and the fields in which they differ. With `--full`,
          each has its content in `object`.
        uid, creator, fields: The UID of each such object, the write that created it, and its number of fields
        field: The path of each difference
        closed: The superseded values, each with its `id`, and the site `by` which it was superseded

  kedge conflicts explain:
    sources: [sync/inspect/conflicts_explain.c]
    tables:
      conflicts explain:
        key, columns: The object, and one entry for each field in conflict
        column, shown: The name of the field, and its effective version
        held: Why a change of the object is pending, if one is
        not-combined: Why the two changes are not [combined](sync-rules.md#combinations)
        rule, because: The rule that applies, and why that version won
        changes: The ways to change the outcome

  kedge pending list:
    sources: [sync/inspect/conflicts_list.c, sync/inspect/pending.c, sync/inspect/pending_at_site.c]
    tables:
      pending list:
        pending: One object for each pending change
        key, since, why: The object, since when the change has been pending, and the reason
        approve: >-
          The effect of an approval: `creates it`, `changes it` or `deletes it`
        held-at-sites, decisions: At a hub, the changes that its sites hold, and the decisions that it has sent to them
      held at sites:
        site, count: >-
          The site, and the number of changes. An entry without `key` counts the changes that the site has not named.
        examples: Up to three of the keys, if `key` is their namespace, their definition or their common prefix
        reason: >-
          `cascading-deletion` (a namespace or a definition), `mass-deletion`, `gate`, `cannot-apply` (including write
          restrictions) or `unknown`
        id, hub-may-decide, do: The value for `--id`, whether the site accepts a decision, and the next step
        reported, stale: When the report last changed, and a note with its age while the site is disconnected
        decision, decided: >-
          `approve` or `reject`, and the time of the command
        outcome, applied: >-
          The [outcome](../how-to/resolve-conflicts.md#decide-from-the-hub), and the number of changes to which the site
          applied the decision

  kedge undelete:
    sources: [sync/undo/undelete.c]
    tables:
      undelete:
        deleted: Without a key or `--all`, one object for each deleted object, the newest first
        id, key, deleted-at: The ID of the deletion, the object, and the time
        more: Present if the list was cut off
        restored, skipped: The objects that were restored or left out, each with its `key` and a `note`
        object: In a dry run for one key, the object as it would be written

  kedge diff:
    sources: [sync/inspect/diff.c]
    tables:
      diff:
        peer, linked, last-even: The peer, whether it is connected, and when both sides were last in sync
        there: The changes that have not reached the peer yet
        here: The changes that are pending approval on this server
        key, sync, approve, held: The object, the effect of its replication or of its approval, and why it is pending
        not-known: While the peer is disconnected, a note that its changes are not listed
        more: A note that a list was cut off

  kedge doctor:
    sources: [shim/app/commands/doctor_verb.c, shim/app/config/findings.c]
    tables:
      doctor:
        well: True if no finding is an error
        findings: One object for each check
        level: >-
          `ok`, `note`, `unknown` (the check could not run), `warning` or `wrong` (text: `ERROR`)
        alert: The name of the problem, if it has a runbook
        subject: What was checked. The data directory is `data folder`.
        where: The origin of the option concerned, such as a line of the configuration file
        text, mend: >-
          The result, and the remedy (text: `fix`)

  kedge doctor --site:
    sources: [shim/app/serve/site_findings.c, shim/app/status/status_sites.c]
    tables:
      doctor-site:
        site: The name of the site
        joined, connected: Whether the site has used its token, and whether it has a sync connection to any hub
        paused: True if sync with the site is paused at the hub
        complete: False if the hub cannot read its etcd, so that reports may be missing or old
        problems: The current [problems](#problems) of the site
        machines: The latest report of each machine, with the following fields
        machine, machine-id, version: The machine's name, its identifier and its release of kedge
        received, age-seconds: When the report arrived, by the hub's clock
        superseded: True if another machine has taken this machine's place
        current: False if the report is superseded or outdated. It then raises no problem.
        unreachable: True if the machine seems to be off or cut off, so that its state is unknown
        findings: A list with the fields of [problems](#problems), the most severe first
        omitted: The number of findings that did not fit, if there are any

  kedge doctor --send:
    sources: [deploy/machine/doctor/report_send.c]
    tables:
      doctor-send:
        result: >-
          After a call: `sent`, `unreachable`, `refused` or `revoked`. Without a
          call: `unchanged`, `postponed` by a back-off or the rate limit, or `no-hub`.
        because: Why the call failed

  kedge setup:
    sources: [deploy/machine/setup/setup.c]
    tables:
      setup:
        dry-run: True if the changes were only planned
        changes: One sentence for each change. The list is empty if the machine was already set up.
        choices, next-steps: >-
          Lists of sentences: what the command chose, and what you have to do next
        token: The token for the other machine of a pair, until that machine has connected

  kedge upgrade:
    sources: [deploy/machine/upgrade/upgrade.c]
    tables:
      upgrade:
        allowed: True if the machine allows upgrades from the hub
        installed, requested: The version of the package, and that of the Upgrade or an empty string
        step: The current [step](../internals/upgrades.md#steps), or `waiting`, `done` or `failed`
        reason, text: The reason, as in the conditions of the Upgrade, and its explanation
        stalled: True if this machine halts the rollout

  Other commands:
    sources: [shim/app/commands/*.c, shim/app/pair/paired_answers.c, shim/app/serve/site_answer.c,
              shim/app/serve/answers.c, sync/enrol/print.c, sync/inspect/pending.c, sync/inspect/resolve.c,
              sync/inspect/acknowledge.c,
              sync/inspect/restore.c, sync/inspect/rules_verbs.c, sync/inspect/whereabouts.c,
              sync/inspect/pending_at_site.c, sync/inspect/objects.c, shim/app/pair/site_promotion.c,
              sync/hub/promotion_record.c]
    tables:
      other commands:
        kedge version: >-
          `version`, `git-sha`, `etcd-api`, `sqlite`, `openssl`, `nghttp2`, `libuv`, `platform`
        kedge help: >-
          `commands`, each with `name`, `aliases`, `area`, `group`, `usage`, `argument`, `summary`, `details`,
          `examples` and `flags`. Each flag has `name`, `aliases`, `value`, `choices`, `label`, `required` and `help`.
        kedge config check: >-
          `right` (true if the configuration is valid), `findings`
        kedge config show: One object for each option, with its `value` and its origin in `from`
        kedge auth reset-root-password: >-
          `reset`
        kedge check: >-
          `data-dir`, `rows`, `corrupt-rows`, `findings`, `corrupt`
        kedge repair: >-
          `data-dir`, `rows`, `corrupt-rows`, `findings`, `repaired-rows`, `corrected-bits`, `lost-values`,
          `lossless`
        kedge snapshot save: >-
          `file`, `revision`, `totalKey`, `totalSize`. With `--keep`: `deleted`, and `protected` for the snapshots from
          before a loss, repair or restore. With `--hub-files` at a hub: `hub-files`. In a dry run: `would-save`,
          `would-delete`.
        kedge snapshot status: >-
          `hash`, `revision`, `totalKey`, `totalSize`
        kedge snapshot restore: >-
          `file`, `data-dir`, `notes`, `kept` (the directory of the database that `--replace` replaced)
        kedge import: >-
          `data-dir`, `keys`, `bytes`, `leases`, `source-revision`, `revision`, `users-imported`, `notes`,
          `completeness` (`complete`, `unknown` or `incomplete`)
        kedge export: >-
          `keys`, `source-revision`, `revision`, `completeness`. To etcd: `leases`, `expired-keys`, `other-keys`. To a
          file: `bytes`, `renumbered-keys`. In a dry run: `replaced-keys`.
        kedge import --sites, kedge export --sites: >-
          `data-dir`, `sites`, `keys`. In a dry run: `existing-keys`.
        kedge pair create: >-
          `token`
        kedge pair join: >-
          In a dry run: `would-replace-database`
        kedge pair promote: >-
          `behind`, `revision`, `may-lose`
        kedge pair promote --site: >-
          `machine`, `revision`, `may-lose`, and `promotion` with `id`, `machine`, `requested`, `expires`, `phase`,
          `reason` and `says`. `kedge doctor --site` has `promotion` too.
        kedge pair switchover: >-
          `warning`, if the members may have different sync certificates or sites
        kedge pair acknowledge: >-
          `acknowledged`, the number of incidents
        kedge pair leave: >-
          In a dry run: `would-keep-data`, `would-rename-database-to`
        kedge site add: >-
          `name`, `token`, `validSeconds`
        kedge site add --from: >-
          `token`, `validSeconds`, `name-from`, and the names that were `added`, `reissued` (moved from an earlier batch
          token) or `skipped`; `labels`, the keys of the labels that were set; `secret-columns`, the headings that were
          left out because they look like secrets
        kedge site remove --unused: >-
          `unused`, the names
        kedge image prepare: >-
          `deleted`, the paths
        kedge leave: >-
          `left`
        kedge join: >-
          `site`, `hub`. In a dry run: `would-replace-site`.
        kedge site set: >-
          `name`, `namespaces`. In a dry run: `keys`, `excluded-keys`.
        kedge site remove: >-
          `name`, `removed`. With `--purge`: `keys`, `records`.
        kedge site rotate-ca: >-
          `rotating`, `begun`, `sites-on-old-ca`
        kedge rules check: >-
          `right` (always true, because an invalid file ends the command with exit status 1), `rows` (the number of
          rules), `doubts` (the warnings)
        kedge rules show: >-
          `profile`, `registry`, `hash`, `rules` and `gates`. Each rule has `key`, `flow`, `existence`, `group`,
          `winners` and `from`. Each gate has its `site` and the [settings](sync-rules.md#gates) `on-reconnect`,
          `hold-if` (`away-longer-than`, `changes-more-than`, `deletes-more-than`, `was-restored`, `changes-to`),
          `secrets`, `breaker`, `cluster-scoped-deletes`, `cluster-scoped-percent`, `hold-last-node`, `cannot-read`,
          `hub-manages`, `others-may-write` and `others-may-not-write` (`kinds`, `namespaces`).
        kedge position: >-
          `token`, the sync position
        kedge wait: >-
          `key`, `peer`, `state` (such as `delivered`, `visible` or `overruled`), `because`, and `unless` if a gate at
          the peer may still hold the change. After a lost conflict: `column`, `shown`.
        kedge conflicts resolve: >-
          `key`, `taken`, `columns`, the fields that remain `open`, and a `note` if an object is deleted
        kedge conflicts restore: >-
          `key`, `column`, and the version that was `restored`
        kedge conflicts acknowledge: >-
          The `count` of objects, and the first 100 `keys`
        kedge pending diff: >-
          `key`, why it is `held`, the effects of `approve` and `reject`, and the `differences`
        kedge pending approve: >-
          `approved`, `still-held`, the number of `dependent` changes that still wait for others,
          and a `note` if the site holds further changes.
          In a dry run: `would-approve`, and the first 100 `keys`.
        kedge pending approve --id, kedge pending reject --id: >-
          `key`, `count`, `outcome`
        kedge pending reject: >-
          `rejected`, `dependent`. In a dry run: `would-reject`, and the first 100 `keys`.

  /status.json:
    sources: [shim/app/status/status*.c, shim/output/problems.c,
              shim/app/pair/paired_report.c, sync/service/conflicts.c, sync/host/site_status.c]
    tables:
      /status.json:
        version, machine, now, started: The release, the host name, the current time and the server's start time
        troubles: The current [problems](#problems), each with `alert`, `severity`, `says` and `do`
        revision, keys, database-bytes, quota-bytes: >-
          The revision, the number of keys, and the size and quota of the database
        quota-used-bytes: The bytes of the database that count against the quota
        disk-bytes, disk-free-bytes, memory-bytes: The size and free space of the data disk, and the server's memory
        clients, watches, slowest-commit-ms: The open connections, the open watches, and the slowest recent commit
        backup: The time of the last backup
        client-certificate-expires: When the certificate of the client port expires
        authentication: >-
          Present while authentication is `enabled`, with a `state`, and a `problem` and `remedy` if clients are [locked
          out](../alerts.md#kedgeclientslockedout)
        history: >-
          Samples of the last hour, `seconds-between` seconds apart, for `requests` and several of the fields above
        slowest-requests: >-
          The slowest recent requests, each with `request`, `key`, `client`,
          its duration in `ms`, and the time when it `ended`
        role, sync-listen: >-
          `hub`, `site`, or `alone` for a server without sync, even in a healthy pair; and a hub's sync address
        pair, pair-status: As in `kedge status`
        conflicts: Open conflicts, each as `kedge conflicts list` prints it, with an explanation in `explained`
        conflicts-open, conflicts-held: The number of open conflicts, and of pending changes
        sites-count, sites-linked: The number of sites, and of connected sites
        sites-critical, sites-warning, sites-invited: >-
          The number of sites with a critical problem, of other sites that have a warning or are disconnected, and of
          unused invitations
        sites-filter, sites-matching: >-
          The [filter](../how-to/status-page.md#filter-the-list) of the request, and the number of sites that match it
        sites-offset, sites-next-offset: The offset of the request, and that of the next sites if there are more
        sites: Up to 500 sites, each with its name in `site`, its `troubles`, and the figures that it last reported
        status: >-
          A site's [state of replication](#replication-states), or `invited`
        state: >-
          An older form of `status`: `even`, `sending`, `away` or `invited`
        versions: The releases that the site's machines run
        labels, labels-problem: The labels of the fleet's Site object, and why labels may be missing or out of date
        machines, complete, received, age-seconds: >-
          As in `kedge doctor --site`. They appear only in `/sites/NAME.json`, which has the fields of one site.
        seen, told: When the site was last connected, and when it last reported its figures
        lag-revisions, lag-ms, unsent-seconds: >-
          How far the site is behind the hub, and for how long the hub has been behind the site. Ignore these for a
          disconnected site.
        held: The number of pending changes at the site
        lag-history, lag-history-seconds-between: >-
          Samples of the site's lag, which are null while it was disconnected, and their interval
