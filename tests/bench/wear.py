#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Estimates how many bytes an idle k3s cluster writes to the disk each day, without running Kubernetes.

Use it to try a change, or to estimate more nodes. `make test-shop ONLY=wear` measures the real k3s.
The script reports the bytes that the server passes to the kernel. As root, it also reports those that reach a separate
ext4 disk. The program is kedge or an etcd. With --pair, each member has its own disk and its own API server.

The load renews four leader leases every 2 s. Each API server's lease, its endpoint heartbeat and the lease of each node
follow every 10 s. The status of each node and a compaction follow every 5 minutes. --speed distorts the result, because
the journal of ext4 and deferred writes depend on real time."""
import argparse
import contextlib
import functools
import heapq
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
import disk_writes  # noqa: E402
from ports import free_port  # noqa: E402

FIRST_S = 3600  # of the cluster's time, before it is measured: files have grown to their sizes
ELECTIONS = {"kube-controller-manager": 450, "kube-scheduler": 440, "k3s-cloud-controller-manager": 480}  # bytes
KV, LEASE = "/etcdserverpb.KV/", "/etcdserverpb.Lease/"


def varint(number):
	out = b""
	while number > 127:
		out += bytes([number & 127 | 128])
		number >>= 7
	return out + bytes([number])


def field(number, value):
	if isinstance(value, int):
		return varint(number << 3) + varint(value)
	return varint(number << 3 | 2) + varint(len(value)) + value


class Client:
	"""Just enough HTTP/2 for one unary call after the other."""

	def __init__(self, port):
		self.socket = socket.create_connection(("127.0.0.1", port))
		self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
		self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + self.frame(4, 0, 0, b""))
		self.stream = -1

	@staticmethod
	def frame(kind, flags, stream, payload):
		return struct.pack(">I", len(payload))[1:] + bytes([kind, flags]) + struct.pack(">I", stream) + payload

	def read(self, size):
		data = b""
		while len(data) < size:
			more = self.socket.recv(size - len(data))
			if not more:
				raise ConnectionError("the server has gone")
			data += more
		return data

	def call(self, path, message):
		self.stream += 2
		headers = b"".join(b"\0" + bytes([len(name)]) + name + varint(len(value)) + value for name, value in (
			(b":method", b"POST"), (b":scheme", b"http"), (b":path", path.encode()), (b":authority", b"localhost"),
			(b"content-type", b"application/grpc"), (b"te", b"trailers")))
		body = b"\0" + struct.pack(">I", len(message)) + message
		self.socket.sendall(self.frame(1, 4, self.stream, headers) + self.frame(0, 1, self.stream, body))
		answer = b""
		while True:
			head = self.read(9)
			size, kind, flags = int.from_bytes(head[:3], "big"), head[3], head[4]
			payload = self.read(size)
			if kind == 0:
				answer += payload
				self.socket.sendall(self.frame(8, 0, 0, struct.pack(">I", size)) if size else b"")
			elif kind in (4, 6) and not flags & 1:
				self.socket.sendall(self.frame(kind, 1, 0, payload if kind == 6 else b""))
			elif kind in (3, 7):
				raise ConnectionError("the server ended the call")
			if kind in (0, 1) and flags & 1:
				return answer[5:]


class Cluster:
	def __init__(self, client, options, write_back):
		self.client, self.writes = client, 0
		self.due = [(1.7, 60 if options.no_elections else 2, self.object("leases/kube-system/k3s", 400)),
			(299, 300, self.compact), (5.3, disk_writes.WRITE_BACK_S, write_back)]
		if not options.no_elections:
			self.due += [(number * 0.4 + 0.3, 2, self.object(f"leases/kube-system/{name}", size))
				for number, (name, size) in enumerate(ELECTIONS.items())]
		for server in range(1 + options.pair):
			self.due += [(1 + 3 * server, 10, self.object(f"leases/kube-system/apiserver-{server}", 600)),
				(3 + 3 * server, 10, functools.partial(self.endpoint, b"masterleases/10.0.0.%d" % server))]
			if options.peer_leases:
				self.due.append((3.2 + 3 * server, 10, functools.partial(self.endpoint, b"peerserverleases/%d" % server)))
		for node in range(options.nodes):
			self.due += [(node % 10, 10, self.object(f"leases/kube-node-lease/node-{node}", 480)),
				(node % 300, 300, self.object(f"minions/node-{node}", 7000))]
		self.due = [(at, number, every, write) for number, (at, every, write) in enumerate(self.due)]
		heapq.heapify(self.due)

	def put(self, key, value, lease=0):
		"""As an API server updates: if nobody else has; here always."""
		self.writes += 1
		put = field(1, key) + field(2, value) + (field(3, lease) if lease else b"")
		compare = field(1, 1) + field(2, 2) + field(3, key) + field(6, 0)
		self.client.call(KV + "Txn", field(1, compare) + field(2, field(2, put)) + field(3, field(2, put)))

	def object(self, name, size):
		"""One that says who holds it, for those are leases; the time of it differs each time."""
		def write():
			value = json.dumps({"kind": "Lease", "apiVersion": "coordination.k8s.io/v1", "metadata": {"name": "x", "uid": "1",
				"annotations": {"x": "x" * (size - 200)}}, "spec": {"holderIdentity": "box", "renewTime": os.urandom(20).hex()}},
				separators=(",", ":"))
			self.put(f"/registry/{name}".encode(), value.encode() + b"\n")
		return write

	def endpoint(self, name):
		lease = int(time.time_ns())
		self.writes += 1
		self.client.call(LEASE + "LeaseGrant", field(1, 15) + field(2, lease))
		value = b"k8s\0" + field(1, field(1, b"v1") + field(2, b"Endpoints")) + field(2, field(1, b"x" * 95))
		self.put(b"/registry/" + name, value, lease)

	def compact(self):
		answer = self.client.call(KV + "Range", field(1, b"a"))
		at, revision, shift = answer.index(b"\x18") + 1, 0, 0  # header.revision
		while True:
			revision |= (answer[at] & 127) << shift
			if answer[at] < 128:
				break
			at, shift = at + 1, shift + 7
		self.client.call(KV + "Compact", field(1, max(1, revision - 200)))

	def run(self, seconds, speed):
		begun = time.monotonic()
		while self.due[0][0] < seconds:
			at, number, every, write = heapq.heappop(self.due)
			time.sleep(max(0, begun + at / speed - time.monotonic()))
			write()
			heapq.heappush(self.due, (at + every, number, every, write))
		return time.monotonic() - begun


def written(pid):
	for line in pathlib.Path(f"/proc/{pid}/io").read_text().splitlines():
		if line.startswith("write_bytes"):
			return int(line.split()[1])
	raise LookupError("write_bytes")


def write_back(disks):
	for disk in disks:
		disk_writes.write_back(disk.path)


class Disk:
	"""An ext4 in a file, whose device counts what is written."""

	def __init__(self, folder, options):
		self.path, image = f"{folder}/disk", f"{folder}/image"
		os.mkdir(self.path)
		with open(image, "wb") as file:
			file.truncate(1 << 30)
		subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image], check=True)
		subprocess.run(["mount", "-o", f"loop,{options}", image, self.path], check=True)

	def written(self):
		subprocess.run(["sync", "-f", self.path], check=True)
		return disk_writes.written_bytes(self.path)

	def close(self):
		subprocess.run(["umount", self.path], check=True)


class NoDisk:
	"""For who may not mount one."""

	def __init__(self, folder, _options):
		self.path = folder

	def written(self):
		return 0

	def close(self):
		pass


def start(program, disk, port, peer, flags):
	is_kedge = "kedge" in pathlib.Path(program).name
	url = f"http://127.0.0.1:{port}"
	command = [program, *(["serve"] if is_kedge else ["--listen-peer-urls", f"http://127.0.0.1:{peer}",
		"--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}", "--initial-cluster", f"default=http://127.0.0.1:{peer}"]),
		"--data-dir", f"{disk.path}/data", "--listen-client-urls", url, "--advertise-client-urls", url, *flags]
	return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def pair_command(program, disk, *words):
	return subprocess.run([program, "pair", *words, "--data-dir", f"{disk.path}/data"], capture_output=True, text=True).stdout


def make_pair(program, disks, peers):
	created = pair_command(program, disks[0], "create", "--address", f"127.0.0.1:{peers[0]}", "--output", "json")
	pair_command(program, disks[1], "join", json.loads(created)["token"], "--address", f"127.0.0.1:{peers[1]}")


def connect(program, disks, port):
	"""Waits until the server listens, and until the second member of a pair follows."""
	for _ in range(200):
		with contextlib.suppress(ConnectionRefusedError):
			if len(disks) == 1 or '"follows"' in pair_command(program, disks[1], "status", "--output", "json"):
				return Client(port)
		time.sleep(0.3)
	raise TimeoutError("the server does not start")


def days(options):
	"""For each member: bytes a day that it hands to the kernel, those that reach the disk (0: unknown), and writes a second."""
	program, minutes, members = options.program, options.minutes, 1 + options.pair
	ports = [free_port() for _ in range(2 * members)]
	with contextlib.ExitStack() as stack:
		disks, servers = [], []
		for _ in range(members):
			folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="kedge-wear.", dir=os.environ.get("WEAR_DIR")))
			disks.append((NoDisk if os.getuid() else Disk)(folder, options.mount))
			stack.callback(disks[-1].close)
		if members > 1:
			make_pair(program, disks, ports[members:])
		for disk, port, peer in zip(disks, ports, ports[members:]):
			servers.append(stack.enter_context(start(program, disk, port, peer, options.flags)))
			stack.callback(servers[-1].terminate)
		cluster = Cluster(connect(program, disks, ports[0]), options, lambda: write_back(disks))
		cluster.run(FIRST_S, FIRST_S)  # as fast as it can
		cluster.due = [(at - FIRST_S, *rest) for at, *rest in cluster.due]
		cluster.writes = 0
		before = [(written(server.pid), disk.written()) for server, disk in zip(servers, disks)]
		cluster.run(minutes * 60, options.speed)
		return [((written(server.pid) - handed) * 1440 / minutes, (disk.written() - reached) * 1440 / minutes,
			cluster.writes / minutes / 60) for server, disk, (handed, reached) in zip(servers, disks, before)]


def main():
	options = argparse.ArgumentParser(description=__doc__)
	options.add_argument("--nodes", type=int, default=1)
	options.add_argument("--minutes", type=float, default=15, help="of the cluster's time")
	options.add_argument("--speed", type=float, default=1)
	options.add_argument("--program", default="build/kedge")
	options.add_argument("--pair", action="store_true", help="measure both members of an HA pair")
	options.add_argument("--no-elections", action="store_true", help="as `kedge setup k3s` configures a single machine")
	options.add_argument("--peer-leases", action="store_true", help="add the second heartbeat of Kubernetes v1.36")
	options.add_argument("--mount", default="defaults", help="mount options of the disk, such as lazytime")
	options.add_argument("flags", nargs="*", help="for the server")
	options = options.parse_args()
	for handed, reached, writes in days(options):
		print(f"{options.nodes} nodes, {writes:.2f} writes a second: {handed / 1e6:,.0f} MB a day, "
			f"and {reached / 1e6:,.0f} MB on the disk")


if __name__ == "__main__":
	main()
