#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# bare.sh bookworm|trixie [--keep] : what a newcomer types, on a Debian 12 or 13 that has git, make and nothing else:
# `make`, `make run`, `make demo`, `make test`, `make deb`.
# Each must do all its set-up, so what is skipped there is a failure. BARE="run demo" does only these;
# BARE_PARTS="unit config" is for TEST_PARTS there. With --keep the root stays and is named.
# Kubernetes and etcd, which take half an hour, are taken along where this machine has built them.
# shellcheck disable=SC2016,SC2317 # quotes are for other shells; traps and ok() call what looks unused
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
suite=${1:-} keep=${2:-}
[[ $suite =~ ^(bookworm|trixie)$ && $keep =~ ^(--keep)?$ ]] || die "usage: bare.sh bookworm|trixie [--keep]"
[ "$(id -u)" = 0 ] || skip "only root makes a Debian to try this in"
need_mmdebstrap

work=$(mktemp -d)
root=$work/root
running=''
cleanup() {
	[ -z "$running" ] || stop
	if [ "${keep:-}" = --keep ]; then
		echo "it stays in $root"
	else
		rm -rf --one-file-system "$work"
	fi
}
stop() { # a guest in the background; the signal to end is not for unshare itself
	kill -KILL "$running"
	wait "$running"
	running=''
} 2>/dev/null
trap cleanup EXIT
trap 'exit 130' INT TERM

# How this machine reaches Debian's archive and Go's modules is how its guest does: sources, proxies, certificates.
apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) main # $(ORIGIN) $(CODENAME)' 'Created-By: Packages' |
	grep -E "# Debian $HOST_SUITE" | sed -E "s/ ($HOST_SUITE|(old)*stable)([ -])/ $suite\3/" | sort -u >"$work/sources.list"
mirror=$work/sources.list
[ -s "$mirror" ] || mirror=
apt-config dump | grep -E '^Acquire::(http|https|Check-|Retries|ForceIPv)' | grep -v Auto-Detect >"$work/apt.conf"
say "making a Debian ($suite) with git and make"
mmdebstrap --quiet --variant=minbase --include=git,make --dpkgopt=force-unsafe-io --aptopt="$work/apt.conf" "$suite" "$root" ${mirror:+"$mirror"} ||
	skip "Debian's archive gives no root to try this in"
cp /etc/resolv.conf /etc/hosts "$root/etc/"
mkdir -p "$root/usr/local/share/ca-certificates" "$root/srv/modules"
cp /usr/local/share/ca-certificates/*.crt "$root/usr/local/share/ca-certificates/" 2>/dev/null
settings=(HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8)
for name in http_proxy https_proxy all_proxy no_proxy; do
	[ -z "${!name:-}" ] || settings+=("$name=${!name}")
done
# Modules that this machine has spare the way to the proxy; the guest still asks for each, as it would there.
modules=''
if command -v go >/dev/null; then
	for name in GOPROXY GOSUMDB GOPRIVATE GONOPROXY GONOSUMDB GOINSECURE; do
		settings+=("$name=$(cd / && go env $name)")
	done
	modules=$(cd / && go env GOMODCACHE)/cache/download
fi
if [ -d "$modules" ]; then
	settings+=("GOPROXY=file:///srv/modules,$(cd / && go env GOPROXY)")
else
	modules=$root/srv/modules
fi

network=''
# enter [VARIABLE=VALUE...] COMMAND... : this process becomes that command there, as root in /root/kedge. All that it
# mounts and starts ends with it.
enter() {
	exec unshare --mount --pid --fork --kill-child ${network:+"$network"} bash -c '
		set -e
		root=$1 modules=$2 network=$3 ports=$4
		shift 4
		mount --make-rprivate /
		mount --bind "$root" "$root" # a root that is no mount cannot have mounts of its own (unshare -m)
		mount --rbind /dev "$root/dev"
		mount -t tmpfs -o mode=1777 tmpfs "$root/dev/shm"
		mount --rbind /sys "$root/sys"
		mount -t proc proc "$root/proc"
		mount --bind -o ro "$modules" "$root/srv/modules"
		# Where it shares the network, its tests and those of this machine take turns at the ports.
		touch "$ports" "$root/tmp/${ports##*/}"
		mount --bind "$ports" "$root/tmp/${ports##*/}"
		[ -z "$network" ] || ip link set lo up
		# Not by chroot: in one nobody may make a namespace of users, as the units of the part `pages` do.
		mkdir -p "$root/run/before"
		cd "$root"
		pivot_root . run/before
		umount --lazy /run/before
		exec env -i -C /root/kedge "$@"
	' guest "$root" "$modules" "$network" "$(port_counter)" "${settings[@]}" "$@"
}
guest() (
	enter "$@"
)
git -c advice.detachedHead=false clone -q . "$root/root/kedge" || die "the project cannot be cloned"
mkdir -p "$root/root/.cache/kedge"
for built in "$(cache_root)"/{etcd,etcdutl,kine,kube,kubeload,kwok}-*; do
	[ ! -d "$built" ] || cp -r "$built" "$root/root/.cache/kedge/"
