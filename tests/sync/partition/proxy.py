#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The wire between two sites, which a test may cut: proxy.py LISTEN_PORT TARGET_PORTS CONTROL_SOCKET

Of several targets, with commas between them, the first that listens gets the connection.

Commands, one per connection to the control socket, each answered with "ok" or the figures:
  up            everything passes
  cut           connections are closed and new ones refused
  hole          connections stay and nothing passes, in both directions
  hole-up       ... from who dialled to the target alone;  hole-down: the other way
  rate N        N bytes a second in each direction (0: as fast as it goes)
  bytes         how many bytes went up and down so far
"""
import asyncio
import sys

CHUNK = 16384


class Wire:
    def __init__(self, targets):
        self.targets = targets
        self.cut = False
        self.holes = {"up": False, "down": False}
        self.rate = 0
        self.bytes = {"up": 0, "down": 0}
        self.writers = set()
        self.opened = asyncio.Event()
        self.opened.set()

    async def pump(self, way, reader, writer):
        try:
            while data := await reader.read(min(CHUNK, max(self.rate // 20, 256)) if self.rate else CHUNK):
                while self.holes[way]:
                    self.opened.clear()
                    await self.opened.wait()
                if self.rate:
                    await asyncio.sleep(len(data) / self.rate)
                self.bytes[way] += len(data)
                writer.write(data)
                await writer.drain()
        except (ConnectionError, asyncio.CancelledError):
            pass
        finally:
            writer.close()

    async def accept(self, reader, writer):
        if self.cut:
            writer.transport.abort()
            return
        for target in self.targets:
            try:
                to_reader, to_writer = await asyncio.open_connection("127.0.0.1", target)
                break
            except OSError:
                continue
        else:
            writer.transport.abort()
            return
        pair = (writer, to_writer)
        self.writers.update(pair)
        await asyncio.gather(self.pump("up", reader, to_writer), self.pump("down", to_reader, writer))
        self.writers.difference_update(pair)

    def command(self, words):
        verb = words[0]
        if verb in ("up", "cut", "hole", "hole-up", "hole-down"):
            self.cut = verb == "cut"
            self.holes = {"up": verb in ("hole", "hole-up"), "down": verb in ("hole", "hole-down")}
            self.opened.set()
            if self.cut:
                for writer in self.writers:
                    writer.transport.abort()
            return "ok"
        if verb == "rate":
            self.rate = int(words[1])
            return "ok"
        if verb == "bytes":
            return f"{self.bytes['up']} {self.bytes['down']}"
        return "no such command"

    async def control(self, reader, writer):
        words = (await reader.readline()).decode().split()
        writer.write(((self.command(words) if words else "no command") + "\n").encode())
        writer.close()


async def main():
    listen, socket = int(sys.argv[1]), sys.argv[3]
    wire = Wire([int(port) for port in sys.argv[2].split(",")])
    server = await asyncio.start_server(wire.accept, "127.0.0.1", listen)
    await asyncio.start_unix_server(wire.control, socket)
    async with server:
        await server.serve_forever()


if len(sys.argv) != 4:
    sys.exit(__doc__)
asyncio.run(main())
