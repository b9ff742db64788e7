#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""hub_witness.py KEDGE [SCENARIO...] : a pair whose witness is a hub behind a slow uplink."""
import contextlib
import pathlib
import queue
import socket
import sys
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import run_all, start_hub, status  # noqa: E402


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Uplink:
    """Delays the bytes in each direction between a hub and the sites that it invites from now on."""

    def __init__(self, site, hub):
        self.delay_s, self.target, hub.sync_address = 0, tuple(hub.sync_address.split(":")), site.new_address()
        host, port = hub.sync_address.split(":")
        in_background(self.accept, socket.create_server((host, int(port))))

    def accept(self, listener):
        while True:
            with contextlib.suppress(OSError):
                ends = listener.accept()[0], socket.create_connection(self.target)
                in_background(self.receive, *ends)
                in_background(self.receive, *reversed(ends))

    def receive(self, source, sink):
        delayed = queue.Queue()
        in_background(self.send, delayed, sink)
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                delayed.put((time.monotonic() + self.delay_s, data))
        delayed.put(None)

    def send(self, delayed, sink):
        with contextlib.suppress(OSError):
            for due, data in iter(delayed.get, None):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)


def failover(site, when):
    """The round trip is 800 ms. A member that has just started has no connection to the hub."""
    hub = start_hub(site)
    uplink = Uplink(site, hub)
    a, b = site.create(hub=hub)
    uplink.delay_s = 0.4
    eventually("the hub becomes the witness", lambda: a.command("pair", "set", "--witness", "hub").returncode == 0)
    leader, follower = site.in_sync()
    if when == "at-start":
        site.crash()
        follower.start()
    leader.kill()
    follower.becomes("leads alone")
    require("the new leader has the data", "old" in follower.keys())
    leader.start()
    site.reports_nothing()


def hub_restart(site):
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    eventually("the hub becomes the witness", lambda: a.command("pair", "set", "--witness", "hub").returncode == 0)
    site.in_sync()
    hub.stop()

    def severities(member):
        return [entry["severity"] for entry in status(member).get("problems", [])
                if entry["alert"] == "KedgePairWitnessSilent"]

    for member in a, b:
        eventually("the member misses its witness", lambda member=member: severities(member))
        require("that is no warning yet", severities(member) == ["info"])


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or ["failover:running", "failover:at-start", "hub_restart"]))
