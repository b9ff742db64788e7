#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# apt-repository.sh DIRECTORY KEY-ID[,KEY-ID] [PACKAGE.deb...]
#
# Adds packages of any architecture to the flat apt repository in DIRECTORY, and signs it with these keys of gpg.
# Earlier packages stay, because a site needs its installed version in order to return to it. DIRECTORY/release.gpg
# gets the public keys, for `kedge setup k3s --upgrade-key`. Without packages, the script only signs again.
set -euo pipefail
shopt -s nullglob
umask 022

fail() {
	echo "apt-repository.sh: $*" >&2
	exit 1
}

checksum() { sha256sum <"$1" | cut -d' ' -f1; }

# Prints the name that a package has in the repository.
file_name() {
	local name
	# shellcheck disable=SC2016 # dpkg-deb expands these fields.
	if ! name=$(dpkg-deb --show --showformat '${Package}_${Version}_${Architecture}.deb' -- "$1") ||
		! dpkg-deb --fsys-tarfile -- "$1" >/dev/null; then
		fail "$1 is not a complete Debian package"
	fi
	[[ $name =~ ^kedge_[0-9]+\.[0-9]+\.[0-9]+_[a-z0-9]+\.deb$ ]] ||
		fail "$1 contains ${name%.deb}, but sites install only the package kedge with a version such as 0.6.1"
	echo "$name"
}

stage_package() {
	local name known
	name=$(file_name "$1")
	for known in "$directory/$name" "$stage/$name"; do
		[ -e "$known" ] || continue
		cmp -s -- "$1" "$known" || fail "$name already exists with other contents than $1. Use a new version number"
		return
	done
	install -m 644 -- "$1" "$stage/$name"
}

print_index() {
	local package
	for package in "$directory"/*.deb "$stage"/*.deb; do
		dpkg-deb --field "$package"
		printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "${package##*/}" "$(wc -c <"$package")" "$(checksum "$package")"
	done
}

if [ $# -lt 2 ] || [[ $1 = -* ]] || [ -z "$2" ]; then
	echo "usage: apt-repository.sh DIRECTORY KEY-ID[,KEY-ID] [PACKAGE.deb...]" >&2
	exit 2
fi
for program in gpg dpkg-deb flock; do
	command -v "$program" >/dev/null || fail "$program is not installed"
done
directory=$1
IFS=, read -ra keys <<<"$2"
shift 2
for key in "${keys[@]}"; do
	count=$(gpg --with-colons --list-secret-keys -- "$key" | grep -c '^sec:' || true)
	[ "$count" = 1 ] || fail "\"$key\" matches $count private keys. Use a fingerprint from \`gpg --list-secret-keys\`"
done

mkdir -p "$directory"
exec 9<"$directory"
flock 9
stage=$(mktemp -d "$directory/.new.XXXXXX")
trap 'rm -rf "$stage"' EXIT
for package; do
	stage_package "$package"
done
print_index >"$stage/Packages"
[ -s "$stage/Packages" ] || fail "$directory has no packages yet. Name at least one"
printf 'Label: kedge\nDate: %s\nSHA256:\n %s %s Packages\n' \
	"$(date -uR)" "$(checksum "$stage/Packages")" "$(wc -c <"$stage/Packages")" >"$stage/Release"
gpg "${keys[@]/#/--local-user=}" --digest-algo SHA512 --output "$stage/InRelease" --clearsign "$stage/Release" 9<&-
gpg --export-options export-minimal --export -- "${keys[@]}" >"$stage/release.gpg" 9<&-
# Nothing is published before the signature exists.
mv -t "$directory" "$stage"/*.deb "$stage"/{release.gpg,Packages,InRelease}
sed -n 's/^Filename: //p' "$directory/Packages" | sort -V
