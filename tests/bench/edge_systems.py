# SPDX-License-Identifier: Apache-2.0
"""The systems that the edge benchmark compares. In each, the client stands at the first node, which is the *edge*."""
import asyncio
import json
import subprocess
import time

from edge_client import HOST, PATIENCE_S, Client
from edge_relay import Relay
from servers import Members, Server, ServerError, free_port

PREFIX = b"/registry/edge/keys/"


async def happens(condition, pause_s=0.02):
    """Returns the first true result of the coroutine function, or None if there is none in time."""
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        if result := await condition():
            return result
        await asyncio.sleep(pause_s)
    return None


def require(result, problem):
    if not result:
        raise ServerError(problem)
    return result


class System:
    """`edge` is the client of the first node, and `others` are those of the servers that replicate its keys.
    `places` names the roles in which the edge is measured."""

    def __init__(self, size):
        self.size, self.servers, self.relay, self.edge, self.others = size, [], None, None, []
        self.detached_cpu_s = 0  # of its processes that are not children of this one

    async def connect(self):
        self.edge, *self.others = clients = [await Client(prefix).open(server.port) for server, prefix in self.views()]
        for client in clients:
            require(await happens(lambda: client.get(b"ready"), 0.2), "a server does not serve")
            require(await client.watch(), "a watch does not start")
        # A link is not up before its first write has arrived.
        names = [b"ready-%d" % number for number in range(len(clients))]
        for client, name in zip(clients, names):
            require(await happens(lambda: client.put(name)), "a server accepts no put")
        require(await self.arrivals(names, clients), "the servers do not replicate")

    def disconnect(self):
        for client in self.edge, *self.others:
            client.close()

    @staticmethod
    async def arrivals(names, clients):
        """Returns when the last of these clients saw each name, or None if one never did."""
        async def is_complete():
            return all(name in client.seen for client in clients for name in names)

        if not await happens(is_complete):
            return None
        return [max(client.seen[name] for client in clients) for name in names]

    def set_delay(self, delay_ms):
        self.relay.delay_s.value = delay_ms / 1000

    def set_cut(self, is_cut):
        self.relay.is_cut.value = is_cut

    def remove(self):
        for server in self.servers:
            if server.process:
                server.kill()  # An etcd leader would wait for a successor.
            server.remove()
        if self.relay:
            self.relay.stop()


class Etcd(System):
    """A mesh of members."""
    is_local = False

    def __init__(self, size):
        super().__init__(size)
        self.places = ["leader", "follower"] if size > 1 else ["leader"]

    def start(self, programs, folder):
        ports = [free_port() for _ in range(self.size)]
        members = Members(programs, [folder] * self.size, ports)
        self.servers = members.servers
        self.relay = Relay(ports, [server.peer_port for server in self.servers])
        members.start()

    def views(self):
        return [(server, PREFIX) for server in self.servers]

    async def take_place(self, place):
        """Moves the leadership to the edge, or away from it."""
        clients = [self.edge, *self.others]

        async def is_taken():
            members, leaders = zip(*[await client.member_and_leader() for client in clients])
            if len(set(leaders)) > 1 or not leaders[0] or leaders[0] not in members:
                return False
            self.relay.member.value = members[0]
            if (leaders[0] == members[0]) == (place == "leader"):
                return True
            await clients[members.index(leaders[0])].move_leader(members[place != "leader"])
            return False

        require(await happens(is_taken, 0.1), f"the edge does not become a {place}")

    def conflicts(self):
        return 0


class Kedge(System):
    """A star of sites around one more server, the hub."""
    is_local = True

    def __init__(self, size):
        super().__init__(size)
        self.places = ["twin"]

    def run(self, server, *words, text=""):
        done = subprocess.run([server.programs["kedge"], *words, "--data-dir", server.data_folder()], input=text,
                              text=True, capture_output=True, timeout=PATIENCE_S, check=False)
        require(done.returncode == 0, f"kedge {words[0]} failed: {done.stderr.strip()}")
        return done.stdout

    def start(self, programs, folder):
        self.servers = [Server("kedge", programs, f"{folder}/node-{number}") for number in range(self.size + 1)]
        *sites, hub = self.servers
        ports = [free_port() for _ in sites]
        self.relay = Relay(ports, [hub.peer_port] * self.size)
        hub.flags = ["--sync-listen", f"{HOST}:{hub.peer_port}"]
        hub.start()
        for number, (site, port) in enumerate(zip(sites, ports)):
            token = self.run(hub, "site", "add", f"n{number}", "--address", f"{HOST}:{port}")
            self.run(site, "join", "-", text=token)
            site.start()

    def views(self):
        return [(self.servers[0], PREFIX), (self.servers[-1], b"/sites/n0" + PREFIX)]

    async def take_place(self, place):
        pass

    def conflicts(self):
        return len(json.loads(self.run(self.servers[0], "conflicts", "list", "--output", "json"))["conflicts"])
