# SPDX-License-Identifier: Apache-2.0
"""The scenarios of run.sh. They follow the steps of the manual, and stop at the first check that fails."""
import base64
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import traffic
from machines import (K3S_CONFIG, K3S_DIR, KEDGE_CONFIG, KUBECONFIG, ROOT, Failure, Machine, datastore_settings,
                      make_bridge, until)

WORKLOAD = """
apiVersion: v1
kind: Node
metadata: {name: worker}
status: {allocatable: {cpu: 8, memory: 8Gi, pods: 110}, capacity: {cpu: 8, memory: 8Gi, pods: 110}}
---
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {password: correct-horse}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
"""
SERVER_NODE = """
apiVersion: v1
kind: Node
metadata:
  name: %s
  labels: {node-role.kubernetes.io/control-plane: "true"}
  annotations: {k3s.io/encryption-config-hash: %s}
status: {nodeInfo: {kubeletVersion: v1.35.1}}
"""
ENCRYPTION = "secrets-encryption: true\n"
IMPORTED = "/var/lib/kedge/imported"
TWIN = "/sites/berlin"
SECRET = "/registry/secrets/default/db"

work = Path(tempfile.mkdtemp(prefix="kedge-k3s."))
machines = []
passed = 0


def machine(name, hostname=None):
    machines.append(Machine(work, name, hostname))
    return machines[-1]


def check(what, is_true):
    global passed
    if not is_true:
        raise Failure(f"not true: {what}")
    passed += 1
    print(time.strftime("%T"), "ok:", what, flush=True)


def soon(what, condition):
    check(what, until(what, condition))


def runs_pods(server, count):
    return server.get("deployment", "web")["status"].get("readyReplicas") == count


def deploy(server):
    server.kubectl("apply", "--filename", "-", input=WORKLOAD)
    soon(f"{server.name} runs a Deployment", lambda: runs_pods(server, 3))


def scale(server, count, when):
    until("the API server accepts a write", lambda: server.kubectl("scale", "deployment", "web", f"--replicas={count}"))
    soon(f"the controllers and the scheduler work {when}", lambda: runs_pods(server, count))


def password(server, name="db"):
    return base64.b64decode(server.get("secret", name)["data"]["password"]).decode()


def versions(server):
    return [(item["metadata"]["uid"], item["metadata"]["resourceVersion"])
            for item in server.get("secrets,configmaps,serviceaccounts,deployments,replicasets")["items"]]


def use_data_dir(server, data_dir):
    config = server.path(KEDGE_CONFIG)
    config.write_text(re.sub(r"(?m)^data-dir: .*", f"data-dir: {data_dir}", config.read_text()))


# --- one server ---

def single():
    server = machine("single")
    server.start_kedge()
    server.configure_k3s(datastore_settings())
    server.start_cluster()
    deploy(server)
    check("the objects are in kedge", len(server.keys("/registry/pods/default/")) == 3)
    check("doctor accepts the token", "token matches" in server.findings("ok"))
    server.stop("kedge", kill=True)
    server.start_kedge()
    scale(server, 4, "after a crash of kedge")

    refusal = server.attempt("k3s", "etcd-snapshot", "save")
    check("k3s etcd-snapshot fails", refusal.returncode and "etcd datastore disabled" in refusal.stderr)
    server.run("kedge", "snapshot", "save", "/var/lib/backup.db")
    token = server.path(f"{K3S_DIR}/token").read_text()
    server.power_off()
    other = machine("restored")
    shutil.copy(server.path("/var/lib/backup.db"), other.path("/var/lib"))
    other.run("kedge", "snapshot", "restore", "/var/lib/backup.db", "--data-dir", "/var/lib/kedge/data")
    other.start_kedge()
    check("doctor asks for the token after the restore", "no token was found" in other.findings("warning"))
    other.configure_k3s(datastore_settings() + f"token: {token}")
    other.start_cluster()
    check("a kedge snapshot and the token restore the cluster on another machine", password(other) == "correct-horse")
    scale(other, 5, "after the restore")


# --- an HA pair ---

