# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# A Placement upgrades kedge on a pair while a client writes. The shop then survives three bad releases.

# shellcheck source=tests/shop/upgrades/cases.sh
. "$here/upgrades/cases.sh"

open_shop && good_release && release_that_cannot_start && release_that_cannot_sync && wrong_signature
