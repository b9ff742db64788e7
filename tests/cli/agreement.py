#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""agreement.py [KEDGE]: `kedge config check` accepts exactly the settings with which `kedge serve` starts.

Every option of `kedge serve --help` is tried with good and bad values. A text option without a row here fails the test.
The check must leave the working directory unchanged. For good settings it must also pass while the server runs."""
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading

KEDGE = os.path.realpath(sys.argv[1] if len(sys.argv) > 1 else "build/kedge")
PATIENCE_S = 60

# A case is a string of flags. {a}, {b} and {c} are free ports, and {pki} is a directory of keys and certificates.
# The working directory has a regular file "file" and a directory "dir"; the data directory is "data".
BASE = ("--data-dir=data --unsafe-no-fsync "
        "--listen-client-urls=http://127.0.0.1:{a} --advertise-client-urls=http://127.0.0.1:{a} ")
HTTPS = "--listen-client-urls=https://127.0.0.1:{a} "
TLS = HTTPS + "--cert-file={pki}/a.crt --key-file={pki}/a.key "
HUB = "--sync-listen=127.0.0.1:{c} "
ETCD = HUB + "--sync-etcd=https://127.0.0.1:{b} "
MANY_URLS = ",".join(f"http://127.0.0.1:{port}" for port in range(1, 66))
MANY_NAMES = ",".join(f"name{number}" for number in range(65))
SUITE = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
BAD_FILES = ["missing", "dir", "file"]
NOT_LOCAL = "192.0.2.1"  # reserved for documentation; it is only bound, so no packet is sent
UNRESOLVABLE = "a..b"  # not a valid name, so the resolver sends no query


def values(option, good, bad, context=""):
    return [(f"{context}--{option}={value}", value in good) for value in good + bad]


def listener(option):
    return values(option, ["http://127.0.0.1:{b}", "http://localhost:{b}", "unix://dir/s", "unix://data/s"], [
        "127.0.0.1:{b}", "https://127.0.0.1:{b}", f"http://{NOT_LOCAL}:{{b}}", f"http://{UNRESOLVABLE}:{{b}}",
        "http://127.0.0.1:{b},http://localhost:{b}", "unix://missing/s", "unix://file", "unix://file/s", "unix://data",
        "unix://dir/s,unix://./dir//s", "unix://data/kedge.sock"])


CASES = [
    *listener("listen-client-urls"), *listener("listen-client-http-urls"),
    *values("listen-metrics-urls", ["http://127.0.0.1:{b}"], ["http://localhost:{a}", "unix://missing/s"]),
    *values("listen-admin-urls", ["http://127.0.0.1:{b}"], ["http://localhost:{a}", "unix://missing/s"]),
    ("--listen-admin-urls=https://127.0.0.1:{b} --cert-file=file --key-file=file", False),
    *values("advertise-client-urls", ["http://a:1,http://b:1"], [MANY_URLS]),
    *values("initial-advertise-peer-urls", ["http://a:1"], [MANY_URLS]),
    *values("name", ["one", ""], []),
    *values("data-dir", ["dir", "new/below/data"], ["file", "file/data", "dangling", "{pki}/etcd", "x" * 300]),
    *values("control-socket", ["dir/s", "data/s", "d" * 40 + "/../" + "s" * 79], [], "--data-dir=data "),
    *values("control-socket", [], ["missing/s", "file/s", "dir", "s" * 120, "d" * 40 + "/" + "s" * 80]),
    ("--control-socket=dir/s --listen-metrics-urls=unix://dir/s", False),
    *values("initial-cluster", ["a=http://a:1"], ["a=http://a:1,b=http://b:1"]),
    *values("initial-cluster-state", ["new"], ["existing"]),
    ("--data-dir=hub --initial-cluster-state=existing", True),
    *values("discovery", [""], ["http://127.0.0.1:{b}"]),
    *values("discovery-endpoints", [""], ["127.0.0.1:{b}"]),
    *values("discovery-srv", [""], ["localhost"]),
    *values("feature-gates", ["StopGRPCServiceOnDefrag=true"], ["Nothing=true"]),
    *values("auto-compaction-retention", ["1h"], ["soon", "-1h"]),
    *values("auto-compaction-mode", ["revision"], ["never"], "--auto-compaction-retention=5 "),
    *values("cert-file", ["{pki}/a.crt"], BAD_FILES + ["{pki}/b.crt", "{pki}/a.key", "{pki}/a.der", ""], TLS),
    *values("key-file", ["{pki}/a.key"], BAD_FILES + ["{pki}/b.key", "{pki}/locked.key", ""], TLS),
    ("--cert-file=missing --key-file=missing", True),  # no listener uses them
    *values("trusted-ca-file", ["{pki}/b.crt"], BAD_FILES + ["{pki}/a.key"], TLS),
    *values("trusted-ca-file", ["{pki}/b.crt"], ["file"], HTTPS + "--auto-tls "),
    *values("trusted-ca-file", ["{pki}/b.crt"], ["file"], HTTPS + "--cert-dir=tls "),
    *values("client-crl-file", ["{pki}/a.crl"], BAD_FILES + ["{pki}/a.crt"], TLS),
    *values("cert-dir", ["dir", "new/tls"], ["file", "file/tls"], HTTPS),
    *values("cert-dir", ["{pki}/own"], ["{pki}/corrupt-ca", "{pki}/no-ca-key", "{pki}/wrong-key"], HTTPS),
    *values("client-cert-allowed-hostname", ["a,b"], [MANY_NAMES], TLS),
    *values("client-cert-allowed-cn", ["a,b"], [MANY_NAMES], TLS),
    *values("client-cert-read-only-cn", ["a,b", MANY_NAMES], [], TLS),
    *values("self-signed-cert-validity", ["1", "100"], ["0", "101", "4294967295"], HTTPS + "--auto-tls "),
    *values("cipher-suites", [SUITE, "TLS_AES_128_GCM_SHA256"], ["AES", SUITE + ",x"], TLS),
    *values("cipher-suites", [SUITE], ["AES"], HTTPS + "--cert-dir=tls "),
    *values("tls-min-version", ["TLS1.2"], ["TLS1.3", "TLS1.1"], TLS + f"--cipher-suites={SUITE} "),
    *values("tls-max-version", ["TLS1.3"], ["TLS1.2", "1.3"], TLS + "--tls-min-version=TLS1.3 "),
    *values("auth-token", ["simple", "simple,a=b", "jwt,sign-method=ES256,priv-key={pki}/a.key,ttl=1m"], [
        "", "JWT", "jwt", "simple,a", "jwt,sign-method=none", "jwt,sign-method=ES256,priv-key=missing",
        "jwt,sign-method=RS256,priv-key={pki}/a.key", "jwt,sign-method=ES256,priv-key={pki}/a.key,ttl=soon",
        "jwt,sign-method=ES256,priv-key={pki}/a.key,pub-key={pki}/b.crt"]),
    *values("host-whitelist", ["a,b", ""], []),
    *values("cors", ["http://a", ""], []),
    *values("sync-listen", ["127.0.0.1:{c}"], ["{c}", "localhost:{a}", NOT_LOCAL + ":{c}", "127.0.0.1,x..y:{c}"]),
    *values("sync-proxy", ["http://127.0.0.1:{b}", "none"], ["socks5://127.0.0.1:{b}", "http://u:p@127.0.0.1:{b}"]),
    *values("sync-proxy-credentials-file", ["file", "missing"], []),  # read at each connection, not at the start
    *values("sync-advertise", ["hub.example.com:2390,[::1]:443"],
            ["hub", "https://hub:1", "0.0.0.0:2390", "a:1,,b:1", ",".join(f"hub:{n}" for n in range(1, 10))], HUB),
    *values("sync-proxy-protocol-from", ["10.0.0.0/8,::1"], ["localhost", "10.0.0.0/33"], HUB),
    *values("sync-rules", ["{pki}/rules.yaml"], BAD_FILES, HUB),
    *values("sync-ca", ["hub/sync/ca.pem"], BAD_FILES + ["{pki}/a.crt"], HUB),
    *values("sync-ca", ["hub/sync/ca.pem"], ["{pki}/a.pem"], HUB + "--data-dir=hub "),
    *values("sync-etcd", ["127.0.0.1:{b}"], ["ftp://127.0.0.1:{b}", ","], HUB),
    *values("sync-etcd-cacert", ["{pki}/a.crt"], BAD_FILES, ETCD),
    *values("sync-etcd-cert", ["{pki}/a.crt"], ["file", ""], ETCD + "--sync-etcd-key={pki}/a.key "),
    *values("sync-etcd-key", [], ["missing", "{pki}/b.key"], ETCD + "--sync-etcd-cert={pki}/a.crt "),
    *values("pair-virtual-ip", ["none", "127.0.0.1", "[::1]:443"], ["", "127.0.0.1/8"], "--sync-hub-promotion "),
    *values("pod-access", ["logs", "all"], ["true", ""]),
    *values("pod-access-namespaces", ["shop,team-*", ""], ["Shop", "shop,"]),
    *values("pod-access-server", ["https://localhost:{b}"], ["http://127.0.0.1:{b}", "https://127.0.0.1"]),
    *values("pod-access-token-dir", ["dir", "missing"], []),  # read for each session, not at the start
    *values("log-level", ["debug"], ["loud"]),
    *values("log-format", ["console"], ["xml"]),
    *values("log-outputs", ["stderr", "missing/log"], []),
    *values("audit-log-path", ["-", "file", "dir/log"], ["dir", "missing/log", "file/log", "data/log", "new/"]),
    *values("metrics", ["extensive"], ["all"]),
    *values("config-file", [], BAD_FILES),
]

PKI = """set -e
for name in a b; do
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name \
        -keyout $name.key -out $name.crt
