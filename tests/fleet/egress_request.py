#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""egress_request.py PID PATH [CERTIFICATE]: sends a GET request to the egress socket of that kube-apiserver, as its
proxies and webhooks do, and prints the status. CERTIFICATE is a path without .crt or .key."""
import re
import socket
import ssl
import sys
from pathlib import Path

process = Path("/proc", sys.argv[1])
config = re.search(r"egress-selector-config-file=/proc/self/(fd/\d+)", (process / "cmdline").read_text())[1]
connection = socket.socket(socket.AF_UNIX)
connection.connect("\0" + re.search(r'"@(\w+)"', (process / config).read_text())[1])
port = 2 if "twins.kedge.dev" in sys.argv[2] else 1
connection.sendall(f"CONNECT localhost:{port} HTTP/1.1\r\n\r\n".encode())
connection.recv(1024)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
for name in sys.argv[3:]:
    context.load_cert_chain(name + ".crt", name + ".key")
connection = context.wrap_socket(connection)
connection.sendall(f"GET {sys.argv[2]} HTTP/1.1\r\nX-Remote-User: ann\r\n\r\n".encode())
print(connection.makefile().readline().split()[1])
