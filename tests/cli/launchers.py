#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""launchers.py KEDGE : kedge in the place of a program called `etcd`, started with the arguments that
launchers written for etcd pass, ready in the way that each of them waits for, stopped as each of them stops.

{data}, {client}, {metrics}, {peer}, {pki} and {sock} stand for a folder, ports and files of this run.
"""
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402

KEDGE = os.path.realpath(sys.argv[1] if len(sys.argv) > 1 else "build/kedge")
PATIENCE_S = 20
passed = failed = 0


def ok(name, condition):
    global passed, failed
    if condition:
        passed += 1
    else:
        failed += 1
        print("FAILED:", name)


class Launch:
    """One start; its log is read by lines, as those do that wait for one."""

    def __init__(self, work, arguments, number):
        self.folder = f"{work}/{number}"
        os.mkdir(self.folder)
        self.places = dict(data=self.folder + "/data", sock=self.folder + "/etcd.sock", pki=work,
                           client=free_port(), metrics=free_port(), peer=free_port())
        self.log_path = self.folder + "/log"
        self.arguments = [a.format(**self.places) for a in arguments]

    def start(self):
        # Of our environment only what a sanitizer is told: its reports are counted elsewhere.
        environment = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        with open(self.log_path, "w") as log:
            self.process = subprocess.Popen([os.path.dirname(self.folder) + "/etcd", *self.arguments], stderr=log,
                                            stdout=subprocess.DEVNULL, env=environment | {"PATH": "/usr/bin:/bin"})

    def log(self):
        with open(self.log_path) as log:
            return log.read()

    def until(self, condition):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            if condition():
                return True
            if self.process.poll() is not None:
                break
            time.sleep(0.05)
        print(self.log()[-600:])
        return False

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(PATIENCE_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            return "killed"


def get(url, launch, client_certificate=True):
    context = None
    if url.startswith("https"):
        context = ssl.create_default_context(cafile=launch.places["pki"] + "/ca.crt")
        if client_certificate:
            context.load_cert_chain(launch.places["pki"] + "/client.crt", launch.places["pki"] + "/client.key")
    try:
        with urllib.request.urlopen(url, timeout=5, context=context) as answer:
            return answer.status, answer.read().decode()
    except (OSError, ssl.SSLError):
        return 0, ""


# --- ways to wait ---------------------------------------------------------------------------------------


def health(scheme="http"):
    return lambda launch: get(f"{scheme}://127.0.0.1:{launch.places['client']}/health", launch)[0] == 200


def probes(launch):
    """kubeadm's static pod: liveness and readiness on the metrics port, without TLS."""
    at = f"http://127.0.0.1:{launch.places['metrics']}"
    return get(at + "/livez", launch)[0] == 200 and get(at + "/readyz", launch)[0] == 200


def json_line(launch):
    """Kubernetes' integration framework: each line of stderr is JSON, and one says this."""
    messages = [json.loads(line)["msg"] for line in launch.log().splitlines()]
    return "simple token is not cryptographically signed" in messages or "ready to serve client requests" in messages


def connects(launch):
    with socket.socket(socket.AF_UNIX) as client:
        return client.connect_ex(launch.places["sock"]) == 0


LOCAL = "http://127.0.0.1:{client}"
PEER = "http://127.0.0.1:{peer}"
TLS = ["--cert-file={pki}/server.crt", "--key-file={pki}/server.key", "--trusted-ca-file={pki}/ca.crt"]
PEER_TLS = ["--peer-cert-file={pki}/server.crt", "--peer-key-file={pki}/server.key",
            "--peer-trusted-ca-file={pki}/ca.crt", "--peer-client-cert-auth=true"]
KUBEADM = ["--name=node", "--listen-client-urls=https://127.0.0.1:{client}", "--data-dir={data}",
           "--advertise-client-urls=https://127.0.0.1:{client}", "--listen-peer-urls=https://127.0.0.1:{peer}",
           "--initial-advertise-peer-urls=https://127.0.0.1:{peer}", "--initial-cluster=node=https://127.0.0.1:{peer}",
           *TLS, "--client-cert-auth=true", *PEER_TLS, "--snapshot-count=10000",
           "--listen-metrics-urls=http://127.0.0.1:{metrics}"]

