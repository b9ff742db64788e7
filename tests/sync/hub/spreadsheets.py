#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""spreadsheets.py KEDGE [SCENARIO...] : the files that `kedge site add --from` reads, and the labels that it sets.

OLD_KEDGE is the last release. The directory exports has one table as LibreOffice Calc, sqlite3 and Miller wrote
it. tests/fleet/delivery.sh selects a site by such labels.
"""
import csv
import io
import json
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import Etcd, Hub, Member, old_program, run_all, start_hub, values  # noqa: E402

SERIAL = "--name-from=serial"
SITES = "/sites.fleet/registry/kedge.dev/sites/"


def add(hub, text, *flags, output="json"):
    path = hub.directory.parent / "list.csv"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    return hub.command("site", "add", "--from", path, "--address", hub.sync_address, "--output", output, *flags)


def invited(hub, text, *flags):
    done = add(hub, text, *flags)
    require(f"{text!r} is accepted: {done.stderr}", done.returncode == 0)
    result = json.loads(done.stdout)
    return sorted(result["added"] + result["reissued"])


def labels_in(store):
    return {name: json.loads(text)["metadata"]["labels"] for name, text in values(store, SITES).items()}


def stopped_hub(site, name="hub"):
    hub = Hub(site)
    hub.directory = site.directory / name
    hub.directory.mkdir(0o700)
    return hub


def exports(site):
    files = [path.read_bytes() for path in pathlib.Path(__file__).with_name("exports").glob("*sv")]
    require("the exports exist", files)
    for start, options in [("", {"lineterminator": "\r", "quoting": csv.QUOTE_NONNUMERIC}),
                           ("\ufeffsep=|\r\n", {"delimiter": "|"}),
                           ("#TYPE Till\r\n# a; b\r\n", {"quoting": csv.QUOTE_ALL}), (";;\n", {"delimiter": ";"})]:
        csv.writer(text := io.StringIO(), **options).writerows([
            ["#", "City, state", "Serial\nNumber", "Region", "Store"], [1, "a\tb", "PF2A7K", " north ", 12], [],
            [2, '"', "PF 2A7L", "south", 13, *[""] * 999]])
        files.append((start + text.getvalue()).encode())
    hub, wanted = start_hub(site), {}
    for i, text in enumerate(files):
        new = {f"x{i}2a7k": {"region": "north", "store": "12"}, f"x{i}-2a7l": {"region": "south", "store": "13"}}
        wanted |= new
        names = invited(hub, text.replace(b"PF", b"X%d" % i), SERIAL, "--labels=Region, store")
        require(f"{text} gives two sites with labels: {names}", names == sorted(new) and labels_in(hub) == wanted)


def headings(site):
    hub = stopped_hub(site)
    for text, *flags in [("\ufeffSerial Number\r\nA1\r\nB2\r\n", SERIAL), ("S/N\nA1\nB2", SERIAL), ('"a1"\n"b2"',),
                         ("Serial #\nA1\nB2", SERIAL), ("Name\nA1\nB2", SERIAL), ("Host name\na1\nb2",),
                         (",a1,,\n,,,\n,b2,,",), ("sep=;\na1\nb2",), ("City,Name\nKöln,a1\n,b2", "--labels=none")]:
        require(f"{text!r} gives two sites", invited(hub, text, *flags) == ["a1", "b2"])
    for encoding in "utf-16-le", "utf-16-be":
        text = "\ufeffCity\tName\r\nKöln \U0001f3ea\ta1\r\n東京\tb2\r\n"
        require(f"{encoding} gives two sites", invited(hub, text.encode(encoding), "--labels=none") == ["a1", "b2"])
    require("a heading resolves an ambiguity", invited(hub, "hostname\nHost\nc1") == ["c1", "host"])


def refusals(site):
    hub = stopped_hub(site)
    for text, words, *flags in [
            ("Asset Tag\nA1", 'add the line "serial"', SERIAL), ("Kasse\ntill-1", "may be a heading"),
            ("name\nberlin", "may be a heading"), ("Site,Serial\na,A1", "Pass --name-from serial"),
            ("A1,north", "row of headings", SERIAL), ("Name,Tag\na,A1", "unclear", SERIAL),
            ("sn,serial\nA1,B1", "exactly one", SERIAL), ("Tills 2026\nSerial\nA1", "line 2: this heading", SERIAL),
            ("name,a\nb,c\nname,a", "line 3: this heading"), ("hostname", "empty"), ("name,a\n,b", "missing"),
            ("name,a\nb.example.com;c", "same separator"), ("name,a\nb,c,d", "no heading", "--labels=a"),
            ('name,a\nb,"\n"\nc,"d\ne,f', "line 4: a cell begins"), ('"a"b', "quote"), ("a" + "," * 256 + "b", "many"),
            (b"PK\3\4\0", ".xlsx"), (b"\xd0\xcf\x11\xe0\0", ".xls"), ("name\ta".encode("utf-16-le"), "NUL bytes"),
            ("a\nb".encode("utf-16")[:-1], "not valid UTF-16"),
            ("name;a\nb;Köln".encode("cp1252"), "Windows-1252"), ("1.23E+11", "scientific"),
            ("sn;a\n1,23E+11;b", "scientific", SERIAL), ("sn\n1,23E+11", "scientific", SERIAL),
            ("1,23E+11", "scientific", SERIAL), ("name,a,A\nb", "twice"), ("name,a\nb", "no column", "--labels=c"),
            ("name" + "".join(f",a{i}" for i in range(33)), "more than 32"),
            *[(f"name,a\nb,{value}", "valid value") for value in ("New York", "Köln", "-a", "a.", "a" * 64)],
            *[(f"name,{key}\nb,c", "label key") for key in (
                "a?", "/a", "a/", "a./b", "a..b/c", "a_b/c", "aB/c", "a/b/c", "kedge.dev/a", "placement.kedge.dev/a")]]:
        done = add(hub, text, *flags)
        require(f"{text!r} is refused with '{words}': {done.stderr}", done.returncode == 1 and words in done.stderr)
        require("nothing is added", not done.stdout and not hub.files())


def secrets(site):
    hub = start_hub(site)
    secret = ("WPA2,BitLocker Recovery,"
              "bmc_password,BMCPassword2,iLO PW,rootpw,Wi-Fi Pass,wifipass,WPA-PSK,tillKey,APIkey,SSH key (root),PIN,"
              "PINs,k3s_token,clientSecret,Secrets,Door code,Pwd,passwd,Passphrase,Credentials,SNMP community,Kennwort,"
              "Contraseña,Mot de passe,example.com/password,Secretary password,Key account key").split(",")
    innocent = ("keyboard,passage,turnkey,Turn-key,Key account,Secretary,bypass,compass,spin,shipping,monkey,author,"
                "credit,zip code,barcode,storeCode,community,power,passengers,Ping,user").split(",")
    rows = ["name", *secret, *innocent], ["a", *["hunter2"] * len(secret), *["yes"] * len(innocent)]
    done = add(hub, "\n".join(map(",".join, rows)))
    require(f"the list is accepted: {done.stderr}", done.returncode == 0)
    result = json.loads(done.stdout)
    require(f"each secret is named: {result}", len(result["secret-columns"]) == len(secret))
    require("only the other columns are labels", list(labels_in(hub)["a"].values()) == ["yes"] * len(innocent))
    done = add(hub, "name,bmc_password,ring\nb,hunter2 & more,1", output="text")
    require(f"the text names the column: {done.stderr}", done.returncode == 0 and "bmc_password" in done.stderr)
    outputs = [done, add(hub, "name,pin\nc,hunter2 & more", "--labels=pin"), add(hub, "name,pw\nc,hunter2,hunter2"),
               add(hub, "pw,name\nhunter2,hunter2!,c"), add(hub, "name,pw,ring\nc,hunter2,hunter2!")]
    require("the others are refused", all(done.returncode == 1 for done in outputs[1:]))
    require(f"no value is printed: {outputs}", not any("hunter2" in done.stdout + done.stderr for done in outputs))
    invited(hub, "name,PIN,token\nd,560001,hunter2", "--labels=pin")
    require("the user can ask for such a column", labels_in(hub)["d"] == {"pin": "560001"})


def plain_lists(site):
    new, old = stopped_hub(site), stopped_hub(site, "old")
    old.program = old_program()
    for text, *flags in [("berlin\ntill-1\ntill-2",), ("Oslo\nRome",), ("shop\nhost\nname\nmac",), ("serial-port\nb1",),
                         (b'# a, b; "c\n\tc1\t\r\n\xef\xbb\xbfc2#K\xf6ln,\tx\rc3\n#c4',), ("Gate.example.com\nd1",),
                         ("1E5\n12E-3\n007\nABCDEFG", SERIAL), ("ABC\nDEF", SERIAL),
                         ("AA:BB:CC:DD:EE:FF\n001a.2b3c.4d5f", "--name-from=mac")]:
        require(f"{text!r} keeps its meaning", invited(new, text, *flags) == invited(old, text, *flags))


def labels(site, kind):
    flags, store = [], None
    if kind == "etcd":
        store = Etcd(site, "etcd")
        store.start()
        flags = ["--sync-etcd", "http://" + store.address]
    hub = stopped_hub(site)
    text = "Hostname,Store Type,example.com/posModel\na,Mall,007\nb,,true\n"
    done = add(hub, text)
    require("missing labels are reported", done.returncode == 1 and json.loads(done.stdout)["labels"] == [])
    if kind == "tls":
        flags = ["--cert-dir", os.path.relpath(site.directory / "tls"),
                 "--listen-client-urls", f"https://{site.new_address()},http://{hub.address}"]
    hub.flags += flags
    hub.start()
    eventually("the hub is ready", lambda: "ready to serve" in hub.log.read_text())
    store, model = store or hub, "example.com/posModel"
    result = json.loads(add(hub, text).stdout)
    wanted = {"a": {"store-type": "Mall", model: "007"}, "b": {model: "true"}}
    require("the labels are stored", labels_in(store) == wanted and result["labels"] == ["store-type", model])
    machine = Member(site, "a")
    eventually("a site joins", lambda: machine.command("join", result["token"], "--name", "a").returncode == 0)
    invited(hub, "name,ring\na,1\nb,2", "--endpoints", store.address)
    wanted["b"]["ring"] = "2"
    require("other labels and joined sites are unchanged", labels_in(store) == wanted)


sys.exit(run_all(globals(), sys.argv[2:] or [
    "labels:etcd", "labels:sqlite", "labels:tls", "exports", "headings", "refusals", "secrets", "plain_lists"]))