done
wanted() { [[ " ${BARE:-run demo test deb} " == *" $1 "* ]]; }

# --- make run -------------------------------------------------------------------------------------------
try_run() {
	guest make >"$work/make.log" 2>&1
	ok "plain make prints the command that installs what is missing" grep -q 'apt-get install.* libsqlite3-dev' "$work/make.log"
	# The first time it needs the network to set itself up, which it shares with this machine: so, another port.
	serves() { # URL
		guest curl -s -m 5 "$1/health" | grep '"health":"true"' >/dev/null
	}
	url=http://127.0.0.1:$(free_port)
	enter "KEDGE_URL=$url" make run >"$work/run.log" 2>&1 &
	running=$!
	until until_true 1 curl -s -o /dev/null "$url/health"; do
		kill -0 "$running" 2>/dev/null || break
	done
	ok "make run installs, builds and serves" serves "$url"
	stop
	ok "the compiler does not warn" eval '! grep -E ": warning: " "$work/run.log"'
	tail -n 15 "$work/run.log"
	network=--net
	ok "and serves where the README says" guest bash -c '
		make run >/tmp/log 2>&1 &
		for _ in $(seq 300); do
			curl -s http://127.0.0.1:2379/health | grep "\"health\":\"true\"" && exit
			sleep 0.1
		done
		tail /tmp/log
		exit 1'
	network=''
}
wanted run && try_run

# --- make demo ------------------------------------------------------------------------------------------
if wanted demo; then
	guest make demo 2>&1 | tee "$work/demo.log"
	ok "make demo installs, builds and tells its story" [ "${PIPESTATUS[0]}" = 0 ]
	ok "and skips none of it" eval '! grep -i skipped "$work/demo.log"'
fi

# --- make test ------------------------------------------------------------------------------------------
if wanted test; then
	guest REQUIRE_ALL=1 ${BARE_PARTS:+"TEST_PARTS=$BARE_PARTS"} make test 2>&1 | tee "$work/test.log"
	ok "make test installs, builds and passes, nothing skipped" [ "${PIPESTATUS[0]}" = 0 ]
	ok "with more than no test" grep -qE '^[1-9][0-9]* passed, 0 failed$' "$work/test.log"
	ok "no service is left enabled" prints_nothing find "$root/etc/systemd/system/multi-user.target.wants" \
		-name '*.service' -not -name 'e2scrub*'
fi

# --- make deb: last, because the installed package would change what the tests find ---------------------
if wanted deb; then
	ok "make deb installs its tools and builds the package" guest make deb
	ok "apt installs the package" guest DEBIAN_FRONTEND=noninteractive bash -c 'apt-get install -qy ./build/deb/kedge_*.deb'
	ok "the installed kedge accepts its configuration" guest kedge config check
fi
count_end
