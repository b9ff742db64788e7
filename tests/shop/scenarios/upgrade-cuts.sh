# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Each machine of a pair loses its power at each step of an upgrade from the hub, and of a revert, while a client writes.

# shellcheck source=tests/shop/upgrades/cases.sh
. "$here/upgrades/cases.sh"

open_shop && cuts_in_upgrade begin end && cuts_in_revert first && cuts_in_revert second && blackout_in_trial || return
[ "${ROUNDS:-1}" = 1 ] || cuts_in_upgrade end begin
