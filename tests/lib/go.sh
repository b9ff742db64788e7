#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# Prints the directory of a Go that is new enough for the tests. If the Go in PATH is too old, this script downloads a
# newer one into the module cache, with the user's settings, such as GOPROXY. Go can do that itself since 1.21, but
# Debian 12 has 1.19.
set -eu
needed=1.27
fetched=go$needed.3

go=$(command -v go) || {
	echo "Go is not installed; try: apt-get install golang-go" >&2
	exit 1
}
export GOTOOLCHAIN=local GOFLAGS='' GOWORK=off
have=$(cd / && "$go" env GOVERSION | sed -E 's/^[^0-9]*([0-9.]+).*/\1/')
if [ "$(printf '%s\n' "$needed" "$have" | sort -V | head -n 1)" = "$needed" ]; then
	dirname "$go"
	exit
fi

module=golang.org/toolchain@v0.0.1-$fetched.$(cd / && "$go" env GOHOSTOS)-$(cd / && "$go" env GOHOSTARCH)
echo "this Go is $have: fetching $fetched" >&2
said=$(cd / && "$go" mod download -json "$module") || {
	jq -r '.Error // empty' <<<"$said" >&2
	exit 1
}
folder=$(jq -r .Dir <<<"$said")
# A module's files come without the permission to be run. The command itself comes last: who finds it may use all.
[ -x "$folder/bin/go" ] || chmod -R a+x "$folder/pkg/tool" "$folder/bin/gofmt" "$folder/bin/go"
printf '%s\n' "$folder/bin"
