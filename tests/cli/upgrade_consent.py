#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deploy/apt-repository.sh and `kedge setup k3s --upgrades`, with real gpg and apt, and with empty packages."""
import contextlib
import os
import pty
import select
import subprocess
import sys
import termios

sys.path[:0] = ["tests/lib", "tests/docs/pages"]
from checks import PATIENCE_S, check, finish  # noqa: E402
from machine_checks import lasting  # noqa: E402
from setup_command import PAIR, Host, boot  # noqa: E402

FILES = "/etc/kedge/upgrades"
TIMER = "kedge-upgrade.timer"
URL = "http://shop:p%40ss%2F@10.0.0.1:8080/edge"
ALLOW = f"k3s --upgrades {URL} --upgrade-key /srv/edge/release.gpg"
PUBLISH = f"cd /srv; GNUPGHOME=/srv/keys {os.getcwd()}/deploy/apt-repository.sh edge"
PACKAGES = r"""cd /srv; ln -s /bin/true /usr/sbin/keepalived; mkdir -p tree/DEBIAN
build() {
    printf 'Package: kedge\nVersion: %s\nArchitecture: %s\nMaintainer: none\nDescription: %s\n' $2 $3 $1 \
        >tree/DEBIAN/control
    dpkg-deb -b tree $1.deb
}
build old 0.6.0 all; build amd 0.6.1 amd64; build arm 0.6.1 arm64; build other 0.6.1 amd64; build rc 0.7.0~rc1 all
head -c -100 other.deb >cut.deb
"""
INSTALL = "(dpkg-deb -f /srv/old.deb; echo 'Status: install ok installed') >/var/lib/dpkg/status"
KEYS = r"""cd /srv; mkdir -m 700 keys; export GNUPGHOME=/srv/keys
for name in old new; do gpg --batch --passphrase '' --quick-generate-key $name@example.com ed25519 sign never; done
gpg --export old >old.gpg; gpg --export new >new.gpg; gpg -a --comment text --export old >old.asc
gpg --export-secret-keys old >secret.gpg; gpg -a --export-secret-keys old >secret.asc
cat old.gpg secret.gpg >both.gpg; cat new.gpg old.asc >mixed.gpg; head -c -1 old.gpg >cut.gpg; : >empty
head -n 5 old.asc >cut.asc; sed 's/^=..../=AAAA/' old.asc >changed.asc
(printf '\xef\xbb\xbf'; cat old.asc; gpg -a --export new) | sed 's/$/\r/' >windows.asc
for _ in {1..24}; do cat new.gpg; done >large.gpg; cat large.gpg large.gpg >huge.gpg
"""
SERVER = """import base64, http.server, os
class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        if self.headers["Authorization"] != "Basic " + base64.b64encode(b"shop:p@ss/").decode():
            return self.send_error(401)
        if "/./" in self.path:  # An object store takes a path literally.
            return self.send_error(404)
        del self.headers["If-Modified-Since"]
        super().do_GET()
os.chdir("/srv")
server = http.server.ThreadingHTTPServer(("10.0.0.1", 8080), Handler)
os.fork() or server.serve_forever()
"""


def download(host: Host, version: str, architecture: str = "amd64", sources: str = f"{FILES}/kedge.sources") -> str:
    """Returns apt's output if it fails."""
    apt = (f"apt-get -o Dir::Etc::sourcelist={sources} -o Dir::Etc::sourceparts=- -o Dir::Cache=$PWD "
           f"-o Dir::State::lists=$PWD -o Dir::Etc::netrc={FILES}/auth.conf -o Acquire::http::Proxy::10.0.0.1=DIRECT "
           f"-o APT::Architecture={architecture}")
    status, output = host.attempt(f"cd $(mktemp -d); chmod 777 .; {apt} update && {apt} download kedge={version}")
    return output if status else ""


def check_download(what: str, host: Host, version: str = "0.6.1", architecture: str = "amd64") -> None:
    error = download(host, version, architecture)
    check(what, not error, error)


def publish(host: Host) -> None:
    host.sh(f"{KEYS}{PUBLISH} old old.deb amd.deb; {PUBLISH} old amd.deb arm.deb")
    listing = "ls -Ai /srv/edge"
    before = host.sh(listing)
    for words, message in (("old other.deb", "other contents"), ("old cut.deb", "not a complete"),
                           ("old rc.deb", "such as 0.6.1"), ("example.com", "matches 2"), ("nobody", "matches 0")):
        host.fails(f"{PUBLISH} {words}", message)
    check("a refusal leaves the repository unchanged", host.sh(listing) == before)
    host.write("/srv/server.py", SERVER)
    host.sh("systemd-run -p Type=forking python3 /srv/server.py")


def refusals(host: Host) -> None:
    host.refuses(ALLOW, ".deb package")
    host.sh(INSTALL)
    with host.unchanged("a refused key or URL"):
        for message, names in {"private key": "secret.gpg secret.asc both.gpg", "mixes": "mixed.gpg",
                               "damaged": "cut.gpg cut.asc changed.asc", "not an OpenPGP": "empty keys/pubring.kbx",
                               "6 KiB": "huge.gpg", "cannot read": "absent"}.items():
            for name in names.split():
                host.fails(f"kedge setup k3s --upgrades {URL} --upgrade-key /srv/{name}", message)
        for url, message in (("10.0.0.1/edge", "begins with"), ("$'http://10.0.0.1/a\\nb'", "name a directory"),
                             ("http://a:b/c@10.0.0.1", "Percent-encode"), ("http://a:b%20c@10.0.0.1", "USER:PASSWORD"),
                             ("off", "no effect")):
            host.fails(f"kedge setup k3s --upgrades {url} --upgrade-key /srv/old.gpg", message)
        for words in (f"--upgrades {URL}", "--upgrade-key /srv/old.gpg"):
            host.fails(f"kedge setup k3s {words}", "pass both")