def pair():
    witness, members = machine("witness"), [machine("first"), machine("second")]
    witness.start("witness", "kedge", "witness", "--data-dir", "/var/lib/kedge-witness")
    until("the witness runs", lambda: "ready to witness" in witness.log("witness"))
    created = members[0].run("kedge", "pair", "create", "--address", f"{members[0].address}:2392",
                             "--witness", f"{witness.address}:2393")
    members[1].run("kedge", "pair", "join", "-", "--address", f"{members[1].address}:2392",
                   input=re.search(r"kedgepair1\.\S+", created)[0])

    def is_in_sync():
        return all(member.report("pair", "status").get("replication") == "in sync" for member in members)

    for member in members:
        member.start_kedge()
        member.configure_k3s(datastore_settings() + ENCRYPTION + "token: shared-token\n")
    until("the pair is in sync", is_in_sync)
    # The first k3s server holds the leases of the controllers, and runs on the leader of the pair.
    members.sort(key=lambda member: member.report("pair", "status")["state"] != "leader")
    leader, follower = members
    leader.start_k3s()
    leader.wait_for_k3s()
    follower.start_cluster()
    deploy(follower)
    check("the second k3s server has the keys of the first", password(leader) == "correct-horse")

    leader.kubectl("create", "secret", "generic", "last", "--from-literal=password=acknowledged")
    leader.power_off()
    soon("the last acknowledged write survives the failover", lambda: password(follower, "last") == "acknowledged")
    scale(follower, 5, "after the failover, without a restart of k3s")
    leader.start_kedge()
    leader.start_k3s()
    soon("the failed member catches up", is_in_sync)
    leader.wait_for_k3s()
    check("its k3s server shows what was written meanwhile", runs_pods(leader, 5))


# --- a site and its replacement ---

def join(hub, server, command):
    token = hub.report("site", command, "berlin", "--address", f"{hub.address}:2390")["token"]
    server.run("kedge", "join", "-", input=token)
    server.start_kedge()
    until("the site is in sync", lambda: is_in_sync(server))


def is_in_sync(server):
    return [peer["state"] for peer in server.report("status").get("peers", [])] == ["even"]


def pending(server):
    return [change["key"] for change in server.report("pending", "list")["pending"]]


def check_credentials(hub, server):
    server.kubectl("--namespace=kube-system", "create", "secret", "generic", "bootstrap-token-abcdef",
                   "--type=bootstrap.kubernetes.io/token", "--from-literal=token-id=abcdef")
    until("k3s has stored its serving key", lambda: server.get("--namespace=kube-system", "secret", "k3s-serving"))
    server.kubectl("create", "configmap", "marker")
    until("later writes have arrived", lambda: hub.keys(f"{TWIN}/registry/configmaps/default/marker"))
    check("the credentials in kube-system stay at the site", not hub.keys(f"{TWIN}/registry/secrets/kube-system/"))


def check_twin(hub, server):
    hub.run("kedge", "twin", "berlin", "--", "kubectl", "scale", "deployment", "web", "--replicas=4")
    soon("a change in the twin reaches k3s", lambda: runs_pods(server, 4))


def check_key_rotation(hub, server):
    old = server.value(SECRET)
    # k3s tracks a rotation on the server's own Node, which the agent would have registered.
    state = server.path(f"{K3S_DIR}/cred/encryption-state.json").read_text()
    server.kubectl("create", "--filename", "-", input=SERVER_NODE % (server.name, state))
    server.run("k3s", "secrets-encrypt", "rotate-keys")
    until("k3s has encrypted all Secrets again",
          lambda: "reencrypt_finished" in server.run("k3s", "secrets-encrypt", "status"))
    soon("the hub gets the Secret under the new key", lambda: old != server.value(SECRET) == hub.value(TWIN + SECRET))
    hub.put(f"{TWIN}{SECRET}-stale", old)
    soon("a Secret under the retired key is held", lambda: any("db-stale" in key for key in pending(server)))
    check("k3s still lists Secrets", server.get("secrets")["items"])
    server.run("kedge", "pending", "reject", "--all")


def check_old_keys(old, new):
    check("the replacement reads the encrypted Secret", password(new) == "correct-horse")
    check("doctor confirms the key", "has the aescbc key" in new.findings("ok") and not new.findings("wrong"))
    shutil.copy(old.path(KUBECONFIG), new.path("/etc/old.yaml"))
    check("the old kubeconfig works", new.kubectl("--kubeconfig=/etc/old.yaml", "get", "secrets"))


