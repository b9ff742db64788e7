# SPDX-License-Identifier: Apache-2.0
"""A gRPC client for the few calls of etcd's API that the edge benchmark makes, in Python's standard library."""
import asyncio
import contextlib
import os
import struct
import time

HOST = "127.0.0.1"
VALUE = os.urandom(128).hex().encode()
PATIENCE_S = 60  # for a busy machine

# RFC 9113, section 6.
DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM = ACK = 1
END_HEADERS = 4
INITIAL_WINDOW_SIZE = 4
WINDOW_DEFAULT, WINDOW_MAX = 65535, 2**31 - 1


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def parse(data):
    """Returns a protobuf message as {field number: [values]}. etcd's messages have only varints and bytes."""
    found, at = {}, 0

    def number():
        nonlocal at
        value = shift = 0
        while True:
            value, shift, at = value | (data[at] & 127) << shift, shift + 7, at + 1
            if data[at - 1] < 128:
                return value

    while at < len(data):
        tag, value = number(), number()
        if tag & 7 == 2:
            value, at = data[at:at + value], at + value
        found.setdefault(tag >> 3, []).append(value)
    return found


def frame(kind, flags, stream, data):
    return struct.pack(">IBI", len(data) << 8 | kind, flags, stream) + data


def request_headers(method):
    headers = {":method": "POST", ":scheme": "http", ":path": f"/etcdserverpb.{method}", ":authority": HOST,
               "content-type": "application/grpc", "te": "trailers"}
    return b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                    for name, value in headers.items())


class Client:
    """One connection, whose keys are names below a prefix. A call has succeeded if it brings a message, so the headers
    of responses are not decoded."""

    def __init__(self, prefix):
        self.prefix = prefix
        self.seen = {}  # when the watch first reported each name
        self.streams, self.last_stream = {}, -1
        self.credit, self.has_credit = WINDOW_DEFAULT, asyncio.Event()

    async def open(self, port):
        self.reader, self.writer = await asyncio.open_connection(HOST, port)
        self.writer.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                          + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_MAX))
                          + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_MAX - WINDOW_DEFAULT)))
        self.task = asyncio.create_task(self.read())
        return self

    def close(self):
        self.task.cancel()
        self.writer.close()

    async def read(self):
        with contextlib.suppress(OSError, asyncio.IncompleteReadError):
            while True:
                head, flags, stream = struct.unpack(">IBI", await self.reader.readexactly(9))
                self.receive(head & 255, flags, stream, await self.reader.readexactly(head >> 8))

    def receive(self, kind, flags, stream, data):
        if kind in (SETTINGS, PING) and not flags & ACK:
            self.writer.write(frame(kind, ACK, 0, data if kind == PING else b""))
        elif kind == WINDOW_UPDATE and not stream:
            self.credit += int.from_bytes(data, "big")
            self.has_credit.set()
        elif kind == DATA and stream in self.streams:
            take, rest = self.streams[stream]
            rest += data
            while len(rest) >= 5 and len(rest) >= (end := 5 + int.from_bytes(rest[1:5], "big")):
                take(parse(bytes(rest[5:end])))
                del rest[:end]
        if (kind == RST_STREAM or kind in (DATA, HEADERS) and flags & END_STREAM) and stream in self.streams:
            self.streams.pop(stream)[0](None)

    async def call(self, method, message, patience_s=PATIENCE_S, on_reply=None):
        """Returns the first reply, or None. With `on_reply`, the call stays open."""
        answer, body = asyncio.get_running_loop().create_future(), struct.pack(">BI", 0, len(message)) + message

        def take(reply):
            if not answer.done():
                answer.set_result(reply)
            if on_reply and reply:
                on_reply(reply)

        try:
            while self.credit < len(body):
                self.has_credit.clear()
                await asyncio.wait_for(self.has_credit.wait(), patience_s)
            self.credit -= len(body)
            self.last_stream += 2
            self.streams[self.last_stream] = take, bytearray()
            self.writer.write(frame(HEADERS, END_HEADERS, self.last_stream, request_headers(method))
                              + frame(DATA, 0 if on_reply else END_STREAM, self.last_stream, body))
            return await asyncio.wait_for(answer, patience_s)
        except asyncio.TimeoutError:
            return None

    def all_keys(self):
        return field(1, self.prefix) + field(2, self.prefix[:-1] + b"0")

    async def put(self, name, patience_s=PATIENCE_S):
        return await self.call("KV/Put", field(1, self.prefix + name) + field(2, VALUE), patience_s) is not None

    async def get(self, name):
        return await self.call("KV/Range", field(1, self.prefix + name)) is not None

    async def create(self, name, value):
        """Puts the key if its mod_revision is 0, as kube-apiserver does. Returns whether that succeeded."""
        key = self.prefix + name
        is_absent = field(2, 2) + field(3, key) + field(6, 0)
        reply = await self.call("KV/Txn", field(1, is_absent) + field(2, field(2, field(1, key) + field(2, value))))
        return bool(reply and reply.get(2))

    async def contents(self):
        reply = await self.call("KV/Range", self.all_keys())
        return reply and {kv[1][0][len(self.prefix):]: kv[5][0] for kv in map(parse, reply.get(2, []))}

    async def watch(self):
        def note(reply):
            for event in reply.get(11, []):
                key = parse(parse(event)[2][0])[1][0]
                self.seen.setdefault(key[len(self.prefix):], time.monotonic())

        return await self.call("Watch/Watch", field(1, self.all_keys()), on_reply=note) is not None

    async def member_and_leader(self):
        reply = await self.call("Maintenance/Status", b"")
        return (parse(reply[1][0])[2][0], reply.get(4, [0])[0]) if reply else (0, 0)

    async def move_leader(self, member):
        await self.call("Maintenance/MoveLeader", field(1, member), patience_s=3)