done
cat a.key a.crt >a.pem
openssl x509 -in a.crt -outform DER -out a.der
openssl pkey -in a.key -aes128 -passout pass:secret -out locked.key
printf '[ca]\\ndefault_ca=a\\n[a]\\ndatabase=index\\ndefault_md=sha256\\n' >ca.cnf
: >index
openssl ca -config ca.cnf -gencrl -crldays 2 -cert a.crt -keyfile a.key -out a.crl
echo 'profile: twin' >rules.yaml
mkdir -p etcd/member/snap own corrupt-ca no-ca-key wrong-key
for name in ca server client; do cp a.crt own/$name.crt; cp a.key own/$name.key; done
echo text >corrupt-ca/ca.crt
cp a.crt no-ca-key/ca.crt
cp own/* wrong-key
cp b.key wrong-key/server.key
echo data >etcd/member/snap/db
"""


def extreme_cases(options):
    """Numbers, durations and switches, recognized by their defaults. The commands only have to agree on these."""
    for option, default in options.items():
        if default in ("true", "false"):
            tried = ["false" if default == "true" else "true"]
        elif re.fullmatch(r"\d+[smh]?", default):
            tried = ["0", "1", "-1", "4294967295", "9223372036854775807"]
        else:
            continue
        context = HUB if option.startswith("sync-") else ""
        yield from ((f"{context}--{option}={value}", None) for value in tried)


def command_line(case, pki):
    holders = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
    ports = dict(zip("abc", (holder.getsockname()[1] for holder in holders)))
    for holder in holders:
        holder.close()
    return [word.format(pki=pki, **ports) for word in (BASE + case).split()]


def check(flags, directory):
    done = subprocess.run([KEDGE, "config", "check", *flags], cwd=directory, capture_output=True, text=True,
                          timeout=PATIENCE_S)
    return done.returncode, done.stdout + done.stderr


def serve(flags, directory, while_running=lambda: None):
    """Returns whether the server came up with all of its listeners, and its log."""
    with subprocess.Popen([KEDGE, "serve", *flags], cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                          text=True) as process:
        timer = threading.Timer(PATIENCE_S, process.kill)
        timer.start()
        log = ""
        try:
            for line in process.stderr:
                log += line
                if "ready to serve client requests" in line and "status page (--listen-admin-urls)" in log:
                    break
                if "ready to serve client requests" in line:
                    while_running()
                    return True, log
            return False, log
        finally:
            timer.cancel()
            process.kill()


def contents(directory):
    return {path: (path.lstat().st_mtime_ns, path.lstat().st_size) for path in [directory, *directory.rglob("*")]}


def compare(case, is_good, pki, directory):
    """Returns what is wrong, or None."""
    (directory / "dir").mkdir(parents=True)
    (directory / ("d" * 40)).mkdir()
    (directory / "file").write_text("not: [what it should be\n")
    (directory / "dangling").symlink_to("missing/target")
    if "=hub" in case:
        shutil.copytree(pki / "hub", directory / "hub", ignore=shutil.ignore_patterns("*.sock*"))
    flags = command_line(case, pki)
    before = contents(directory)
    status, said = check(flags, directory)
    if contents(directory) != before:
        return "config check changed the directory"
    again = []
    starts, log = serve(flags, directory, lambda: is_good and again.append(check(flags, directory)))
    if status != (0 if starts else 2) or is_good not in (None, starts):
        return f"config check exits with {status}, serve {'starts' if starts else 'refuses'}\n  {said}  {log[-400:]}"
    if again and again[0][0]:
        return f"config check fails while the server runs: {again[0][1]}"
    return None


def main():
    text = subprocess.run([KEDGE, "serve", "--help"], capture_output=True, text=True, check=True).stdout
    options = dict(re.findall(r"^  --(\S+) '(.*)'$", text, re.MULTILINE))
    cases = CASES + list(extreme_cases(options))
    tried = {case.split()[-1].split("=")[0][2:] for case, _ in cases}
    failures = [f"--{option} has no case" for option in options if option not in tried]
    if not options:
        failures.append("kedge serve --help lists no options")
    with tempfile.TemporaryDirectory() as work:
        pki = pathlib.Path(work) / "pki"
        pki.mkdir()
        subprocess.run(["sh", "-c", PKI], cwd=pki, check=True, capture_output=True)
        started, log = serve(command_line(HUB + "--data-dir=hub", pki), pki)
        if not started:
            sys.exit(f"a hub does not start: {log}")
        for number, (case, is_good) in enumerate(cases):
            directory = pathlib.Path(work) / str(number)
            if wrong := compare(case, is_good, pki, directory):
                failures.append(f"{case[:200]}: {wrong}")
            shutil.rmtree(directory)
    for failure in failures:
        print("FAILED:", failure)
    print(f"{len(cases) - len(failures)} passed, {len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
