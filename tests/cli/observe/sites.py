#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""sites.py KEDGE [--long | SCENARIO...]: a hub's list of sites and the page of each site, without a browser."""
import concurrent.futures
import html
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import HTTP, KEDGE, Etcd, Hub, Member, encode, run_all  # noqa: E402

MARKUP = "\"'><img src=x onerror=a()>&amp;%s"
SITE_OBJECTS = "/sites.fleet/registry/kedge.dev/sites/"


class PageHub(Hub):
    def __init__(self, site, name="hub", flags=()):
        super().__init__(site)
        self.site, self.page = site, "http://" + site.new_address()
        self.directory, self.log = site.directory / name, site.directory / (name + ".log")
        self.flags += ["--listen-admin-urls", self.page, *flags]
        self.start()
        eventually("the hub serves its page", self.listing)

    def get(self, path):
        with HTTP.open(urllib.parse.urljoin(self.page, path), timeout=600) as response:
            return response.read().decode()

    def code(self, path, method="GET"):
        try:
            return HTTP.open(urllib.request.Request(self.page + path, method=method), timeout=60).status
        except urllib.error.HTTPError as error:
            return error.code

    def listing(self, **query):
        return json.loads(self.get("/status.json?" + urllib.parse.urlencode(query)))

    def names(self, words):
        return [row["site"] for row in self.listing(q=words)["sites"]]

    def details(self, name):
        return json.loads(self.get(f"/sites/{name}.json"))

    def add(self, names):
        """Returns the batch token."""
        path = self.site.directory / "names"
        path.write_text("\n".join(names))
        return self.ask("site", "add", "--from", path, "--address", self.sync_address)["token"]

    def join(self, token, name):
        member = Member(self.site, name)
        member.must("join", token, "--name", name)
        return member


def label(store, name, labels):
    """Stores the Site object as the fleet's API server does."""
    store.put(SITE_OBJECTS + name, json.dumps(
        {"apiVersion": "kedge.dev/v1alpha1", "kind": "Site", "metadata": {"name": name, "labels": labels}}))


def finding(severity, says, do="Run `journalctl -u k3s`.", alert="KedgeKubernetesDown", subject="kubernetes"):
    return {"alert": alert, "severity": severity, "subject": subject, "source": "machine", "says": says, "do": do}


def report(member, *findings, machine="first", version="7.1.0"):
    """Sends findings to the hub, as the timer of a machine does."""
    directory = member.directory.with_suffix(".check")
    directory.mkdir(exist_ok=True)
    (directory / "findings.json").write_text(json.dumps({
        "data-dir": str(member.directory), "uptime-s": int(time.clock_gettime(time.CLOCK_BOOTTIME)),
        "report": {"machine": machine, "machine-id": machine.encode().hex()[:32], "version": version,
                   "findings": findings}}))

    def is_sent():
        shutil.rmtree(directory / "sender", ignore_errors=True)
        done = subprocess.run([KEDGE, "doctor", "--send", "--output", "json"], stdout=subprocess.PIPE, check=True,
                              env={**os.environ, "KEDGE_CHECK_DIR": str(directory)})
        return json.loads(done.stdout)["result"] == "sent"
    eventually("the hub accepts the report", is_sent)


def walk_html(hub, path):
    """The names on this page of the list and on all that follow."""
    page = hub.get(path)
    following = re.search('rel=next href="([^"]*)"', page)
    names = re.findall('<th scope=row><a href="sites/([^"]*)"', page)
    return names + (walk_html(hub, html.unescape(following[1])) if following else [])


def walk_json(hub, offset=0):
    answer = hub.listing(offset=offset)
    following = answer.get("sites-next-offset")
    return [row["site"] for row in answer["sites"]] + (walk_json(hub, following) if following else [])


def shows(hub, path, *texts):
    page = hub.get(path)
    require(f"{path} has no foreign markup", "<img" not in page)
    text = html.unescape(re.sub("<[^>]*>", "", page[page.index("<main>"):page.index("</main>")]))
    for wanted in texts:
        require(f"{path} shows {wanted}: {text[:1500]}", wanted in text)


