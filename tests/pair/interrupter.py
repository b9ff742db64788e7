# SPDX-License-Identifier: Apache-2.0
"""Interrupts `kedge pair set --witness` between its two phases."""
import contextlib
import select
import socket
import threading

from ports import free_address


class Interrupter:
    """Forwards to a witness, and calls `action` before the third connection: the registration, which the
    coordinator sends after the participant has accepted the change and before the commit."""

    def __init__(self, witness, action):
        self.address, self.witness, self.action = free_address(), witness, action
        self.listener = socket.create_server(("127.0.0.1", int(self.address.split(":")[1])))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        for count in range(1, 1000):
            client = self.listener.accept()[0]
            if count == 3:
                self.action()
            threading.Thread(target=self.forward, args=(client,), daemon=True).start()

    def forward(self, client):
        address = tuple(self.witness.address.split(":"))
        with contextlib.suppress(OSError), client, socket.create_connection(address, 10) as server:
            while True:
                source = select.select([client, server], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                (server if source is client else client).sendall(data)
