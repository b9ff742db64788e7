#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`kedge setup` on machines that run systemd and kedge's units: its refusals, interruptions and repetitions.

k3s, keepalived and the fleet API server are units that only sleep. `make test-shop` runs the real programs.
"""
import base64
import contextlib
import hashlib
import json
import os
import subprocess
import sys

sys.path[:0] = ["tests/lib", "tests/docs/pages"]
from checks import PATIENCE_S, check, finish, happens  # noqa: E402
from machine import Machine  # noqa: E402

K3S = "/etc/rancher/k3s/config.yaml.d/50-kedge.yaml"
DROP_IN = "/etc/kedge/kedge.yaml.d/50-setup.yaml"
KEEPALIVED = "/etc/keepalived/keepalived.conf"
K3S_TOKEN = "/var/lib/kedge-setup/k3s-token"
LIMIT = "/etc/kedge/hub-limit.yaml"
MANIFESTS = "/var/lib/rancher/k3s/server/manifests"
TIMER = "kedge-snapshot.timer"
HUB = "10.0.0.9:2390"
PAIR = "k3s --virtual-ip 10.0.0.10"
STAND_INS = r"""
rm -rf /etc/rancher /var/lib/rancher /etc/keepalived /usr/sbin/keepalived /usr/{local/,}bin/kube-apiserver
for unit in k3s keepalived kedge-fleet; do
    printf '[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n' \
        >/etc/systemd/system/$unit.service
done
install -D /dev/fd/0 /opt/interrupt/systemctl <<'END'
#!/bin/sh
[ "$1" = restart ] && kill -KILL "$(cat /run/setup.pid)" && exit
exec /bin/systemctl "$@"
END
"""
# A router that advertises 10.0.0.99 with the VRRP ID 20.
ADVERTISE = """import socket, time
link = socket.socket(socket.AF_INET, socket.SOCK_RAW, 112)
link.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
while link.sendto(bytes([0x21, 20, 100, 1, 0, 1, 0, 0, 10, 0, 0, 99]), ("224.0.0.18", 0)):
    open("/run/advertises", "w").close()
    time.sleep(0.1)
"""
FINGERPRINT = """find /etc/{kedge,rancher,keepalived,systemd/system} /var/lib/{kedge-setup,kedge/data/pair} \
    /var/lib/kedge/data/sync/site.pem -printf '%p %i\n' 2>/dev/null || true
systemctl show -p InvocationID kedge k3s keepalived kedge-fleet"""


class Host(Machine):
    def attempt(self, command, given=""):
        result = self.run(command, 2 * PATIENCE_S, given.encode())
        return result.returncode, result.stdout.decode()

    def sh(self, command, given=""):
        status, output = self.attempt(f"set -e; {command}", given)
        assert status == 0, f"{self.name}: {command}: {output}"
        return output

    def write(self, path, text):
        self.sh(f"mkdir -p $(dirname {path}); cat >{path}", text)

    def setup(self, words, token=""):
        return json.loads(self.sh(f"kedge setup {words} --output json", token))

    def fails(self, command, message, token=""):
        status, output = self.attempt(command, token)
        check(f"{command} fails with: {message}", status == 1 and message in output, output)

    @contextlib.contextmanager
    def unchanged(self, what):
        before = self.sh(FINGERPRINT)
        yield
        after = self.sh(FINGERPRINT)
        check(f"{what} changes nothing", after == before, set(after.splitlines()) ^ set(before.splitlines()))

    def refuses(self, words, message, token=""):
        with self.unchanged(f"the refused `{words}`"):
            self.fails(f"kedge setup {words}", message, token)

    def interrupt(self, words, token=""):
        status, output = self.attempt("(echo $BASHPID >/run/setup.pid; "
                                      f"PATH=/opt/interrupt:$PATH exec kedge setup {words}); exit $?", token)
        check(f"`{words}` is killed before its restart", status == 137, output)

    def await_invitation(self):
        """After a new invitation, kedge restarts and changes the site's key in the background."""
        def has_ended():
            log = self.sh("journalctl -u kedge -o cat").split('"replace --output')[-1]
            return "ready to serve" in log and "the site has a new key, and" in log
        check("the invitation takes effect", happens(has_ended))

    def saves_nightly(self):
        return self.attempt(f"systemctl is-enabled {TIMER} && systemctl is-active {TIMER}")[0] == 0

    def site_token(self, verb, name):
        return json.loads(self.sh(f"kedge site {verb} {name} --address {HUB} --output json"))["token"]