def order_and_filter(site):
    hub, unused = PageHub(site), [f"a-{number:03}" for number in range(600)]
    joined = ["zurich", "york", "wels", "vienna"]
    token = hub.add(unused + joined)
    zurich, york, wels, vienna = members = [hub.join(token, name) for name in joined]
    for member in members:
        member.start()
    report(zurich, finding("critical", "k3s has stopped."))
    report(york, finding("warning", "The token differs.", alert="KedgeKubernetesCannotRestart"), version="7.2.0")
    report(wels, finding("unknown", "A check has timed out.", alert="KedgeChecksStale"))
    report(vienna, finding("info", "A volume is local.", alert="KedgeWorkloadCannotFailOver"))
    for name, region in ("york", "north"), ("vienna", "north-east"), ("a-599", "north"):
        label(hub, name, {"region": region})
    eventually("all sites are in sync", lambda: len(hub.names('state:"in sync"')) == 4)
    eventually("the labels appear", lambda: len(hub.names("region")) == 3)
    require("the pages have each site once, in order", walk_html(hub, "/") == joined + unused)
    require("so has the JSON", walk_json(hub) == joined + unused)
    require("the JSON has as many sites as in 0.5.0", len(hub.listing()["sites"]) == 500)
    require("the links keep the filter", walk_html(hub, "/?q=name:a-+invited") == unused)
    for words, wanted in {
        "A-599": ["a-599"], "7.2.0": ["york"], "version:7.2.": ["york"], "name:7.2": [], "critical": ["zurich"],
        "north": ["york", "vienna", "a-599"], "region=north": ["york", "a-599"], " north  invited ": ["a-599"],
        "label:east": ["vienna"], "problem:differs": ["york"], "KedgeKubernetesDown": ["zurich"], "journalctl": [],
        "first: stopped": ["zurich"],
    }.items():
        require(f"'{words}' finds {wanted}, not {hub.names(words)[:9]}", hub.names(words) == wanted)
    shows(hub, "/?q=york", "7.2.0", "region=north", "The token differs.", "2 sites need attention")
    shows(hub, "/sites/vienna", "This site is healthy", "A volume is local.")
    require("a check without a result is not healthy", "verdict good" not in hub.get("/sites/wels"))
    require("an offset beyond the end links back", "offset=600#" in hub.get("/?offset=999999999"))
    vienna.kill()
    eventually("a disconnected site moves up", lambda: hub.names("")[2] == "vienna")
    shows(hub, "/sites/vienna", "health is unknown", "A volume is local.")


def site_pages(site):
    hub = PageHub(site)
    token = hub.add(["away", "silent", "unused"])
    away = hub.join(token, "away")
    hub.join(token, "silent").start()
    report(away, finding("critical", "The old disk is full."), machine="old", version="7.0.0")
    report(away, finding("critical", "cause" + MARKUP, f"`remedy{MARKUP}`", subject="subject" + MARKUP),
           machine="machine" + MARKUP, version="version" + MARKUP)
    eventually("a site connects", lambda: "told" in hub.details("silent"))
    require("there are no labels without a fleet", "labels" not in hub.details("away"))
    label(hub, "away", {"key" + MARKUP: "value" + MARKUP})
    eventually("the labels appear", lambda: "labels" in hub.details("away"))
    texts = [name + MARKUP for name in ("cause", "remedy", "machine", "version", "key", "value")]
    shows(hub, "/", *texts)
    shows(hub, "/sites/away", *texts, "subject" + MARKUP, "The old disk is full.", "7.0.0", "replaced")
    require("each report has an age", len(re.findall(r"reported \d+&nbsp;\w+ ago", hub.get("/sites/away"))) == 2)
    shows(hub, "/?" + urllib.parse.urlencode({"q": MARKUP}), "cause" + MARKUP)
    require("a replaced machine does not count", not hub.names("7.0.0") and not hub.names("old disk"))
    for name in "silent", "unused":
        page = hub.get("/sites/" + name)
        require(f"{name} has no report", hub.details(name)["machines"] == [] and "id=unreported" in page)
        require(f"{name} is not called healthy", "verdict good" not in page)
    for path in "", "nobody", "nobody.json", "away/", "away.html", "a" * 300:
        require(f"/sites/{path} does not exist", hub.code("/sites/" + path) == 404)
    for query in "q=%zz", "q=%00", "q=" + "a" * 256, "offset=-1", "offset=x", "offset=" + "9" * 20:
        require(f"{query} is refused", hub.code("/?" + query) == 400)
    for query in "q=%ff%0a", "q=" + "%22" * 255, "other=%zz&q=&offset=":
        require(f"{query} is accepted", hub.code("/?" + query) == hub.code("/status.json?" + query) == 200)
    policy = HTTP.open(hub.page + "/sites/away").headers["content-security-policy"]
    require("the policy allows only the hub's own form",
            policy.startswith("default-src 'none';") and "form-action 'self';" in policy)
    require("the page is read-only", hub.code("/sites/away", "POST") == 405)