# (launcher, arguments, how it waits)
LAUNCHERS = [
    ("controller-runtime's envtest",
     [f"--listen-peer-urls={PEER}", "--data-dir={data}", f"--advertise-client-urls={LOCAL}",
      f"--listen-client-urls={LOCAL}", "--unsafe-no-fsync=true"], health()),
    ("Kubernetes' integration tests over TCP",
     ["--data-dir", "{data}", "--listen-client-urls", LOCAL, "--advertise-client-urls", LOCAL, "--listen-peer-urls",
      "http://127.0.0.1:0", "-log-level", "warn", "--quota-backend-bytes", "8589934592"], json_line),
    ("Kubernetes' integration tests over a unix socket",
     ["--data-dir", "{data}", "--listen-client-urls", "unix://{sock}", "--advertise-client-urls",
      "http://127.0.0.111:0", "--listen-peer-urls", "http://127.0.0.1:0", "-log-level", "warn",
      "--quota-backend-bytes", "8589934592"], connects),
    ("Kubernetes' hack/lib/etcd.sh",
     ["--advertise-client-urls", LOCAL, "--data-dir", "{data}", "--listen-client-urls", LOCAL,
      "--listen-peer-urls", "http://localhost:0", "--log-level=warn"], health()),
    ("kwokctl",
     ["--name=node0", "--auto-compaction-retention=1", "--quota-backend-bytes=8589934592", "--data-dir={data}",
      f"--initial-advertise-peer-urls={PEER}", f"--listen-peer-urls={PEER}", f"--advertise-client-urls={LOCAL}",
      f"--listen-client-urls={LOCAL}", f"--initial-cluster=node0={PEER}", "--log-level=info"], health()),
    ("kubeadm's static pod",
     [*KUBEADM, "--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"], probes),
    ("kubeadm's static pod before etcd 3.6",
     [*KUBEADM, "--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s"],
     probes),
    ("k0s",
     [*KUBEADM, "--tls-min-version=TLS1.2", "--log-level=info", "--enable-pprof=false",
      "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
      "--auth-token=jwt,pub-key={pki}/jwt.pub,priv-key={pki}/jwt.key,sign-method=RS512,ttl=10m"], probes),
    ("k0smotron, with one replica",
     [*KUBEADM, "--client-cert-auth=true", "--tls-min-version=TLS1.2", "--enable-pprof=false",
      "--auto-compaction-mode=periodic", "--auto-compaction-retention=5m"], probes),
    ("vcluster, with one replica",
     [*KUBEADM, "--initial-cluster-token=vcluster", "--initial-cluster-state=new"], probes),
    ("MicroK8s",
     ["--data-dir={data}", "--advertise-client-urls=https://127.0.0.1:{client}",
      "--listen-client-urls=https://127.0.0.1:{client}", "--client-cert-auth", *TLS], health("https")),
]


# Starts of one of several members: each would make a store of its own. What they are told stands beside them.
THREE = f"--initial-cluster=etcd-0={PEER},etcd-1=http://127.0.0.1:1,etcd-2=http://127.0.0.1:2"
MEMBER = ["--name=etcd-0", "--data-dir={data}", f"--listen-client-urls={LOCAL}", f"--advertise-client-urls={LOCAL}"]
SEVERAL = [
    ("Kamaji's etcd, and vcluster's with three replicas",
     [*MEMBER, f"--initial-advertise-peer-urls={PEER}", THREE, "--initial-cluster-state=new"], "names 3 members"),
    ("a control plane that joins another by kubeadm or k0s",
     [*KUBEADM, f"--initial-cluster=node={PEER},first=http://127.0.0.1:1", "--initial-cluster-state=existing"],
     "names 2 members"),
    ("members that find each other", [*MEMBER, "--discovery=http://127.0.0.1:1/token"], "enables discovery"),
]
LOST = [*MEMBER, f"--initial-cluster=etcd-0={PEER}", "--initial-cluster-state=existing"]


def test_launch(work, number, name, arguments, is_ready):
    launch = Launch(work, arguments, number)
    launch.start()
    ok(f"{name}: ready", launch.until(lambda: is_ready(launch)))
    if any("client-cert-auth" in a for a in arguments):
        url = f"https://127.0.0.1:{launch.places['client']}/health"
        ok(f"{name}: with its certificate", get(url, launch)[0] == 200)
        ok(f"{name}: not without", get(url, launch, client_certificate=False)[0] == 0)
    ok(f"{name}: SIGTERM ends it with status 0", launch.stop() == 0)
    ok(f"{name}: nothing but JSON in its log", all(json.loads(line) for line in launch.log().splitlines()))