def boot(stack, name, number, hub=None):
    host = Host(name)
    stack.callback(host.stop)
    if problem := host.wait():
        print(f"skipped: {problem}")
        sys.exit(77)
    host.sh(f"cd {os.getcwd()}; hostname {name}; tests/docs/pages/install.sh; {STAND_INS}")
    if hub:
        subprocess.run(f"nsenter -t {hub.init} -n ip link add {name} up master eth0 type veth peer name eth0 "
                       f"netns {host.init}".split(), check=True)
    else:
        host.sh("ip link add eth0 address 02:00:00:00:00:09 type bridge")
    host.sh(f"ip address add 10.0.0.{number}/24 dev eth0; ip link set eth0 up")
    return host


def set_up_hub(hub):
    words = f"hub --address {HUB}"
    hub.refuses(words, "curl -fLo kube-apiserver")
    hub.sh("ln -s /bin/true /usr/local/bin/kube-apiserver")
    hub.refuses("hub --address 10.0.0.9:2379", "Address already in use")
    hub.refuses("hub --address 10.0.0.9:443", "below 1024")
    hub.refuses(f"{words} --service-range $'10.0.0.0/8\\nUser=root'", "needs a range")
    hub.interrupt(f"{words} --service-range 10.50.0.128/25")
    broken = "/run/systemd/system/kedge-fleet.service.d/broken.conf"
    hub.write(broken, "[Service]\nExecStartPre=sh -c 'echo the real cause; echo goodbye; journalctl --sync; exit 1'\n")
    hub.fails(f"kedge setup {words}", "the real cause")
    hub.sh(f"rm {broken}")
    hub.setup(words)
    check("a repeated run does the missed restart", json.loads(hub.sh("kedge status --output json"))["role"] == "hub")
    check("the fleet keeps its range", "10.50.0.128/25" in hub.sh("systemctl show -p Environment kedge-fleet"))
    check("a finished hub needs no change", hub.setup(words)["changes"] == [])
    hub.refuses("k3s", "this machine is a hub")
    check("a new hub writes Events", "sync-events: true" in hub.sh(f"cat {DROP_IN}"))
    check("a hub saves snapshots", hub.saves_nightly())
    archived = hub.sh("systemctl start kedge-snapshot; tar -tf $(ls /var/lib/kedge/snapshots/*.tar | tail -n 1)")
    for path in ("data/sync/ca.pem", "tls/ca.crt", DROP_IN[1:], "kedge-fleet.service.d/50-setup.conf"):
        check(f"the hub's backup has {path}", path in archived, archived)


def refusals(host):
    for path in ("state.db", "etcd/member/wal/0.wal"):
        host.write(f"/var/lib/rancher/k3s/server/db/{path}", "data")
        host.refuses("k3s", "migrate.md")
        host.sh("rm -r /var/lib/rancher")
    host.write("/etc/rancher/k3s/config.yaml", "\ufeffdatastore-endpoint: mysql://db\r\n")
    host.refuses("k3s", "migrate.md")
    host.sh("rm -r /etc/rancher")
    host.refuses(PAIR, "apt-get install keepalived")
    host.sh("ln -s /bin/true /usr/sbin/keepalived")
    for address in ("10.0.0.1", "10.0.0.9", "10.0.0.255", "10.0.1.10"):
        host.refuses(f"k3s --virtual-ip {address}", "not a free address")
    host.refuses(f"{PAIR}/24", "without a prefix length")
    host.refuses(f"{PAIR} --witness hub", "needs a token from the hub")
    host.refuses("k3s --promote-from-hub", "needs --virtual-ip")
    host.refuses("k3s --vrrp-id 7", "needs --virtual-ip")
    host.refuses("k3s --witness none", "applies only with --virtual-ip")
    host.refuses("k3s --pod-access all --pod-access-namespaces $'a\\nname: b'", "list of namespaces")
    host.refuses("k3s --pod-access all", "list of namespaces")
    host.refuses("k3s -", "token", "nonsense")
    host.write(KEEPALIVED, "mine")
    host.refuses(PAIR, "does not overwrite")


