#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stands in for kube-apiserver 1.37 in launcher.sh. It records its flags and its pid in $STUB_DIR, and answers 200.

With the flag --fail it exits at once, and with --never-ready it answers 500."""
import http.server
import os
import pathlib
import ssl
import sys

flags = dict((word.split("=", 1) + [""])[:2] for word in sys.argv[1:])
if "--version" in flags:
    print("Kubernetes v1.37.2")
    sys.exit(0)
directory = pathlib.Path(os.environ["STUB_DIR"])
(directory / "flags").write_text("\n".join(sys.argv[1:]) + "\n")
(directory / "pid").write_text(str(os.getpid()))
if "--fail" in flags:
    sys.exit("Error: unknown flag: --fail")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        is_admin = (("organizationName", "system:masters"),) in self.connection.getpeercert()["subject"]
        self.send_response(500 if "--never-ready" in flags else 200 if is_admin else 403)
        self.send_header("Content-Length", "0")
        self.end_headers()


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(flags["--tls-cert-file"], flags["--tls-private-key-file"])
context.load_verify_locations(flags["--client-ca-file"])
context.verify_mode = ssl.CERT_REQUIRED
server = http.server.HTTPServer((flags["--bind-address"], int(flags["--secure-port"])), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