def check_replacement(hub, old):
    bootstrap, = old.keys("/bootstrap/")
    soon("the hub has the current bootstrap data", lambda: hub.value(TWIN + bootstrap) == old.value(bootstrap))
    pod_token = old.kubectl("create", "token", "default").strip()
    until("the site is in sync", lambda: is_in_sync(old))
    old.power_off()

    new = machine("replacement", hostname=old.name)
    join(hub, new, "replace")
    new.configure_k3s(datastore_settings() + ENCRYPTION)
    check("doctor asks for the k3s token", "no token was found" in new.findings("warning"))
    new.append(K3S_CONFIG, "token: " + old.path(f"{K3S_DIR}/token").read_text())
    check("doctor accepts the old token", "token matches" in new.findings("ok"))
    new.start_cluster()
    check_old_keys(old, new)
    review = f"apiVersion: authentication.k8s.io/v1\nkind: TokenReview\nspec: {{token: {pod_token}}}\n"
    check("an old service account token works",
          "authenticated: true" in new.kubectl("create", "--filename", "-", "--output", "yaml", input=review))
    scale(new, 6, "on the replacement")
    soon("the twin follows the replacement", lambda: len(hub.keys(f"{TWIN}/registry/pods/default/")) == 6)
    check(f"nothing is pending on the replacement {pending(new)}", not pending(new))


def start_hub(name):
    hub = machine(name)
    hub.append(KEDGE_CONFIG, "sync-listen: 0.0.0.0:2390\n")
    hub.start_kedge()
    return hub


def check_idle(hub, server):
    """Heartbeats wait for their turn while k3s renews leases that never replicate. Neither is lag."""
    def is_mostly_in_sync():
        count = 0
        for _ in range(30):
            count += is_in_sync(server) and [row["state"] for row in hub.report("status")["sites"]] == ["even"]
            time.sleep(0.7)
        print(f"both sides were in sync in {count} of 30 samples", flush=True)
        return count >= 27
    soon("the idle site and its hub show that they are in sync", is_mostly_in_sync)


def site():
    hub, server = start_hub("hub"), machine("berlin")
    join(hub, server, "add")
    server.configure_k3s(datastore_settings() + ENCRYPTION)
    server.start_cluster()
    deploy(server)
    soon("the Pods reach the hub", lambda: len(hub.keys(f"{TWIN}/registry/pods/default/")) == 3)
    soon("the Secret reaches the hub encrypted", lambda: hub.value(TWIN + SECRET).startswith(b"k8s:enc:aescbc:"))
    check_idle(hub, server)
    check_credentials(hub, server)
    check_twin(hub, server)
    check_key_rotation(hub, server)
    check_replacement(hub, server)


def keys():
    """A site that keeps its bootstrap data is replaced with the files that the manual says to keep."""
    hub, old, new = start_hub("keys-hub"), machine("keys-old"), machine("keys-new", hostname="keys-old")
    old.path("/etc/kedge/rules.yaml").write_text("profile: twin\ngates:\n  k3s-bootstrap: keep\n")
    old.append(KEDGE_CONFIG, "sync-rules: /etc/kedge/rules.yaml\n")
    join(hub, old, "add")
    old.configure_k3s(datastore_settings() + ENCRYPTION)
    old.start_k3s()
    old.wait_for_k3s()
    old.kubectl("apply", "--filename", "-", input=WORKLOAD)
    until("the Secret reaches the hub", lambda: hub.value(TWIN + SECRET))
    check("the hub has no bootstrap data", not hub.keys(f"{TWIN}/bootstrap/"))
    old.power_off()

    join(hub, new, "replace")
    new.configure_k3s(datastore_settings() + ENCRYPTION + "token: " + old.path(f"{K3S_DIR}/token").read_text())
    check("doctor names the missing keys", "server-ca.key" in new.findings("warning"))
    for directory in (f"{K3S_DIR}/tls", f"{K3S_DIR}/cred"):
        shutil.copytree(old.path(directory), new.path(directory))
    check("doctor accepts the restored files",
          "has the aescbc key" in new.findings("ok") and not new.findings("warning"))
    new.start_k3s()
    new.wait_for_k3s()
    check_old_keys(old, new)