def single_machine(host):
    words = "k3s --flash --metered --approve-from-hub --pod-access logs --pod-access-namespaces '*'"
    with host.unchanged("a dry run"):
        planned = host.setup(f"{words} --dry-run")
    check("a dry run predicts the changes", host.setup(words)["changes"] == planned["changes"] != [])
    check("an unneeded foreign file stays", host.sh(f"cat {KEEPALIVED}; rm {KEEPALIVED}") == "mine")
    shown = host.sh("kedge config show /etc/kedge/kedge.yaml").splitlines()
    for option in ("light-writes", "sync-metered", "sync-hub-decisions", "pod-access"):
        check(f"{option} is from the drop-in", any(s.startswith(f"{option}:") and DROP_IN in s for s in shown), shown)
    check("the directory of k3s is private", host.sh("stat -c %a /var/lib/rancher/k3s/server") == "700\n")
    with host.unchanged("a run without the options"):
        host.setup("k3s")
    host.sh(f"echo 'log-level: warn' >>{DROP_IN}")
    host.refuses("k3s --reset-options", "does not overwrite")
    host.sh(f"sed -i '$d' {DROP_IN}")
    host.setup("k3s --reset-options --flash")
    check("options can be turned off, and Events stay on",
          host.sh(f"sed 1d {DROP_IN}") == "sync-events: true\nlight-writes: true\nlight-leases: true\n")
    check("a single machine saves snapshots", host.saves_nightly())


def overridden_settings(host):
    earlier, later = (DROP_IN.replace("50-setup", name) for name in ("40", "60"))
    host.write(earlier, "pod-access: all\npod-access-namespaces: '*'\n")
    check("open Pod access is named", "keeps the Pod access" in " ".join(host.setup("k3s")["choices"]))
    host.setup("k3s --pod-access off")
    shown = host.sh("kedge config show /etc/kedge/kedge.yaml | grep ^pod-access:")
    check("Pod access is closed", "off" in shown, shown)
    host.refuses("k3s --reset-options", "would get the Pod access")
    host.sh(f"mv {earlier} {later}")
    host.refuses("k3s --pod-access off", "60.yaml, line 1")
    host.sh(f"rm {later}")
    for changes in (["Restart kedge.service."], []):
        check("a server with old settings restarts once", host.setup("k3s --pod-access off")["changes"] == changes)
    own = K3S.replace("50-kedge", "60")
    host.write(own, "kube-scheduler-arg: [v=2]\n")
    check("a replaced list is named", f"{own} replaces it" in " ".join(host.setup("k3s")["choices"]))
    for path, text, message in ((own, "datastore-endpoint:\n", "replaces the datastore-endpoint"),
                                (own, "datastore-endpoint: # old\n  mysql://db\n", "migrate.md"),
                                (own, "datastore-cafile: /lost.crt\n", "replaces the datastore-cafile"),
                                (own, "a:\n\t- b\n", "60.yaml, line 2"),
                                ("/etc/default/k3s", "K3S_CONFIG_FILE=/srv/k3s.yaml\n", "would ignore")):
        host.write(path, text)
        host.refuses("k3s", message)
        host.sh(f"rm {path}")


def hub_limit(host):
    for names, message in (("kube-system", "kube-system"), ("'shop-*'", "wildcards"), ("shop,", "empty name"),
                           ("a,a", "twice"), ("shop,everything", "named everything"), ("$(seq -s, 33)", "at most")):
        host.fails(f"kedge setup k3s --hub-manages {names}", message)
    check("the default names its cost", "is root" in host.sh("kedge setup k3s --dry-run --output json"))
    report = host.setup("k3s --hub-manages shop --pod-access all --pod-access-namespaces '*' --dry-run")
    check("so does wider Pod access", "defeats this limit" in " ".join(report["choices"]), report)
    host.setup("k3s --hub-manages shop,null")
    host.sh("rm /etc/kedge/setup-options")
    host.setup("k3s --reset-options")
    check("only the flag changes the limit", "['shop', 'null']" in host.sh(f"cat {LIMIT}"))
    own = DROP_IN.replace("50-setup", "60")
    host.write(own, "sync-rules: /etc/kedge/own.yaml\n")
    host.write("/etc/kedge/own.yaml", "\ufeffgates:\r\n  secrets: hold\r\n")
    host.fails("kedge doctor", "no such gate")
    host.refuses("k3s --reset-options", "hub-manages: ['shop', 'null']")
    host.sh("echo '  hub-manages: [shop]' >>/etc/kedge/own.yaml")
    host.setup("k3s --hub-manages shop")
    files = host.sh(f"test ! -e {LIMIT}; ls {MANIFESTS}").split()
    check("each namespace has a file", files == [f"kedge-namespace-{n}.yaml" for n in ("kedge-system", "shop")], files)
    host.refuses("k3s --hub-manages everything", "Remove hub-manages")
    host.sh(f"rm {own} /etc/kedge/own.yaml")
    host.setup("k3s --hub-manages everything")
    check("nothing of the limit is left", host.sh(f"ls {MANIFESTS}; grep -rl '^[^#]*hub-[lm]' /etc/kedge || :") == "")


