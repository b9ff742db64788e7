# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The servers of tests/lib/servers.sh, with checks that retry, and ConfigMaps at one site and in its twin.
# shellcheck disable=SC2154 # here, name, cloud_port: set by the caller

# shellcheck source=tests/lib/servers.sh
. "$here/../../lib/servers.sh"
prefix=/registry/configmaps/shop patience=40

cloud() { python3 "$here/large.py" "$cloud_port" "/sites/$name$prefix/$1" "${@:2}"; }
site() { python3 "$here/large.py" "${ports[$name]}" "$prefix/$1" "${@:2}"; }
