#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Finds and installs the dependencies that dependencies.txt lists.
#
#   deps.sh [test]     installs what the build and the tests need
#   deps.sh build      installs what the build needs
#   deps.sh deb        installs what the build and the Debian package need
#   deps.sh shop       installs what the tests, the Debian package and the machines of tests/shop need
#   deps.sh dist       installs what the release files for this machine's architecture need
#   deps.sh ARCH       installs what a cross build for amd64 or arm64 needs in addition
#   deps.sh deploy     installs what the tests of the release files need
#   deps.sh browser    installs what the tests need, and a browser for the test of the status page
#   deps.sh check      installs nothing; names what the build lacks, and exits with 1 if anything is missing or too old
#   deps.sh libraries  prints the Debian packages of the linked libraries, separated by commas
#
# Installing needs apt, and root or sudo. Without them the script prints what is missing and exits with 1.
set -eu
table=${BASH_SOURCE[0]%/*}/dependencies.txt
read -r -a compiler <<<"${CC:-cc} ${CPPFLAGS:-}"
packages=() descriptions=() # of the missing dependencies
too_old=()                  # a line for each library that is installed, but too old

has() { command -v "$1" >/dev/null; }
has_apt() { has apt-get && has dpkg-query; }

# header_of function:HEADER:NAME prints the preprocessed header.
header_of() {
	local header=${1#*:}
	"${compiler[@]}" -E -x c - <<<"#include <${header%:*}>" 2>/dev/null
}

module_of() { # module:NAME[>=VERSION]
	local module=${1#*:}
	echo "${module%>=*}"
}

# found_by_probe PACKAGE PROBE. A dependency counts as missing if the tool that would find it is missing.
found_by_probe() {
	case $2 in
	compiler) has "${compiler[0]}" ;;
	command:*) PATH=$PATH:/usr/sbin:/sbin has "${2#*:}" ;;
	module:*) pkg-config --exists "$(module_of "$2")" 2>/dev/null ;;
	function:*) header_of "$2" >/dev/null ;;
	esac
}

# why_too_old PROBE prints nothing if the library is new enough or is missing.
why_too_old() {
	local module found
	case $1 in
	module:*'>='*)
		module=$(module_of "$1")
		found=$(pkg-config --modversion "$module" 2>/dev/null) || return 0
		pkg-config --atleast-version="${1#*>=}" "$module" ||
			echo "the pkg-config module $module has version $found, and the minimum is ${1#*>=}"
		;;
	function:*)
		found=$(header_of "$1") || return 0
		[[ $found == *"${1##*:}"* ]] || echo "the installed version lacks ${1##*:}()"
		;;
	esac
}

# Installing the system's packages would not help, so this comes before any advice to do so.
check_versions() {
	local probe description why
	while read -r _ _ probe description; do
		why=$(why_too_old "$probe")
		[[ -z $why || ${too_old[*]} == *"$description"* ]] || too_old+=("$description: $why")
	done < <(grep '^build' "$table")
	[ ${#too_old[@]} != 0 ] || return 0
	echo "kedge needs newer versions of these libraries:"
	printf '  - %s\n' "${too_old[@]}"
	echo "Set PKG_CONFIG_PATH and CPPFLAGS to use newer ones, or install the static kedge, which needs no libraries."
	exit 1
} >&2

# found_by_dpkg PACKAGE PROBE. Any Go will do, because tests/lib/go.sh fetches a newer one when it needs to.
found_by_dpkg() {
	[[ $installed == *" installed $1 "* ]] || { [ "$1" = golang-go ] && has go; }
}

# find_missing found_by_probe|found_by_dpkg GROUP...
find_missing() {
	local found=$1 group package probe description
	shift
	while read -r group package probe description; do
		[[ " $* " == *" $group "* && " ${packages[*]} " != *" $package "* ]] || continue
		"$found" "$package" "$probe" && continue
		packages+=("$package")
		case $probe in
		module:*) description="$description, with its headers (pkg-config module $(module_of "$probe"))" ;;
		function:*) description="$description, with its headers" ;;
		esac
		descriptions+=("$description")
	done < <(grep -v '^#' "$table")
}

report_missing() {
	local sudo='sudo '
	[ "$(id -u)" != 0 ] || sudo=''
	echo "kedge needs these dependencies, which were not found:"
	printf '  - %s\n' "${descriptions[@]}"
	if has_apt; then
		echo "Install them with this command, then run make again:"
		echo "    ${sudo}apt-get update && ${sudo}apt-get install -y --no-install-recommends ${packages[*]}"
	else
		echo "This system has no apt. Install them with its package manager, then run make again."
	fi
	exit 1
} >&2

# Debian enables and starts these servers when it installs them, but the tests start their own instances. This prints
# those that are about to be installed, unless the machine already uses a service of the same name.
unwanted_services() {
	local name
	for name in haproxy keepalived; do
		[[ " ${packages[*]} " == *" $name "* ]] || continue
		systemctl is-enabled "$name" &>/dev/null || systemctl is-active "$name" &>/dev/null || echo "$name"
	done
}

install_missing() {
	local name services status=0 as_root=(env DEBIAN_FRONTEND=noninteractive)
	if [ "$(id -u)" != 0 ]; then
		sudo -n true 2>/dev/null || report_missing
		# sudo clears the environment, including apt's proxy settings.
		as_root=(sudo -n "${as_root[@]}")
		for name in http_proxy https_proxy all_proxy no_proxy; do
			[ -z "${!name:-}" ] || as_root+=("$name=${!name}")
		done
	fi
	echo "installing Debian packages, which may take minutes: ${packages[*]}"
	"${as_root[@]}" apt-get update -q >/dev/null
	services=$(unwanted_services)
	"${as_root[@]}" apt-get install -y -q --no-install-recommends "${packages[@]}" >/dev/null || status=$?
	for name in $services; do
		[ -e "/etc/init.d/$name" ] || continue
		"${as_root[@]}" systemctl --quiet disable "$name" && "${as_root[@]}" service "$name" stop >/dev/null ||
			echo "cannot disable the service $name, which kedge does not need" >&2
	done
	return $status
}

case ${1:-test} in
libraries)
	awk '$1 == "build" && $2 ~ /-dev$/ { print $2 }' "$table" | sort -u | paste -sd,
	exit
	;;
check | build) groups=(build) ;;
test | deb) groups=(build "${1:-test}") ;;
shop) groups=(build test deb shop) ;;
dist) groups=(build deb dist) ;;
amd64 | arm64) groups=(cross "$1") ;;
deploy) groups=(build test deb shop dist deploy) ;;
browser) groups=(build test browser) ;;
*)
	echo "usage: deps.sh [test|build|deb|shop|dist|amd64|arm64|deploy|browser|check|libraries]" >&2
	exit 2
	;;
esac

check_versions
if [ "${1:-}" != check ] && has_apt; then
	installed=" $(dpkg-query -W -f '${db:Status-Status} ${Package} ')"
	find_missing found_by_dpkg "${groups[@]}"
	[ ${#packages[@]} = 0 ] || install_missing
	check_versions
else
	find_missing found_by_probe "${groups[@]}"
	[ ${#packages[@]} = 0 ] || report_missing
fi