def failing_service(host):
    host.sh("systemctl stop kedge; systemd-run --unit squatter --service-type exec systemd-socket-activate "
            "--listen 127.0.0.1:2381 sleep infinity")
    check("the port is taken", happens(lambda: host.sh("ss -Hltn sport = 2381")))
    host.fails("kedge setup k3s", "2381")
    host.sh("systemctl stop squatter")
    host.setup("k3s --reset-options --flash")


def snapshot_settings(host):
    host.sh("systemctl stop kedge.socket kedge.service; mv /var/lib/kedge/data /srv/data")
    host.write("/etc/kedge/kedge.yaml.d/60-disk.yaml", "data-dir: /srv/data\n")
    host.write("/etc/systemd/system/kedge.service.d/disk.conf", "[Service]\nReadWritePaths=/srv/data\n")
    host.sh(f"mv /etc/systemd/system/{TIMER} /usr/lib/systemd/system; systemctl mask --now {TIMER}")
    host.setup("k3s")
    check("a masked timer stays off", not host.saves_nightly())
    status, output = host.attempt("systemctl start kedge-snapshot && cat /srv/data/last-backup")
    check("the unit can use another data directory", status == 0 and "/var/lib/kedge/snapshots" in output, output)


def drop_in_files(host):
    main = "'/root/a[1].yaml'"
    host.write(main, "name: one\n")
    host.write(f"{main}.d/2.yaml", "\ufeff\r\nname: three")
    host.write(f"{main}.d/1.yaml", "name: two\n")
    host.write(f"{main}.d/3.yaml.bak", "name: four\n")
    shown = host.sh(f"kedge config show {main}")
    check("the last drop-in wins", "three" in shown and "2.yaml, line 2" in shown and "four" not in shown, shown)
    host.write(f"{main}.d/3.yaml", "\n\nnmae: x\n")
    status, output = host.attempt(f"kedge config check {main}")
    check("an error names the drop-in", status == 2 and "3.yaml, line 3" in output, output)
    check("an override is reported", "overrides the value in /root/a[1].yaml, line 1" in output, output)


def grow_to_a_pair(first, second, hub):
    create = "kedge pair create --address 10.0.0.1:2392"
    first.sh("systemctl start k3s")
    check("a dry run announces the stop", "Stop here" in first.sh(f"kedge setup {PAIR} --dry-run"))
    first.fails(create, "kedge setup k3s --virtual-ip")
    revoked = hub.site_token("add", "gone")
    hub.sh("kedge site remove gone")
    first.refuses(f"{PAIR} -", "join", revoked)
    hub_token = hub.site_token("add", "berlin")
    first.sh(f"mkdir {LIMIT}.kedge.part")
    first.fails(f"kedge setup {PAIR} - --hub-manages shop", f"cannot write {LIMIT}", hub_token)
    check("no machine joins before it has its limit", first.attempt("ls /var/lib/kedge/data/sync/site.pem")[0] != 0)
    first.sh(f"rmdir {LIMIT}.kedge.part")
    for path in (K3S_TOKEN, KEEPALIVED, DROP_IN, K3S):
        first.sh(f"mkdir -p {path}.kedge.part")
        first.fails(f"kedge setup {PAIR} - --hub-manages shop", f"cannot write {path}", hub_token)
        first.sh(f"rmdir {path}.kedge.part")
    first.fails(f"kedge setup {PAIR} -", "systemctl restart k3s", hub_token)
    first.fails(create, "systemctl restart k3s")
    first.sh("systemctl restart k3s")
    first.interrupt(f"{PAIR} -", hub_token)
    first.sh("rm /var/lib/kedge-setup/pair-token")  # as after a kill before the token was saved
    report = first.setup(f"{PAIR} -", hub_token)
    first.await_invitation()
    check("the report names the cost of the witness", "needs the uplink" in " ".join(report["choices"]), report)
    check("a repeated run prints the same token", first.setup("k3s")["token"] == report["token"])
    status, output = second.attempt("kedge setup k3s -", hub_token)
    check("the hub's token leads the second machine to the right one",
          status == 1 and "kedgesetup1." in output and "site replace" not in output, output)
    first.refuses("k3s -", "already the site berlin", hub.site_token("add", "oslo"))
    first.refuses("k3s -", "already belongs to a pair", report["token"])
    first.refuses("k3s --witness none", "kedge pair set")
    other_hub = hub.sh("mkdir /root/other; kedge site add berlin --data-dir /root/other --address 10.0.0.9:2400")
    first.refuses("k3s -", "another site or hub", other_hub)
    first.sh("ip address flush eth0; ip address add 10.0.0.77/24 dev eth0")
    moved = first.setup("k3s")["token"]
    first.await_invitation()
    check("k3s restarts with the new address",
          happens(lambda: first.attempt("grep 10.0.0.77 /run/kedge-k3s/address.yaml")[0] == 0))
    check("a new address needs a new token", moved != report["token"])
    check("so does a new policy", first.setup("k3s --policy available")["token"] != moved)
    first.await_invitation()
    first.sh("ip address flush eth0; ip address add 10.0.0.1/24 dev eth0")
    report = first.setup("k3s")
    first.await_invitation()
    first.sh("systemctl start k3s")  # waits for the restart
    check("the policy stays, and has its cost", "can run twice" in " ".join(report["choices"]), report)


