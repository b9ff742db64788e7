#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# rpm.sh DEB DIRECTORY : builds an RPM with the files of a static Debian package, so that both have the same contents.
set -eu
here=$(dirname "$(realpath "$0")")
KEDGE_DEB=$(realpath "$1")
export KEDGE_DEB
machine=$(dpkg-deb --field "$1" Architecture | sed 's/amd64/x86_64/; s/arm64/aarch64/')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The builder's own macros and package database must not affect the result. Every version of rpm reads gzip.
if ! HOME=$work rpmbuild -bb --target "$machine-linux" --define "_topdir $work" --define "_sourcedir $here/.." \
	--define "kedge_version $(dpkg-deb --field "$1" Version)" --define '_binary_payload w6.gzdio' \
	--define '_buildhost kedge.invalid' --define 'use_source_date_epoch_as_buildtime 1' \
	--define 'clamp_mtime_to_source_date_epoch 1' "$here/kedge.spec" >"$work/log" 2>&1; then
	tail -n 30 "$work/log" >&2
	echo "rpm.sh: cannot build an RPM from $1" >&2
	exit 1
fi
mv "$work/RPMS/$machine"/*.rpm "$2"
