# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The machines themselves. The other scenarios prove nothing unless a power cut loses what was not flushed.

verify "the package installs, and kedge starts" machine till 10.0.0.21 || return
verify "two files are written" on till sh -c 'echo kept >/srv/kept && sync -f /srv && echo lost >/srv/lost'
verify "the power is cut" cut_power till || return
verify "the machine boots again" boot till || return
verify "the flushed file has its data" prints kept on till cat /srv/kept
verify "the other file has lost its data" fails on till test -s /srv/lost
await "kedge starts by itself" on till kedge status
verify "the machine shuts down" shut_down till || return
verify "its disk is copied" clone till copy 10.0.0.22 || return
verify "the copy boots" boot copy || return
verify "the copy has the file" prints kept on copy cat /srv/kept
