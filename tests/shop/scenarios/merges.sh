# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# A k3s pair with default settings combines concurrent edits, before and after a failover.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
# shellcheck source=tests/shop/merges.sh
. "$here/merges.sh"

verify "the hub starts" start_hub || return
verify "a pair is set up" pair_with_witness "$(site_token add berlin)" || return
await "the application is deployed" deploy_web first web 1 30080 || return
await "the pair is in sync" both_in_sync && verify "the twin's API server starts" start_twin berlin 6444 || return
combine_edits BEFORE || return

former=$(leader)
verify "the leader loses its power" cut_power "$former" && await "its peer leads" leads "$(other "$former")" || return
verify "the machine boots" boot "$former" && await "the pair is in sync again" both_in_sync || return
verify "the peer still leads" leads "$(other "$former")"
combine_edits AFTER