def network_settings(first, hub):
    """Returns a token with a VRRP ID of its own."""
    own = "/etc/rancher/k3s/config.yaml"
    hub.sh("cat >/run/router.py; systemd-run python3 /run/router.py", ADVERTISE)
    check("a router advertises", happens(lambda: hub.attempt("test -e /run/advertises")[0] == 0))
    first.refuses("k3s --virtual-ip 10.0.0.20", "10.0.0.9 already uses the VRRP ID 20")
    first.write(own, "node-ip: 10.0.0.77\n")
    first.refuses("k3s", "not this machine's own address")
    first.write(own, "flannel-iface: lo\n")
    first.setup("k3s --vrrp-id 21")
    check("the user's interface counts", "flannel-iface" not in first.sh(f"cat {K3S}; rm {own}"))
    report = first.setup("k3s")
    check("otherwise flannel gets the pair's", "flannel-iface: 'eth0'" in first.sh(f"cat {K3S}"))
    check("k3s keeps running with its address", "k3s.service" not in " ".join(report["changes"]), report)
    check("the VRRP ID stays", "virtual_router_id 21\n" in first.sh(f"cat {KEEPALIVED}"))
    check("keepalived advertises twice a second", "advert_int 0.5\n" in first.sh(f"cat {KEEPALIVED}"))
    return report["token"]


def join(second, first, token):
    second.sh(f"ln -sf /bin/true /usr/sbin/keepalived; hostname {first.name}")
    second.refuses("k3s -", "different node names", token)
    second.sh(f"hostname {second.name}")
    second.refuses("k3s -", "missing or changed", token[:-20])
    second.refuses("k3s - --metered", "options differ", token)
    second.fails("kedge setup k3s - --hub-manages everything", "options differ", token)
    with second.unchanged("a dry run"):
        second.setup("k3s - --dry-run", token)
    second.interrupt("k3s -", token)
    second.sh("ip route add unreachable 10.0.0.0/29")
    second.fails("kedge setup k3s --timeout 1s", "do not start k3s yet")
    second.sh("ip route del unreachable 10.0.0.0/29")
    second.setup("k3s -", f"> {token[:70]}\r\n> {token[70:]}\r\n")
    check("the pair is healthy", happens(lambda: first.attempt("kedge status --check")[0] == 0))
    for path in (K3S_TOKEN, KEEPALIVED, DROP_IN, LIMIT):
        one, other = first.sh(f"cat {path}"), second.sh(f"cat {path}")
        check(f"both have the same {path}", one == other, set(one.splitlines()) ^ set(other.splitlines()))
    check("the k3s token is private", second.sh(f"stat -c %a {K3S_TOKEN}") == "600\n")
    check("the second machine needs no change", second.setup("k3s -", token)["changes"] == [])
    check("a complete pair prints no token", "token" not in first.setup("k3s"))


def change_policy(second, first):
    check("the second machine can change the policy", len(second.setup("k3s --policy safe")["changes"]) == 1)
    check("the first one has it too", json.loads(first.sh("kedge pair status --output json"))["policy"] == "safe")


