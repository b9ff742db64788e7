#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""sites_browser.py KEDGE [DIRECTORY]: uses the status page of a hub with 2,000 sites in Chromium.

1,000 sites are connected (tests/bench/fleet.c), 400 have joined and sent reports, and 600 are unused invitations. The
test prints sizes and times without judging them, and saves screenshots to DIRECTORY.
"""
import concurrent.futures
import pathlib
import statistics
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from browser import Browser, program  # noqa: E402
from checks import Skipped, eventually, happens, require  # noqa: E402
from look import SIZES, look  # noqa: E402
from machines import PREFIX, ROOT, Machine, run_all, values  # noqa: E402
from sites import MARKUP, PageHub, finding, label, report, walk_json  # noqa: E402

CONNECTED = [f"s{number:05}" for number in range(1, 1001)]
REPORTING = [f"shop-{number:03}" for number in range(399)]
UNUSED = [f"new-{number:03}" for number in range(600)]
CRITICAL = ["berlin", *REPORTING[::10]]
ORDER = CRITICAL + [name for name in REPORTING if name not in CRITICAL] + CONNECTED + UNUSED
REGIONS = ["north", "east", "south", "west"]
NAMES = "[...document.querySelectorAll('#sites tbody th a:first-child')].map((link) => link.textContent)"
DOWN = finding("critical", "The Kubernetes API does not answer at 192.0.2.10:6443.")
NO_FAILOVER = finding("warning", "keepalived is not running.", "Start it.", "KedgeFailoverBroken", "failover")
NOTE = finding("info", "The Deployment shop/till has a local volume.", "Move its data to shared storage.",
               "KedgeWorkloadCannotFailOver", "workloads")


def connect_many(site, hub):
    fleet = Machine(site, "fleet")
    fleet.directory.mkdir()
    with open(fleet.log, "w") as log:
        fleet.process = subprocess.Popen(
            [ROOT / "build/release/tests/bench/fleet", hub.directory, fleet.directory, str(len(CONNECTED)),
             hub.sync_address], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
    require("the simulated sites start", fleet.process.stdout.readline() == "ready\n")
    eventually("the hub lists them", lambda: hub.listing()["sites-count"] == len(ORDER))
    print("dial 64", file=fleet.process.stdin, flush=True)
    require("they connect", happens(lambda: hub.listing(q="state:sync")["sites-matching"] > len(CONNECTED), 600, 2))


def populate(site, hub):
    """Returns berlin, which is a whole server."""
    token = hub.add(["berlin", *REPORTING, *UNUSED])
    for name in REPORTING:
        member = hub.join(token, name)
        report(member, NOTE, DOWN if name in CRITICAL else NO_FAILOVER)
    long_findings = [finding("warning", MARKUP + letter * 700, MARKUP, subject=letter) for letter in "ABCDEFGHIJKLMNOP"]
    report(member, *long_findings, machine=MARKUP, version="W" * 64)
    berlin = hub.join(token, "berlin")
    berlin.start()
    report(berlin, DOWN, NOTE)
    report(berlin, machine="second", version="7.2.0")
    report(berlin, DOWN, NOTE)
    for number, name in enumerate(ORDER):
        label(hub, name, {"placement.kedge.dev/till": "Ready", "region": REGIONS[number % 4]})
    connect_many(site, hub)
    eventually("the JSON has all sites in order", lambda: walk_json(hub) == ORDER)
    eventually("all have labels", lambda: hub.listing(q="label:region")["sites-matching"] == len(ORDER))
    return berlin


def loads(page, action):
    require(f"the browser has no complaint: {page.complaints()}", not page.complaints())
    page.browser.events.clear()
    action()

    def has_loaded():
        page.browser.ask("Browser.getVersion")
        return any(event.get("method") == "Page.loadEventFired" for event in page.browser.events)
    eventually("the next page loads", has_loaded)


def follow(page, selector):
    loads(page, lambda: page.run(f"document.querySelector('{selector}').click()"))


def type_filter(page, text):
    page.run("document.getElementById('filter').focus()")
    page.ask("Input.insertText", text=text)


def check_layout(browser, hub):
    paths = {"list": "/", "filtered": "/?q=39", "site": "/sites/berlin", "away": "/sites/shop-010",
             "markup": "/sites/" + REPORTING[-1], "unused": "/sites/" + UNUSED[0]}
    for size, width, height, dark in [*SIZES, ("tablet", 768, 1024, False)]:
        for name, path in paths.items():
            page = browser.open(hub.page + path, width, height, dark)
            if sys.argv[2:]:
                page.picture(pathlib.Path(sys.argv[2], f"{name}-{size}.png"),
                             min(1700, page.run("document.documentElement.scrollHeight")))
            wrong = look(page, f"{name}-{size}")
            require(f"the page fits: {wrong}", not wrong)
            require("no column is cut off", page.run(
                "[...document.querySelectorAll('.table')].every((one) => one.scrollWidth <= one.clientWidth)"))
            require("text from sites is no markup", not page.run("document.images.length"))
            page.ask("Page.close")


def check_without_script(browser, hub):
    page = browser.open(hub.page, 1280, 900)
    page.ask("Emulation.setScriptExecutionDisabled", value=True)
    loads(page, lambda: page.ask("Page.reload"))
    require("the script is off", page.run("document.querySelector('header label').hidden"))
    names = page.run(NAMES)
    while len(names) <= len(ORDER) and page.run("!!document.querySelector('[rel=next]')"):
        follow(page, "[rel=next]")
        names += page.run(NAMES)
    require("the links lead to every site, in order", names == ORDER)
    type_filter(page, "critical 7.2.0")
    loads(page, lambda: page.ask("Input.dispatchKeyEvent", type="keyDown", key="Enter", text="\r"))
    require("the form searches all sites", page.run(NAMES) == ["berlin"])
    follow(page, "#sites tbody a")
    machines = page.run("[...document.querySelectorAll('.machine')].map((one) => one.innerText)")
    require(f"the site has both machines: {machines}", len(machines) == 2 and DOWN["says"] in machines[0])
    follow(page, ".label")
    follow(page, "[rel=last]")
    require("a label leads to its sites", page.run(NAMES) == ORDER[::4][-100:])
    page.ask("Page.close")


def check_with_script(browser, hub, berlin):
    page = browser.open(hub.page + "/?offset=300", 390, 844)
    print(f"load in Chromium: {page.run('performance.getEntries()[0].domComplete'):.0f} ms")
    type_filter(page, "version:7.2.")
    eventually("typing searches all sites", lambda: page.run(NAMES) == ["berlin"])
    page.run("document.activeElement.setSelectionRange(3, 3)")
    state = "[document.activeElement.value, document.activeElement.selectionStart, scrollY]"
    before = page.run(state)
    report(berlin, machine="second", version="7.2.1")
    eventually("the page refreshes itself", lambda: "7.2.1" in page.run("document.getElementById('sites').innerText"))
    require(f"the filter, cursor and position stay: {before}, {page.run(state)}",
            page.run(state) == before and page.run(NAMES) == ["berlin"])
    loads(page, lambda: page.ask("Page.reload"))
    require("a reload keeps the filter", page.run("document.getElementById('filter').value") == "version:7.2.")
    follow(page, "#sites tbody a")
    hub.must("site", "remove", "berlin")
    eventually("the page of a removed site says so",
               lambda: "no site with that name" in page.run("document.querySelector('main').innerText"))


def median_ms(action):
    times = []
    for _ in range(11):
        time.sleep(0.3)
        start = time.monotonic()
        action()
        times.append(time.monotonic() - start)
    return f"{statistics.median(times) * 1000:.0f} ms"


def measure(hub, berlin):
    for path in "/", "/?q=kubernetes", "/sites/berlin", "/status.json":
        print(f"{path}: {len(hub.get(path)) // 1000} kB, {median_ms(lambda: hub.get(path))}")
    done = threading.Event()

    def replicate():
        value = str(time.monotonic())
        berlin.put(PREFIX + "key", value)
        require("a write reaches the hub",
                happens(lambda: values(hub, "/sites/berlin" + PREFIX) == {"key": value}, pause_s=0.002))

    def search():
        while not done.is_set():
            hub.get("/?q=kubernetes")
    print(f"replication: {median_ms(replicate)}")
    with concurrent.futures.ThreadPoolExecutor(24) as pool:
        clients = [pool.submit(search) for _ in range(24)]
        try:
            print(f"replication while 24 clients search: {median_ms(replicate)}")
        finally:
            done.set()
    errors = [client.exception() for client in clients]
    require(f"all searches are answered: {errors}", not any(errors))


def many_sites(site):
    if not program():
        raise Skipped("Chromium is not installed; run deploy/deps.sh browser")
    hub = PageHub(site)
    berlin = populate(site, hub)
    measure(hub, berlin)
    with Browser() as browser:
        check_layout(browser, hub)
        check_without_script(browser, hub)
        check_with_script(browser, hub, berlin)


sys.exit(run_all(globals(), ["many_sites"]))