def labels(site, kind="sqlite"):
    if kind == "etcd":
        store = Etcd(site, "etcd")
        store.start()
        flags = ["--sync-etcd", "http://" + store.address]
        first = PageHub(site, "first", flags)
        hub = PageHub(site, flags=[*flags, "--sync-ca", first.directory / "sync/ca.pem"])
    else:
        hub = first = store = PageHub(site)
    token = first.add(["berlin", "large", "rome"])
    store.put(SITE_OBJECTS + "berlin", "not an object")
    label(store, "large", {f"key-{number}": "value" for number in range(2000)})
    label(store, "rome", {"tier": "canary"})
    eventually("bad objects hide no other labels", lambda: hub.names("label:") == ["rome"])
    shows(hub, "/", "Labels may be missing")
    for name in "large", "rome":
        store.call("kv/deleterange", key=encode(SITE_OBJECTS + name))
    label(store, "berlin", {"tier": "canary"})
    eventually("changes appear", lambda: hub.names("tier=canary") == ["berlin"])
    require("the warning is gone", "labels-problem" not in hub.listing())
    if kind != "etcd":
        return
    rome = first.join(token, "rome")
    rome.start()
    eventually("the other hub knows the version", lambda: hub.details("rome")["versions"] == [hub.listing()["version"]])
    report(rome, finding("critical", "k3s has stopped."))
    eventually("the other hub has the report", lambda: hub.details("rome")["machines"] and hub.names("k3s") == ["rome"])
    store.kill()
    eventually("the page says that labels may be old", lambda: "labels-problem" in hub.listing())
    require("it keeps the labels", hub.names("tier=canary") == ["berlin"])
    eventually("it says that reports may be old", lambda: "cannot read its etcd" in hub.get("/sites/berlin"))
    first.stop()
    require("a hub stops cleanly without its etcd", first.process.returncode == 0)
    store.start()
    eventually("the warning ends by itself", lambda: "labels-problem" not in hub.listing())


def large_rows(site):
    hub, names = PageHub(site), [f"a-{number:03}" for number in range(300)]
    hub.add(names)
    for name in names:
        label(hub, name, {f"key-{number}": "v" * 63 for number in range(200)})
    eventually("the labels appear", lambda: "labels" in hub.details(names[-1]))
    require("a large answer ends early", len(hub.names("")) < len(names))
    require("every site is still reachable", walk_json(hub) == walk_html(hub, "/") == names)


def stop_with_waiting_requests(site):
    hub, answers = PageHub(site), []

    def read_until_refused():
        while True:
            answers.append(len(hub.get("/")))
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for _ in range(8):
            pool.submit(read_until_refused)
        try:
            eventually("the clients get answers", lambda: len(answers) > 50)
            hub.stop()
        finally:
            hub.kill()
    require("the hub stops cleanly", hub.process.returncode == 0)


def hub_pair(site):
    pages = {name: "http://" + site.new_address() for name in "ab"}
    site.flags = {name: ["--sync-listen", site.new_address(), "--listen-admin-urls", pages[name]] for name in "ab"}
    a, b = site.create()
    a.must("site", "add", "rome", "--address", site.flags["a"][1])
    label(a, "rome", {"tier": "canary"})
    for member, leader, follower in (a, "a", "b"), (b, "b", "a"):
        site.lead(member)
        eventually("the leader lists the site", lambda: b"tier=canary" in HTTP.open(pages[leader]).read())
        eventually("the follower refers to it", lambda: b"Only the leader" in HTTP.open(pages[follower]).read())


QUICK = ["order_and_filter", "site_pages", "labels", "stop_with_waiting_requests"]
LONG = ["labels:etcd", "hub_pair", "large_rows"]

if __name__ == "__main__":
    sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