def test_refused(work, name, arguments, words):
    launch = Launch(work, arguments, name)
    launch.start()
    ok(f"{name}: no new store is made", launch.process.wait(PATIENCE_S) == 1)
    ok(f"{name}: which is said", words in launch.log())
    ok(f"{name}: and nothing is there", not os.path.exists(launch.places["data"] + "/kedge.db"))


def test_left_over(work):
    """Flags of an etcd do not stop a store that has its data."""
    launch = Launch(work, MEMBER, "left-over")
    launch.start()
    ok("a member alone: ready", launch.until(lambda: health()(launch)))
    launch.stop()
    launch.arguments = [a.format(**launch.places) for a in [*MEMBER, THREE]]
    launch.start()
    ok("with data, flags of three members do not matter", launch.until(lambda: health()(launch)))
    ok("but are told", launch.until(lambda: '"level":"warn"' in launch.log() and "names 3 members" in launch.log()))
    launch.stop()
    launch.arguments = [a.format(**launch.places) for a in LOST]
    launch.start()
    ok("a store that is said to exist, and does, serves", launch.until(lambda: health()(launch)))
    ok("without a word", '"level":"warn"' not in launch.log())
    launch.stop()


def test_what_is_asked_before(work):
    """Words that launchers look for before they start anything."""
    told = subprocess.run([work + "/etcd", "--help"], capture_output=True, text=True)
    ok("--help is status 0", told.returncode == 0)
    ok("--help has the line that envtest looks for", re.search(r"^\s*--unsafe-no-fsync\b", told.stdout, re.M))
    version = subprocess.run([work + "/etcd", "--version"], capture_output=True, text=True).stdout.split()[2]
    ok("--version's third word is a version that hack/lib/etcd.sh takes", tuple(map(int, version.split("."))) >= (3, 6, 10))


def test_preflight(work):
    """kubeadm's ExternalEtcdVersion: /version, semver, at least 3.5.24."""
    launch = Launch(work, LAUNCHERS[0][1], "preflight")
    launch.start()
    launch.until(lambda: health()(launch))
    answer = json.loads(get(f"http://127.0.0.1:{launch.places['client']}/version", launch)[1])
    numbers = re.fullmatch(r"(\d+)\.(\d+)\.(\d+)", answer["etcdserver"])
    ok("kubeadm's preflight accepts the version", numbers and tuple(map(int, numbers.groups())) >= (3, 5, 24))
    ok("and finds a cluster's", re.fullmatch(r"\d+\.\d+\.\d+", answer["etcdcluster"]))
    launch.stop()


def test_busy_port(work):
    """The integration framework takes another port when it reads this."""
    with socket.socket() as holder:
        launch = Launch(work, LAUNCHERS[1][1], "busy")
        holder.bind(("127.0.0.1", launch.places["client"]))
        holder.listen()
        launch.start()
        ok("a busy port ends it", launch.process.wait(PATIENCE_S) != 0)
        lines = [json.loads(line) for line in launch.log().splitlines()]
        ok("in the words that are looked for", any(
            line["msg"] in ("discovery failed", "failed to start etcd") and
            "bind: address already in use" in line.get("error", "") for line in lines))


def make_pki(work):
    script = """set -e; cd "$1"
openssl ecparam -genkey -name prime256v1 -noout -out ca.key
openssl req -x509 -new -key ca.key -subj /CN=test-ca -days 2 -addext keyUsage=critical,keyCertSign -out ca.crt
printf 'subjectAltName=IP:127.0.0.1,DNS:localhost' >ext
for n in server client; do
	openssl ecparam -genkey -name prime256v1 -noout -out $n.key
	openssl req -new -key $n.key -subj /CN=$n | openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 \
		-extfile ext -out $n.crt
done
openssl genrsa -traditional -out jwt.key 2048
openssl rsa -in jwt.key -pubout -out jwt.pub"""
    subprocess.run(["bash", "-c", script, "pki", work], check=True, stderr=subprocess.DEVNULL)


def main():
    with tempfile.TemporaryDirectory(prefix="kedge-launchers-") as work:
        os.symlink(KEDGE, work + "/etcd")
        make_pki(work)
        test_what_is_asked_before(work)
        for row in [*SEVERAL, ("a store that is said to exist", LOST, "its disk is mounted")]:
            test_refused(work, *row)
        test_left_over(work)
        for number, row in enumerate(LAUNCHERS):
            test_launch(work, number, *row)
        test_preflight(work)
        test_busy_port(work)
    print(f"{passed} passed, {failed} failed")
    return failed != 0


sys.exit(main())
