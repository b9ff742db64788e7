#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The upgrade agent downloads with real apt from an object store, over a link that keeps breaking."""
import contextlib
import json
import sys

sys.path[:0] = ["tests/lib", "tests/docs/pages"]
from checks import check, finish, happens  # noqa: E402
from setup_command import Host, boot  # noqa: E402
from upgrade_consent import KEYS, PUBLISH  # noqa: E402

STATE = "/var/lib/kedge-upgrade"
PACKAGES = r"""cd /srv; mkdir -p tree/DEBIAN
own=$(kedge version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | sed -n 1p)
for version in $own ${own%.*}.99; do
    printf 'Package: kedge\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: none\n' $version \
        >tree/DEBIAN/control
    head -c 1000000 /dev/urandom >tree/filler
    dpkg-deb -Znone -b tree $version.deb
    [ -f version ] || (dpkg-deb -f $version.deb; echo 'Status: install ok installed') >/var/lib/dpkg/status
    echo $version >version
done
echo 'Acquire::http::Proxy::127.0.0.1 "DIRECT";' >/etc/apt/apt.conf.d/99-direct
mkdir -p /var/lib/rancher/k3s/server/tls; cd /var/lib/rancher/k3s/server/tls
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api \
    -addext subjectAltName=IP:127.0.0.1 -keyout client-admin.key -out client-admin.crt
cp client-admin.crt server-ca.crt
"""
# The file /srv/fault selects what happens to a package. The second server is an API server with only the Upgrade.
SERVERS = """import http.server, json, os, pathlib, ssl, threading
class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body, sent=None, **headers):
        self.send_response(status)
        for name, value in {"Content_Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body[:sent])
class Store(Handler):
    def do_GET(self):
        if "/./" in self.path or not os.path.isfile("/srv" + self.path):
            return self.send_error(404)
        data = pathlib.Path("/srv" + self.path).read_bytes()
        fault = self.path.endswith(".deb") and pathlib.Path("/srv/fault").read_text()
        data = {"changes": data[::-1], "grows": data * 50}.get(fault, data)
        start = int(self.headers.get("Range", "bytes=0-")[6:-1]) if fault else 0
        headers = {"Content_Range": f"bytes {start}-{len(data) - 1}/{len(data)}"} if start else {}
        self.answer(206 if start else 200, data[start:], 400000 if fault == "breaks" else None,
                    Last_Modified="Mon, 01 Jan 2024 00:00:00 GMT", **headers)
class Api(Handler):
    def do_GET(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        spec = {"kedge": pathlib.Path("/srv/version").read_text().strip()}
        self.answer(200 if "/upgrades/" in self.path else 404,
                    json.dumps({"metadata": {"uid": "1", "generation": 1}, "spec": spec}).encode())
    do_PUT = do_PATCH = do_GET
os.chdir("/var/lib/rancher/k3s/server/tls")
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("client-admin.crt", "client-admin.key")
api = http.server.ThreadingHTTPServer(("127.0.0.1", 6443), Api)
api.socket = context.wrap_socket(api.socket, server_side=True)
threading.Thread(target=api.serve_forever).start()
http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Store).serve_forever()
"""


def attempt(host: Host, fault: str) -> str:
    """Runs the agent without its back-off, and returns its message if the download has failed."""
    host.write("/srv/fault", fault)
    host.attempt(f"""state=$(jq '."retry-s" = 0' {STATE}/state.json) && echo "$state" >{STATE}/state.json""")
    result = json.loads(host.attempt("kedge upgrade run --output json 2>/dev/null")[1])
    return result["text"] if result["reason"] == "DownloadFailed" else ""


def stored(host: Host) -> list[str]:
    return host.sh(f"ls {STATE}/packages").split()


def main() -> None:
    with contextlib.ExitStack() as stack:
        host = boot(stack, "download", 1)
        host.sh(f"{PACKAGES}{KEYS}{PUBLISH} old *.deb")
        host.write("/srv/servers.py", SERVERS)
        host.sh("systemd-run python3 /srv/servers.py")
        host.setup("k3s --upgrades http://127.0.0.1:8080/edge --upgrade-key /srv/edge/release.gpg")
        host.sh("systemctl stop kedge-upgrade.timer kedge-upgrade.service")
        check("the object store is a repository", happens(lambda: not host.attempt("kedge upgrade check")[0]))
        for fault in "changes", "grows":
            message = attempt(host, fault)
            check(f"a package that {fault} is refused", "signed index" in message and not stored(host), message)
            check("the download stops at the signed size", not host.sh(f"find {STATE}/apt -size +2M"))
        messages = [attempt(host, "breaks") for _ in range(4)]
        check("a broken link fails an attempt", all("cannot be downloaded" in text for text in messages), messages)
        check("progress keeps the upgrade from stalling", host.sh(f"jq .delays {STATE}/state.json") == "1\n")
        attempt(host, "breaks")
        check("the attempts add up", len(stored(host)) == 2, stored(host))
    finish()


if __name__ == "__main__":
    main()