def idle():
    metered, default = machine("metered"), machine("default")
    for server in metered, default:
        traffic.prepare(server, server is metered)
        join(start_hub(server.name + "-hub"), server, "add")
    metered.configure_k3s(datastore_settings())
    metered.start_cluster()
    deploy(metered)
    traffic.repeat_writes(metered, default)
    less, more = traffic.daily_megabytes(metered, default)
    check("k3s ran all the time", all(process.poll() is None for process in metered.processes.values()))
    check(f"a metered site uses at most 2 MB a day: {less:.2f} MB, and {more:.2f} MB by default", less <= 2 < more)


# --- migration ---

def import_cluster(server, settings, source):
    """Runs k3s on a datastore of its own, and imports that datastore. Returns the objects and the report."""
    server.configure_k3s(ENCRYPTION + settings)
    server.start_cluster()
    deploy(server)
    before = versions(server)
    server.stop_cluster()
    report = server.report("import", f"{K3S_DIR}/db/{source}", "--data-dir", IMPORTED)
    check(f"the import of {source} is complete", report.get("completeness") == "complete")
    use_data_dir(server, IMPORTED)
    server.start_kedge()
    server.append(K3S_CONFIG, datastore_settings())
    return before, report


def check_migrated(server, before):
    server.start_cluster()
    check("the objects and their resource versions are unchanged", versions(server) == before)
    check("the encrypted Secret is readable", password(server) == "correct-horse")
    scale(server, 4, "after the migration")
    check("k3s writes to kedge", len(server.keys("/registry/pods/default/")) == 4)


def sqlite():
    server = machine("sqlite")
    before, _ = import_cluster(server, "", "state.db")
    check_migrated(server, before)
    before = versions(server)
    server.stop_cluster()
    for file in server.path(f"{K3S_DIR}/db").glob("state.db*"):
        file.unlink()
    server.run("kedge", "export", f"{K3S_DIR}/db/state.db")
    server.stop("kedge")
    server.configure_k3s(ENCRYPTION)
    server.start_cluster()
    check("k3s continues on an exported SQLite file", versions(server) == before)
    scale(server, 5, "on SQLite again")


def etcd():
    server, etcd_dir = machine("etcd"), f"{K3S_DIR}/db/etcd"
    before, report = import_cluster(server, "cluster-init: true\n", "etcd/member/snap/db")
    check("the import names the directory of the embedded etcd", etcd_dir in " ".join(report["notes"]))
    check("doctor reports the directory as an error", etcd_dir in server.findings("wrong"))
    server.path(etcd_dir).rename(server.path("/var/lib/old-etcd"))
    check("doctor is satisfied when the directory is gone", not server.findings("wrong"))
    check_migrated(server, before)
    finalizers = server.get("node", "worker")["metadata"].get("finalizers", [])
    check("the Node has the finalizer of the embedded etcd", "wrangler.cattle.io/managed-etcd-controller" in finalizers)
    page = (ROOT / "docs/how-to/migrate.md").read_text()
    server.run("sh", "-c", re.search(r"kubectl patch [^`]*", page)[0])
    server.kubectl("delete", "node", "worker", "--wait=false")
    soon("a Node can be deleted after the manual's command has removed its finalizer",
         lambda: not server.get("nodes")["items"])


def main():
    scenarios = {scenario.__name__: scenario for scenario in (single, pair, site, keys, sqlite, etcd, idle)}
    if unknown := set(sys.argv[1:]) - set(scenarios):
        sys.exit(f"unknown scenario {unknown.pop()}; choose from: {' '.join(scenarios)}")
    make_bridge()
    failed = 0
    for name in sys.argv[1:] or [name for name in scenarios if name != "idle"]:
        print("==", name, flush=True)
        try:
            scenarios[name]()
        except (Failure, RuntimeError, subprocess.SubprocessError) as failure:
            print(f"FAILED: {name}: {failure}", flush=True)
            failed += 1
        for running in machines:
            running.power_off()
    if failed:
        print(f"The logs are in {work}.")
    else:
        shutil.rmtree(work)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
