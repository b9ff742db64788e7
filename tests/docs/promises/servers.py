#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""servers.py KEDGE [SCENARIO...] : promises of the security model that need only kedge, and fit into no other test."""
import json
import pathlib
import re
import signal
import socket
import ssl
import subprocess
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TESTS / path) for path in ("lib", "faults/unattended", "sync/access")]
from checks import eventually, require  # noqa: E402
from lib import Date  # noqa: E402
from machines import (PREFIX, TWIN, Member, Witness, alerts, encode, get, hub_and_site, run_all,  # noqa: E402
                      single, start_hub, status, values)
from peers import Wire  # noqa: E402

SECRET, WORD = "/registry/secrets/shop/till", "the-word-of-the-till"
POD = "/registry/pods/shop/web"
DAY_S = 86400


def syncs(shop, hub, name):
    """All earlier writes of both sides have arrived when this returns."""
    twin = "/sites/" + shop.directory.name
    shop.put(f"{PREFIX}{name}-up")
    hub.put(f"{twin}{PREFIX}{name}-down")
    eventually(f"{name}: the site syncs", lambda: (
        f"{twin}{PREFIX}{name}-up" in hub.keys() and f"{PREFIX}{name}-down" in shop.keys()))


def rule_flags(site, name, gates):
    path = site.directory / f"{name}.yaml"
    path.write_text(f"gates: {gates}\n")
    return ["--sync-rules", path]


def disk(member):
    return b"".join(path.read_bytes() for path in member.files())


def has_key(content, pem):
    """Looks for the private key of a PEM file, as text and as a number."""
    line = re.search(rb"BEGIN[A-Z ]* PRIVATE KEY-+\n.*\n(.*)", pem.read_bytes())[1]
    number = subprocess.run(["openssl", "ec", "-in", pem, "-outform", "DER"], capture_output=True, check=True).stdout
    return line in content or number[7:39] in content


def is_audited(member, **fields):
    lines = [line for line in member.log.read_text().split("\n")[:-1] if '"msg":"audit"' in line]
    return any(fields.items() <= json.loads(line).items() for line in lines)


def stored_data(site):
    site.flags["shop"] = ["--audit-writes"]
    hub, shop = hub_and_site(site)
    shop.put(SECRET, WORD)
    syncs(shop, hub, "first")
    for name in "kedge.sock", "kedge.sock.pods":
        require("only the owner can open the socket", (hub.directory / name).stat().st_mode & 0o777 == 0o600)
    eventually("the write is audited", lambda: is_audited(shop, verb="put", object=SECRET))
    for member, pem in (shop, shop.directory / "sync/site.pem"), (hub, hub.directory / "sync/ca.pem"):
        shown = get(member, "metrics") + member.log.read_text()
        require("metrics and audit trail have no value", WORD not in shown and encode(WORD) not in shown)
        snapshot = member.directory.with_suffix(".db")
        member.must("snapshot", "save", snapshot)
        member.stop()
        saved = snapshot.read_bytes()
        require("the disk and the snapshot show a Secret", WORD.encode() in disk(member) and WORD.encode() in saved)
        require("the key is on the disk, but in no snapshot", has_key(disk(member), pem) and not has_key(saved, pem))
    require("the hub lacks the site's key", not has_key(disk(hub), shop.directory / "sync/site.pem"))


def two_sites(site):
    hub, shop = hub_and_site(site)
    other = Member(site, "other")
    token = hub.ask("site", "add", "other", "--address", hub.sync_address)["token"]
    other.must("join", token)
    other.start()
    shop.put(SECRET, WORD)
    other.put(TWIN + POD)
    for member in shop, other:
        syncs(member, hub, "first")
    require("a site cannot write another twin", TWIN + POD not in hub.keys())
    hub.must("site", "remove", "other")
    eventually("the connected site is refused", lambda: "KedgeSiteRefused" in alerts(other))
    other.stop()
    require("a site receives nothing of another site", WORD.encode() not in disk(other))
    require("its token is revoked", other.command("join", "--replace", token).returncode == 1)
    eventually("the removal is audited", lambda: is_audited(hub, verb="site remove", object="other", result="done"))
    require("the trail has no join token", token not in hub.log.read_text() + other.log.read_text())


