#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A slow line between two network namespaces: line.py FIRST SECOND RATE DELAY_MS QUEUE_BYTES FIGURES

FIRST is 10.77.0.1 on it and SECOND 10.77.0.2.  RATE is in bits a second, each way; DELAY_MS one way.
What finds more than QUEUE_BYTES waiting is dropped, as a modem does.  FIGURES is a file that gets, ten
times a second, the bytes that went each way, with the heads of IP and TCP: "UP DOWN".

Packets go through two tun devices and this process, so that the kernel needs no netem.  As root.
"""
import collections
import fcntl
import os
import select
import struct
import subprocess
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001


class Way:
    """From one device to the other: a queue before the line, then the line itself."""

    def __init__(self, target, rate, delay, queue):
        self.target, self.rate, self.delay, self.queue = target, rate, delay, queue
        self.free = 0.0  # when the last packet has left
        self.flying = collections.deque()
        self.bytes = 0

    def take(self, packet, now):
        if (self.free - now) * self.rate / 8 > self.queue:
            return
        self.free = max(self.free, now) + len(packet) * 8 / self.rate
        self.flying.append((self.free + self.delay, packet))

    def deliver(self, now):
        while self.flying and self.flying[0][0] <= now:
            packet = self.flying.popleft()[1]
            self.bytes += len(packet)
            os.write(self.target, packet)
        return self.flying[0][0] - now if self.flying else 1.0


def device(space, address):
    fd = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    name = fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", b"line%d", IFF_TUN_NO_PI))[:16].rstrip(b"\0").decode()
    for words in (
        f"ip link set {name} netns {space}",
        f"ip -n {space} link set {name} up mtu 1500 txqueuelen 10",
        f"ip -n {space} address add {address}/24 dev {name}",
    ):
        subprocess.run(words.split(), check=True)
    return fd


def main():
    first, second = device(sys.argv[1], "10.77.0.1"), device(sys.argv[2], "10.77.0.2")
    rate, delay, queue = float(sys.argv[3]), float(sys.argv[4]) / 1000, int(sys.argv[5])
    ways = {first: Way(second, rate, delay, queue), second: Way(first, rate, delay, queue)}
    told = 0.0
    while True:
        wait = min(way.deliver(time.monotonic()) for way in ways.values())
        for fd in select.select(list(ways), [], [], min(max(wait, 0), 0.1))[0]:
            ways[fd].take(os.read(fd, 65536), time.monotonic())
        if time.monotonic() > told + 0.1:
            told = time.monotonic()
            with open(sys.argv[6] + ".new", "w") as file:
                file.write(f"{ways[first].bytes} {ways[second].bytes}\n")
            os.replace(sys.argv[6] + ".new", sys.argv[6])


main()
