# SPDX-License-Identifier: Apache-2.0
"""The links of the edge benchmark: a relay that delays bytes, and holds those of one node during a partition.

The relay needs no root. It runs in its own process, so that the client's work does not delay it."""
import asyncio
import contextlib
import functools
import multiprocessing
import os
import re
import socket
import statistics
import time

from edge_client import HOST

POLL_S = 0.005  # for the end of a partition


class Relay:
    """`ports[n]` leads to `targets[n]`. A partition holds the connections to `ports[0]`. etcd's members dial each
    other, so it also holds the connections whose header X-Server-From names the isolated member."""

    def __init__(self, ports, targets):
        fork = multiprocessing.get_context("fork")
        self.delay_s, self.is_cut, self.member = fork.RawValue("d", 0), fork.RawValue("b", 0), fork.RawValue("Q", 0)
        self.echo, probe = socket.create_server((HOST, 0)), socket.create_server((HOST, 0))
        self.probe_port = probe.getsockname()[1]
        listeners = [*(socket.create_server((HOST, port)) for port in ports), probe]
        routes = list(zip(listeners, [*targets, self.echo.getsockname()[1]]))
        parent = os.getpid()
        self.process = fork.Process(target=lambda: asyncio.run(self.serve(routes, parent)), daemon=True)
        self.process.start()
        for listener in listeners:
            listener.close()

    def stop(self):
        self.process.kill()
        self.process.join()
        self.echo.close()

    def round_trip_ms(self):
        samples = []
        with socket.create_connection((HOST, self.probe_port)) as near, self.echo.accept()[0] as far:
            for _ in range(5):
                start = time.monotonic()
                near.sendall(b".")
                far.sendall(far.recv(1))
                near.recv(1)
                samples.append(time.monotonic() - start)
        return statistics.median(samples) * 1000

    async def serve(self, routes, parent):
        servers = [await asyncio.start_server(functools.partial(self.connect, target, number == 0), sock=listener)
                   for number, (listener, target) in enumerate(routes)]
        while servers and os.getppid() == parent:
            await asyncio.sleep(1)

    async def receive(self, source, queue, callers):
        with contextlib.suppress(OSError):
            while data := await source.read(65536):
                if not callers and (match := re.search(rb"X-Server-From: ([0-9a-f]+)", data)):
                    callers.append(int(match[1], 16))
                queue.put_nowait((time.monotonic() + self.delay_s.value, data))
        queue.put_nowait((time.monotonic() + self.delay_s.value, b""))

    async def deliver(self, queue, sink, is_held):
        released = 0
        while True:
            due, data = await queue.get()
            while is_held():
                await asyncio.sleep(POLL_S)
                released = time.monotonic() + self.delay_s.value
            if (wait_s := max(due, released) - time.monotonic()) > 0:
                await asyncio.sleep(wait_s)
            if not data or sink.is_closing():
                return
            sink.write(data)

    async def connect(self, target, is_of_edge, reader, writer):
        callers, up, down = [], asyncio.Queue(), asyncio.Queue()

        def is_held():
            return self.is_cut.value and (is_of_edge or self.member.value in callers)

        try:
            far_reader, far_writer = await asyncio.open_connection(HOST, target)
        except OSError:
            writer.close()
            return
        for end in writer, far_writer:
            end.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        tasks = [asyncio.create_task(job) for job in (
            self.deliver(up, far_writer, is_held), self.deliver(down, writer, is_held),
            self.receive(reader, up, callers), self.receive(far_reader, down, callers))]
        await asyncio.wait(tasks[:2], return_when=asyncio.FIRST_COMPLETED)
        for task in tasks:
            task.cancel()
        writer.close()
        far_writer.close()
