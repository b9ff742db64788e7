# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016 # lib.sh sets root and work; single quotes are for other programs
#
# Releases that are made from the package under test without a compiler, and their signed repository on the router.

REPOSITORY=http://198.51.100.254:8080/repository

with_keys() {
	local status=0
	local -x GNUPGHOME=$work/gnupg
	"$@" || status=$?
	gpgconf --kill gpg-agent
	return $status
}
sign_repository() { with_keys "$root/deploy/apt-repository.sh" "$work/www/repository" "$1@example.com" "${@:2}"; } # KEY [DEB]

# replace_text FILE OLD NEW : fails unless the file has the old text, and the new one has the same length.
replace_text() {
	[ ${#2} = ${#3} ] && OLD=$2 NEW=$3 perl -0777 -pi -e 's/(?<![0-9.])\Q$ENV{OLD}\E/$ENV{NEW}/g or die' "$1"
}

# make_release VERSION good|cannot-start|cannot-sync : writes $work/release.deb.
make_release() {
	local tree=$work/release program=$work/release/usr/bin/kedge
	rm -rf "$tree" && dpkg-deb --raw-extract "$work"/files/root/kedge_*.deb "$tree" &&
		replace_text "$program" "$(sed -n 's/^Version: //p' "$tree/DEBIAN/control")" "$1" || return
	case $2 in
	good) ;;
	cannot-start) replace_text "$program" libc.so.6 libc.so.0 ;;
	# Only a leader can notice this defect. The hub still answers as the witness.
	cannot-sync) replace_text "$program" /Exchange /Misspelt ;;
	*) false ;;
	esac || return
	sed -i "s/^Version: .*/Version: $1/" "$tree/DEBIAN/control" &&
		sed -i "s,.* usr/bin/kedge\$,$(cd "$tree" && md5sum usr/bin/kedge)," "$tree/DEBIAN/md5sums" &&
		sed -i '1a /opt/upgrades/checkpoint half-installed' "$tree/DEBIAN/postrm" &&
		sed -i '1a /opt/upgrades/checkpoint half-configured' "$tree/DEBIAN/postinst" &&
		dpkg-deb -Znone --build "$tree" "$work/release.deb"
}

newest_release() { sed -n 's/^Version: //p' "$work/www/repository/Packages" | sort -V | tail -n 1; }

# publish KIND [KEY] : adds the next patch release. The sites trust the key "operator", but not the key "stranger".
publish() {
	local last
	last=$(newest_release)
	make_release "${last%.*}.$((${last##*.} + 1))" "$1" && sign_repository "${2:-operator}" "$work/release.deb"
}

# The first release has the patch number 0, which leaves nine more versions of the same length.
start_repository() {
	local key version
	rm -rf "$work"/{gnupg,www,www.log} && mkdir -m 700 "$work/gnupg" && mkdir -p "$work"/www/traps/{first,second} || return
	for key in operator stranger; do
		with_keys gpg --batch --passphrase '' --quick-generate-key $key@example.com ed25519 sign never || return
	done
	version=$(dpkg-deb --field "$work"/files/root/kedge_*.deb Version)
	make_release "${version%?}0" good && sign_repository operator "$work/release.deb" &&
		start_daemon www python3 -m http.server --directory "$work/www" 8080 &&
		until_true 60 router curl --fail --noproxy '*' $REPOSITORY/InRelease
}