def refuses_tls12(address):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.maximum_version, context.check_hostname = ssl.TLSVersion.TLSv1_2, False
    try:
        context.wrap_socket(socket.create_connection(tuple(address.split(":")), 30)).close()
    except ssl.SSLError as error:
        return error.reason == "TLSV1_ALERT_PROTOCOL_VERSION"
    return False


def pair_token(site):
    date = Date(site.directory)
    site.launcher = date.launcher
    first, witness, address = Member(site, "first"), Witness(site, "witness"), site.new_address()
    token = first.ask("pair", "create", "--address", address)["token"]
    first.start()
    witness.start()
    eventually("the witness refuses TLS 1.2", lambda: refuses_tls12(witness.address))
    eventually("the member refuses TLS 1.2", lambda: refuses_tls12(address))

    def join(name):
        member = Member(site, name)
        subprocess.run([*date.launcher, member.program, "pair", "join", "-", "--data-dir", member.directory],
                       input=token, text=True, capture_output=True, check=True)
        member.start()
        return member

    first.put(SECRET, WORD)
    date.shift(3650 * DAY_S)
    second = join("second")
    eventually("the second member follows", lambda: second.role() == "follows")
    second.stop()
    require("the token copies the data ten years later", WORD.encode() in disk(second))
    third = join("third")
    eventually("a used token authenticates, and is refused as a duplicate",
               lambda: "a second machine connected as the peer" in first.log.read_text())
    third.kill()
    first.replacement_token()
    eventually("the key is revoked", lambda: "key is revoked" in first.log.read_text())
    fourth = join("fourth")
    eventually("a replacement revokes the token", lambda: "unrecognized" in fourth.conditions())
    fourth.stop()
    require("the refused machine has no data", WORD.encode() not in disk(fourth))


def witness_data(site):
    a, b = site.create(witness=True)
    a.put(SECRET, WORD)
    a.kill()
    b.becomes("leads alone")
    site.witness.stop()
    stored = disk(site.witness)
    require("the witness has voted without storing data", WORD.encode() not in stored and SECRET.encode() not in stored)


def renewal(site):
    date = Date(site.directory)
    site.launcher = date.launcher
    hub, shop = hub_and_site(site)
    syncs(shop, hub, "first")
    shop.stop()
    require("a new certificate is not renewed", not is_audited(hub, verb="renew certificate"))
    date.shift(30 * DAY_S + 7200)
    shop.start()
    eventually("the site renews with 60 days left", lambda: is_audited(hub, verb="renew certificate", result="done"))


def new_ca(site, how):
    """Afterwards, a copy of the hub's earlier disk runs at the hub's address."""
    hub, shop = hub_and_site(site)
    syncs(shop, hub, "first")
    hub.stop()
    earlier, identity = hub.image(), shop.directory / "sync/site.pem"
    old_ca = re.search(r"BEGIN CERTIFICATE-+([^-]+)", (hub.directory / "sync/ca.pem").read_text())[1]
    require("the site trusts the old CA", old_ca in identity.read_text())
    if how == "rotated":
        hub.start()
        hub.must("site", "rotate-ca", "--begin")
        eventually("the site renews", lambda: "certificate was renewed" in shop.log.read_text())
        hub.command("site", "rotate-ca", "--end")  # It fails if the rotation has just ended by itself.
    else:
        shop.stop()
        for name in "ca.pem", "hub.pem", "sites.txt":
            (hub.directory / "sync" / name).unlink()
        hub.start()
        eventually("the hub runs", lambda: status(hub))
        shop.must("join", "--replace", hub.ask("site", "add", "shop", "--address", hub.sync_address)["token"])
        shop.start()
    eventually("the site drops the old CA", lambda: old_ca not in identity.read_text())
    syncs(shop, hub, "second")
    hub.stop()
    hub.restore(earlier)
    hub.start()
    eventually("the site refuses a hub with the old CA", lambda: "certificate is not trusted" in str(status(shop)))


