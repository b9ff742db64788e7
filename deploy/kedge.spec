# SPDX-License-Identifier: Apache-2.0
# rpm.sh builds this package from the files of the static Debian package, which the variable KEDGE_DEB names.
%global hook /usr/share/kedge/package-hook.sh
# The files are final, and the program may be for another architecture.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

Name: kedge
Version: %{kedge_version}
Release: 1
Summary: etcd-compatible datastore for Kubernetes at the edge
License: Apache-2.0
AutoReqProv: no
Requires: coreutils findutils grep sed systemd
Requires(post): coreutils findutils grep sed systemd
# Red Hat and SUSE systems name these packages differently.
Recommends: (iproute or iproute2) (procps-ng or procps) (tzdata or timezone)

%description
kedge replaces etcd for an unmodified Kubernetes control plane at an edge
site. It is a single program that serves the etcd v3 API and stores all
data in one SQLite database.

%install
mkdir -p %{buildroot}
cd %{buildroot}
dpkg-deb --extract "$KEDGE_DEB" .
[ ! -d lib ] || mv lib/systemd usr/lib/
mv usr/share/zsh/vendor-completions usr/share/zsh/site-functions
rm -r usr/share/lintian usr/share/doc/kedge/copyright usr/share/doc/kedge/changelog*
install -D -m 0644 -t usr/share/licenses/kedge %{_sourcedir}/LICENSE

%files
%defattr(-,root,root,-)
/usr/bin/kedge
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/lib/tmpfiles.d/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/kedge
%doc /usr/share/doc/kedge
%doc /usr/share/man/man*/*
%license /usr/share/licenses/kedge

# In each script, $1 is the number of versions that are installed after the step.
%pre
[ "$1" = 1 ] || %{hook} remember || true

%post
set -e
%{hook} configure "$([ "$1" != 1 ] || echo new)"
systemd-sysusers kedge.conf
systemd-tmpfiles --create kedge.conf || true
[ "$1" != 1 ] || for unit in kedge.socket kedge.service; do systemctl --quiet --no-reload enable $unit || true; done
%{hook} restart

%verifyscript
# Before version 6, rpm exits with status 0 even if the script above fails. `rpm --verify kedge` does not.
%{hook} verify

%preun
[ "$1" != 0 ] || %{hook} remove || true

%postun
[ "$1" = 0 ] || exit 0
find /etc/systemd/system -path '*.wants/kedge*' -xtype l -delete || true
rmdir /etc/systemd/system/kedge.service.wants 2>/dev/null || true
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true
