#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# makefile.sh : the build behaves like that of other C projects. It names missing dependencies, appends the user's
# flags, and treats warnings as errors in tests only. The test works in a copy of the tree and installs nothing.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/tree"
cp -r Makefile api deploy shim sync "$work/tree/"
install -D -t "$work/tree/tests" tests/*.mk
cd "$work/tree" || exit 1

# run_make [VARIABLE=VALUE...] make ARGUMENT... : without the settings of the make that runs this test.
run_make() { env -i "PATH=$PATH" "$@" >"$work/out" 2>&1; }
printed() { grep -E -- "$1" "$work/out" >/dev/null; }

# --- missing dependencies -------------------------------------------------------------------------------
# A pkg-config directory with every module of this machine except two.
mkdir "$work/modules"
for directory in $(pkg-config --variable pc_path pkg-config | tr : ' '); do
	[ ! -d "$directory" ] || find "$directory" -name '*.pc' -exec ln -sft "$work/modules" {} +
done
rm "$work/modules/"{libuv,jansson}.pc
lacking=PKG_CONFIG_LIBDIR=$work/modules
ok "make fails when libraries are missing" fails run_make "$lacking" make -j2
ok "make names the first missing library" printed '^  - Jansson'
ok "make names the second missing library" printed '^  - libuv'
ok "make compiles nothing" fails printed '^  CC '
if command -v apt-get >/dev/null; then
	ok "make prints the command that installs exactly these" printed 'apt-get install .*recommends libjansson-dev libuv1-dev$'
fi

# A PATH with every command of this machine except apt's, dpkg's and xxd.
mkdir "$work/bin"
ln -st "$work/bin" /usr/bin/*
rm -f "$work/bin/"{apt*,dpkg*,xxd}
ok "without apt, make run fails when dependencies are missing" fails run_make "PATH=$work/bin" "$lacking" make run
ok "without apt, make run lists the missing library" printed '^  - libuv.*pkg-config module libuv'
ok "without apt, make run lists the missing tool" printed '^  - xxd'
ok "without apt, make run does not advise apt-get" fails printed apt-get
ln -s "$(command -v xxd)" "$work/bin/"
ok "without apt, the set-up passes when nothing is missing" run_make "PATH=$work/bin" deploy/deps.sh build

# --- libraries that are too old -------------------------------------------------------------------------
mkdir -p "$work/old/nghttp2"
printf 'Name: gRPC\nDescription: 1.30\nVersion: 10.0.0\n' >"$work/old/grpc.pc"
printf 'Name: SQLite\nDescription: old\nVersion: 3.7.17\n' >"$work/old/sqlite3.pc"
: >"$work/old/nghttp2/nghttp2.h"
ok "make fails when libraries are too old" fails run_make "PKG_CONFIG_PATH=$work/old" make -j2 "CPPFLAGS=-I$work/old"
ok "make names the release of gRPC that it needs" printed '^  - gRPC 1\.[0-9]+ .* 10\.0\.0'
ok "make compares versions by number" printed '^  - SQLite .* 3\.7\.17'
ok "make names a library that lacks a function" printed '^  - nghttp2 '
ok "make neither compiles nor advises apt-get" fails printed '^  CC |apt-get'

# --- flags ----------------------------------------------------------------------------------------------
flags=(CPPFLAGS=-DUSER_CPPFLAGS CFLAGS=-O1 'LDFLAGS=-Wl,-O1' LDLIBS=-luser)
flags_are_appended() {
	printed ' -I\. .*-std=c17 -O2 .* -DUSER_CPPFLAGS -O1 .*-c shim/app/main.c' && printed ' -pie .* -O1 -Wl,-O1 .* -lsqlite3 .* -luser$'
}
run_make make -n "${flags[@]}"
ok "flags on the command line follow the project's flags" flags_are_appended
run_make "${flags[@]}" make -n
ok "flags in the environment follow the project's flags" flags_are_appended

object=build/release/shim/base/warns.o
echo 'static int unused;' >shim/base/warns.c
ok "a warning does not stop a user's build" run_make make GEN_C= $object
ok "the compiler did warn" printed 'warning: .*unused'
rm $object
ok "a warning stops a build with WERROR=1" fails run_make make GEN_C= WERROR=1 $object
run_make make -n test-kube
ok "a test target passes -Werror to the make that it starts" printed ' -Werror .*-c shim/base/warns.c'
echo 'int defined = 1;' >shim/base/warns.c
ok "a distribution's own _FORTIFY_SOURCE causes no warning" run_make make GEN_C= WERROR=1 CPPFLAGS=-D_FORTIFY_SOURCE=3 $object
count_end