def rotation_during(site, moment):
    """The rotation begins while the hub has no connection that it could close."""
    hub, shop = start_hub(site), Member(site, "shop")
    wire = Wire(site, hub.sync_address)
    shop.must("join", hub.ask("site", "add", "shop", "--address", wire.address)["token"])
    if moment == "handshake":
        wire.tell("hole-down")
        before = wire.tell("bytes").split()[0]
        shop.start()
        eventually("the handshake begins", lambda: wire.tell("bytes").split()[0] != before)
    time.sleep(1)  # Certificates have whole seconds.
    hub.must("site", "rotate-ca", "--begin")
    time.sleep(3)  # The hub looks at its files and connections once a second.
    wire.tell("up")
    if moment == "shipping":
        shop.start()
    eventually("the site renews", lambda: "certificate was renewed" in shop.log.read_text())
    syncs(shop, hub, "first")


def advertised_stranger(site):
    address = site.new_address()
    site.flags["stranger"] = ["--sync-listen", address]
    single(site, "stranger")
    hub, shop = hub_and_site(site, "--sync-advertise", address)
    eventually("the site learns the address", lambda: address in str(status(shop).get("known-addresses")))
    hub.stop()
    eventually("the site refuses another hub at an advertised address",
               lambda: "certificate verify failed" in shop.log.read_text())


def pod(phase, **spec):
    return json.dumps({"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "web", "uid": "1"}, "spec": spec,
                       "status": {"phase": phase}}, separators=(",", ":"))


def gates(site):
    site.flags["shop"] = rule_flags(site, "shop", "{secrets: never, others-may-not-write: [{kinds: [pods]}]}")
    hub, shop = hub_and_site(site, *rule_flags(site, "hub", "{others-may-not-write: [{namespaces: [bank]}]}"))
    shop.put(SECRET, WORD)
    shop.put("/registry/configmaps/bank/rates")
    shop.put(POD, pod("Pending"))
    syncs(shop, hub, "first")
    require("the hub holds what its gate forbids", not values(hub, TWIN + "/registry/configmaps/bank/"))
    hub.put(TWIN + POD, pod("Pending", ephemeralContainers=[{"name": "debugger"}]))
    syncs(shop, hub, "second")
    shop.process.send_signal(signal.SIGHUP)
    eventually("the site reloads", lambda: '"reloaded"' in shop.log.read_text())
    shop.stop()
    shop.start()
    syncs(shop, hub, "third")
    require("an ephemeral container stays held", values(shop, POD) == {"": pod("Pending")})
    shop.put(POD, pod("Running"))
    eventually("a new status discards it", lambda: values(shop, POD) == values(hub, TWIN + POD) == {"": pod("Running")})
    hub.stop()
    require("the site's setting keeps Secrets from the hub", WORD.encode() not in disk(hub))


def own_writes(site):
    hub, shop = start_hub(site), Member(site, "shop")
    shop.flags = rule_flags(site, "shop", "{others-may-not-write: [{kinds: [pods]}]}")
    hub.invite(shop)
    shop.start()
    syncs(shop, hub, "first")
    shop.stop()
    earlier = shop.image()
    shop.start()
    shop.put(POD, pod("Running"))
    syncs(shop, hub, "second")
    shop.stop()
    shop.restore(earlier)
    shop.start()
    eventually("a restored site gets its Pod back through the gate", lambda: POD in shop.keys())


SCENARIOS = ["new_ca:rotated", "new_ca:deleted", "pair_token", "renewal", "gates", "own_writes", "stored_data",
             "two_sites", "witness_data", "advertised_stranger", "rotation_during:handshake",
             "rotation_during:shipping"]
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