def stale_token(host, stale, fresh):
    host.sh(f"ln -s /bin/true /usr/sbin/keepalived; mkdir -p {K3S_TOKEN}.kedge.part")
    host.fails("kedge setup k3s -", "cannot write", stale)
    host.refuses(PAIR, "needs the k3s token of the first")
    host.sh(f"rmdir {K3S_TOKEN}.kedge.part")
    host.fails("kedge setup k3s - --timeout 1s", "not in sync", stale)
    host.refuses("k3s -", "kedge pair leave", fresh)
    host.sh("systemctl stop kedge.socket kedge.service; kedge pair leave")


def replace_site(spare, old, hub):
    secret = old.sh(f"cat {K3S_TOKEN}").strip()
    key = f"/bootstrap/{hashlib.sha256(secret.encode()).hexdigest()[:12]}"
    old.sh("cd /var/lib/kedge/tls; curl -fsS --retry 5 --retry-all-errors --cacert ca.crt --cert client.crt "
           "--key client.key https://127.0.0.1:2379/v3/kv/put -d @-",
           json.dumps({"key": base64.b64encode(key.encode()).decode(), "value": "a2V5cw=="}))
    check("the hub gets the keys", happens(lambda: old.attempt(f"kedge wait {key}")[0] == 0))
    token = hub.site_token("replace", "berlin")
    words = f"{PAIR} - --hub-manages shop --trust-twin --k3s-token-file"
    spare.sh("ln -s /bin/true /usr/sbin/keepalived")
    spare.refuses("k3s -", "--k3s-token-file", token)
    spare.refuses("k3s - --hub-manages shop --k3s-token-file <(echo secret)", "add --trust-twin", token)
    spare.refuses(f"{words} <(echo token: secret)", "only the k3s token", token)
    spare.fails(f"kedge setup {words} <(echo wrong)", "another k3s token", token)
    spare.write("/root/token", f"\ufeffK10ab::server:{secret}\r\n")
    output = spare.sh(f"kedge setup {words} /root/token", token)
    check("the text ends with the token", output.splitlines()[-1].startswith("kedgesetup1."), output)
    check("k3s gets the clean token", spare.sh(f"cat {K3S_TOKEN}") == f"K10ab::server:{secret}\n")
    check("the other token is kept", spare.sh(f"cat {K3S_TOKEN}.replaced-1") == "wrong\n")


def image(host, hub, pair_token):
    without_systemd = "unshare -m sh -c 'mount -t tmpfs tmpfs /run && umount -l /proc && kedge setup {}'"
    host.fails(without_systemd.format(PAIR), "systemd is not running")
    host.sh(without_systemd.format("k3s --hub-manages till"))
    check("an image gets the settings", "leader-elect=false" in host.sh(f"cat {K3S}"))
    check("an image gets the timer", host.attempt(f"systemctl is-enabled {TIMER}")[0] == 0)
    token = hub.sh(f"kedge site add --from <(echo till-7) --address {HUB}")
    check("a batch token takes a name", "site till-7" in host.setup("k3s - --name till-7", token)["changes"][0])
    output = host.attempt("kedge doctor --output json")[1]
    check("the site has the limit of its image", "only applications in the namespaces till" in output, output)
    host.refuses("k3s -", "but the token does not", pair_token)
    host.refuses("k3s - --hub-manages shop", "must be empty", pair_token)
    snapshot_settings(host)


def main():
    with contextlib.ExitStack() as stack:
        hub = boot(stack, "hub", 9)
        set_up_hub(hub)
        first, second = boot(stack, "first", 1, hub), boot(stack, "second", 2, hub)
        refusals(first)
        single_machine(first)
        overridden_settings(first)
        hub_limit(first)
        failing_service(first)
        drop_in_files(first)
        grow_to_a_pair(first, second, hub)
        first_token = network_settings(first, hub)
        join(second, first, first_token)
        change_policy(second, first)
        check("the second member saves snapshots", second.saves_nightly())
        second.refuses("k3s --replace-member", "still connected")
        first.sh("systemctl stop kedge.socket kedge.service")
        check("the second takes over", happens(lambda: second.attempt("kedge pair replace --dry-run")[0] == 0))
        token = second.setup("k3s --replace-member")["token"]
        third = boot(stack, "third", 3, hub)
        stale_token(third, first_token, token)
        join(third, second, token)
        replace_site(boot(stack, "spare", 4, hub), second, hub)
        image(boot(stack, "image", 5, hub), hub, token)
    finish()


if __name__ == "__main__":
    main()