def allow(host: Host) -> None:
    host.setup(PAIR)
    server = "cat /etc/kedge/setup-options; systemctl show -p InvocationID kedge keepalived"
    before = host.sh(server)
    with host.unchanged("a dry run"):
        planned = host.setup(f"{ALLOW} --dry-run")
    check("a dry run predicts the changes", host.setup(ALLOW)["changes"] == planned["changes"])
    check("the server and the options that 0.5.0 reads are untouched", host.sh(server) == before)
    check("the report has no credentials", "shop:" not in str(planned), planned)
    check("only root can read the password", host.sh(f"stat -c %a $(grep -rl shop {FILES})") == "600\n")
    check_download("apt gets the earlier version", host, "0.6.0")
    for architecture in ("amd64", "arm64"):
        check_download(f"apt gets the package for {architecture}", host, architecture=architecture)
    with host.unchanged("a repeated set-up"):
        for words in (ALLOW, "k3s --reset-options", "k3s --upgrade-key /srv/old.asc"):
            host.setup(words)


def trust(host: Host) -> None:
    host.fails(f"setpriv --reuid 65534 kedge setup {ALLOW}", "must run as root")
    check("the signature does not expire", "Valid-Until" not in host.sh("cat /srv/edge/InRelease"))
    host.sh(f"grep -v Signed-By {FILES}/kedge.sources >/srv/system.sources")
    check("the system's keys do not accept the repository",
          "not signed" in download(host, "0.6.1", sources="/srv/system.sources"))
    host.sh("cd /srv; printf x | dd of=$(echo edge/*amd64.deb) bs=1 seek=0 conv=notrunc")
    check("a changed package is refused", "Hash Sum mismatch" in download(host, "0.6.1"))
    host.sh("cd /srv; cp amd.deb edge/*amd64.deb")


def rotate(host: Host) -> None:
    host.sh(f"{PUBLISH} old,new")
    check_download("the old key accepts two signatures", host)
    host.sh(f"{PUBLISH} new")
    check("the old key does not accept the new one", "not signed" in download(host, "0.6.1"))
    host.setup("k3s --upgrade-key /srv/windows.asc")
    check_download("a file with two keys, CRLF and a BOM works", host)
    host.setup("k3s --upgrade-key /srv/new.gpg")
    check("a rotation removes the old key", host.attempt(f"cmp /srv/new.gpg {FILES}/release.gpg")[0] == 0)


def type_token(host: Host, text: str) -> int:
    keyboard, terminal = pty.openpty()
    mode = termios.tcgetattr(terminal)
    mode[3] &= ~termios.ECHO
    termios.tcsetattr(terminal, termios.TCSANOW, mode)
    process = subprocess.Popen(host.enter("kedge setup k3s -; exit $?"), stdin=terminal, stdout=subprocess.DEVNULL,
                               stderr=terminal)
    select.select([keyboard], [], [], PATIENCE_S)
    os.write(keyboard, text.encode())
    status = process.wait(2 * PATIENCE_S)
    check("the terminal has its mode again", termios.tcgetattr(terminal) == mode)
    return status


def second_machine(first: Host, second: Host) -> None:
    first.setup("k3s --upgrade-key /srv/large.gpg")
    token = first.setup("k3s")["token"]
    second.refuses("k3s -", ".deb package", token)
    check("the second machine can decline", FILES not in str(second.setup("k3s - --upgrades off --dry-run", token)))
    second.sh(INSTALL)
    check("Ctrl-C and Ctrl-D end the input", (type_token(second, "\x03"), type_token(second, "\x04")) == (130, 1))
    check("a long token can be pasted", len(token) > 8192 and type_token(second, f"{token}\r\x04") == 0)
    check_download("the token carries the address, the key and the password", second)


def withdraw(host: Host) -> None:
    def is_reported() -> bool:
        return "cannot upgrade" in str(lasting(host))

    check("a running timer is no finding", not is_reported())
    host.sh(f"systemctl stop {TIMER}")
    check("a stopped timer is a finding", is_reported())
    check("a repeated set-up starts it", host.setup("k3s")["changes"] == [f"Start {TIMER}."])
    host.setup("k3s --upgrades off")
    check("a withdrawal lasts", host.setup("k3s")["changes"] == [] and not is_reported())
    left = host.attempt(f"ls {FILES}; systemctl is-enabled {TIMER}; systemctl is-active {TIMER}")[1]
    check("a withdrawal leaves nothing", left.split() == ["disabled", "inactive"], left)


def image(host: Host) -> None:
    for words, state in ((ALLOW, "enabled"), ("k3s --upgrades off", "disabled")):
        host.sh(f"unshare -m sh -c 'mount -t tmpfs tmpfs /run && umount -l /proc && kedge setup {words}'")
        check(f"the timer of an image is {state}", host.attempt(f"systemctl is-enabled {TIMER}")[1].strip() == state)


def main() -> None:
    with contextlib.ExitStack() as stack:
        first = boot(stack, "first", 1)
        second = boot(stack, "second", 2, first)
        for host in (first, second):
            host.sh(PACKAGES)
        publish(first)
        refusals(first)
        image(first)
        allow(first)
        trust(first)
        rotate(first)
        second_machine(first, second)
        withdraw(second)
    finish()


if __name__ == "__main__":
    main()
