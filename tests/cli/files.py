#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""files.py [KEDGE] : kedge destroys no file that it did not create, and reads snapshots as users have them."""
import base64
import bz2
import contextlib
import gzip
import io
import json
import lzma
import os
import random
import resource
import shutil
import signal
import socket
import sqlite3
import stat
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest
import urllib.request
import zipfile
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402

KEDGE = os.path.realpath(sys.argv[1] if len(sys.argv) > 1 else "build/kedge")
MINE = b"the only copy\n"


def kedge(*words, **options):
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **options}
    return subprocess.run([KEDGE, *words], timeout=120, **options)


def save(path, *words, **options):
    return kedge("snapshot", "save", path, "--data-dir", "data", *words, **options)


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.02)


def free_url():
    return f"http://127.0.0.1:{free_port()}"


@contextlib.contextmanager
def server(*flags, scheme="http"):
    """Yields the URL once the server is ready, or None if it refused to start. Its log is the file `log`."""
    url = free_url().replace("http", scheme)
    with open("log", "wb") as log:
        process = subprocess.Popen([KEDGE, "serve", "--data-dir", "data", "--listen-client-urls", url,
                                    "--advertise-client-urls", url, *flags], stderr=log)
    try:
        wait_until(lambda: process.poll() is not None or b"ready to serve client" in Path("log").read_bytes())
        yield url if process.poll() is None else None
    finally:
        process.terminate()
        process.wait()


def call(url, method, **request):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"{url}/v3/{method}", json.dumps(request).encode(), timeout=60) as response:
        return response.read()


def put(url, key, value):
    call(url, "kv/put", key=base64.b64encode(key).decode(), value=base64.b64encode(value).decode())


class Unseekable(io.BytesIO):
    def seek(self, *_):
        raise OSError


def zipped(files, method=zipfile.ZIP_DEFLATED, streamed=False, comment=b""):
    """streamed: the sizes follow the data, as in the archives that k3s writes."""
    out = Unseekable() if streamed else io.BytesIO()
    with zipfile.ZipFile(out, "w", method) as archive:
        archive.comment = comment
        for name, content in files.items():
            archive.writestr(name, content)
    return out.getvalue()


def zipped64(content):
    limit, zipfile.ZIP64_LIMIT = zipfile.ZIP64_LIMIT, 10
    try:
        return zipped({"directory/": b"", "directory/snapshot": content})
    finally:
        zipfile.ZIP64_LIMIT = limit


def zstd_frame(content):
    """A frame of raw blocks with a window of 128 KiB (RFC 8878), so that the test needs no zstd program."""
    frame = b"\x28\xb5\x2f\xfd\x00\x38"
    for start in range(0, len(content), 100000):
        block = content[start:start + 100000]
        frame += (len(block) << 3 | (start + 100000 >= len(content))).to_bytes(3, "little") + block
    return frame


def tarred(content):
    out, member = io.BytesIO(), tarfile.TarInfo("snapshot.db")
    member.size = len(content)
    with tarfile.open(fileobj=out, mode="w") as archive:
        archive.addfile(member, io.BytesIO(content))
    return out.getvalue()


def flipped(content, offset):
    return content[:offset] + bytes([content[offset] ^ 1]) + content[offset + 1:]


def setUpModule():
    global TOP, SNAPSHOT, ETCD_SNAPSHOT
    TOP = Path(tempfile.mkdtemp())
    unittest.addModuleCleanup(shutil.rmtree, TOP)
    os.chdir(TOP)
    with server() as url:
        for number in range(3):
            put(url, b"/registry/%d" % number, random.Random(number).randbytes(70000) + bytes(70000))
        ETCD_SNAPSHOT = b"".join(base64.b64decode(json.loads(line)["result"].get("blob", ""))
                                 for line in call(url, "maintenance/snapshot").splitlines())
    assert save("snapshot").returncode == 0
    SNAPSHOT = Path("snapshot").read_bytes()
    os.remove("data/last-backup")


class Case(unittest.TestCase):
    def setUp(self):
        os.chdir(tempfile.mkdtemp(dir=TOP))
        shutil.copytree(TOP / "data", "data")
        os.mkdir("tmp")
        os.environ["TMPDIR"] = os.path.abspath("tmp")

    def tearDown(self):
        self.assertEqual(list(Path("tmp").glob("kedge-scratch-*")), [])

    def succeeds(self, result):
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def fails(self, result, words):
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(words, result.stderr.decode())
        self.assertNotIn("kedge-scratch", result.stderr.decode().splitlines()[-1])

    def holds(self, path, content):
        self.assertTrue(Path(path).read_bytes() == content, f"{path} has another content")


class Saving(Case):
    def test_symbolic_links_are_written_through(self):
        os.makedirs("nas/links")
        os.symlink("../latest.db", "nas/links/inner")
        os.symlink(os.path.abspath("nas/links/inner"), "link")
        for _ in "dangling", "existing":
            self.succeeds(save("link"))
            self.assertTrue(os.path.islink("link") and os.path.islink("nas/links/inner"))
            self.holds("nas/latest.db", SNAPSHOT)

    def test_links_that_lead_nowhere_are_kept(self):
        os.symlink("loop", "loop")
        os.symlink("unmounted/latest.db", "away")
        self.fails(save("loop"), "symbolic links")
        self.fails(save("away"), "mounted")
        self.assertTrue(os.path.islink("loop") and os.path.islink("away"))

    @unittest.skipIf(os.geteuid(), "needs root")
    def test_the_link_of_another_user_in_a_shared_directory_is_not_followed(self):
        os.chmod("tmp", 0o1777)
        os.symlink("../target", "tmp/link")
        os.lchown("tmp/link", 12345, 12345)
        self.fails(save("tmp/link"), "Permission denied")
        self.assertFalse(os.path.exists("target"))

    def test_standard_output_gets_only_the_snapshot(self):
        result = save("-")
        self.assertTrue(self.succeeds(result) == SNAPSHOT)
        self.assertIn(b"3 keys", result.stderr)
        self.assertTrue(os.path.exists("data/last-backup"))
        self.assertTrue(self.succeeds(save("-", stderr=subprocess.STDOUT)) == SNAPSHOT)

    def test_a_link_to_standard_output_is_standard_output(self):
        os.symlink("/proc/self/fd/1", "stdout")
        self.assertTrue(self.succeeds(save("stdout")) == SNAPSHOT)
        with open("redirected", "wb") as out:
            self.succeeds(save("stdout", stdout=out))
        self.holds("redirected", SNAPSHOT)

    def test_a_named_pipe_is_written_to(self):
        os.mkfifo("pipe")
        with open("arrived", "wb") as out:
            reader = subprocess.Popen(["cat", "pipe"], stdout=out)
        self.addCleanup(reader.kill)
        self.succeeds(save("pipe"))
        self.assertTrue(Path("pipe").is_fifo())
        reader.wait(60)
        self.holds("arrived", SNAPSHOT)

    def test_a_reader_that_stops_early_is_a_failure(self):
        for count in 1, len(SNAPSHOT) - 1:
            with open("arrived", "wb") as out:
                with subprocess.Popen(["head", "-c", str(count)], stdin=subprocess.PIPE, stdout=out) as head:
                    self.fails(save("-", stdout=head.stdin), "the reader closed the pipe")
        self.assertFalse(os.path.exists("data/last-backup"))

    def test_a_terminal_gets_no_snapshot(self):
        ours, theirs = os.openpty()
        self.fails(save("-", stdout=theirs), "terminal")
        self.fails(kedge("snapshot", "status", "-", stdin=theirs), "terminal")
        os.close(ours)
        os.close(theirs)

    def test_devices_are_not_replaced(self):
        try:
            os.mknod("null", stat.S_IFCHR | 0o600, os.makedev(1, 3))
            os.mknod("full", stat.S_IFCHR | 0o600, os.makedev(1, 7))
            os.mknod("disk", stat.S_IFBLK | 0o600, os.makedev(0, 0))
            Path("null").write_bytes(b"")
        except PermissionError:
            self.skipTest("needs permission to create and open device nodes")
        self.succeeds(save("null"))
        self.fails(save("full"), "No space left")
        self.fails(save("disk"), "block device")
        self.assertTrue(Path("null").is_char_device() and Path("disk").is_block_device())
        self.assertFalse(os.path.exists("data/last-backup"))

    def test_sockets_and_directories_are_refused(self):
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind("socket")
        self.fails(save("socket"), "it is a socket")
        self.fails(save("tmp"), "--keep")

    def test_only_snapshots_and_empty_files_are_replaced(self):
        for content in b"", SNAPSHOT[:5000], ETCD_SNAPSHOT:
            Path("file").write_bytes(content)
            self.succeeds(save("file"))
            self.holds("file", SNAPSHOT)
        for content in MINE, Path("data/kedge.db").read_bytes(), ETCD_SNAPSHOT[:-32]:
            Path("file").write_bytes(content)
            self.fails(save("file"), "left unchanged")
            self.holds("file", content)

    def test_the_files_of_the_server_are_not_replaced(self):
        for name in "kedge.db", "kedge.db-wal", "last-backup":
            self.fails(save(f"tmp/../data/{name}"), "the server uses that name")

    def test_pruning_removes_only_regular_files(self):
        os.makedirs("nightly/kedge-20200101T000000Z.db")
        os.symlink("elsewhere", "nightly/kedge-20200102T000000Z.db")
        os.symlink("elsewhere", "nightly/mine.kedge.part")
        kept = set(os.listdir("nightly"))
        Path("nightly/kedge-20200103T000000Z.db").write_bytes(SNAPSHOT)
        self.succeeds(save("nightly", "--keep", "1"))
        self.assertEqual({name for name in os.listdir("nightly") if name.startswith(("kedge-2020", "mine"))}, kept)

    def test_export_keeps_a_partial_download_and_follows_a_link(self):
        Path("state.db.part").write_bytes(MINE)
        self.succeeds(kedge("export", "state.db", "--data-dir", "data"))
        self.holds("state.db.part", MINE)
        os.symlink("tmp/target.db", "link.db")
        self.succeeds(kedge("export", "link.db", "--data-dir", "data"))
        self.assertTrue(os.path.islink("link.db") and os.path.isfile("tmp/target.db"))


class Serving(Case):
    def test_the_control_socket_does_not_replace_a_file(self):
        Path("mine").write_bytes(MINE)
        with server("--control-socket", "mine") as url:
            self.assertIsNone(url)
        self.holds("mine", MINE)
        self.assertIn("is not a socket", Path("log").read_text())

    def test_auto_tls_keeps_a_key_without_a_certificate(self):
        Path("data/key.pem").write_bytes(MINE)
        with server("--auto-tls", scheme="https") as url:
            self.assertIsNotNone(url)
        self.holds("data/key.pem.replaced-1", MINE)

    def test_a_start_keeps_directories_that_resemble_leftovers(self):
        os.mkdir("nas")
        os.mkdir("data/kedge-snapshot-monday")
        os.mkdir("data/kedge-snapshot-2026-01-01")
        os.symlink("../nas", "data/kedge-snapshot-remote")
        files = "nas/db", "data/kedge-snapshot-monday/backup.db", "data/kedge-snapshot-2026-01-01/db"
        for file in files:
            Path(file).write_bytes(MINE)
        with server():
            pass
        for file in files:
            self.holds(file, MINE)

    def audit_past_the_limit(self, path):
        with server("--audit-log-path", path, "--audit-log-maxsize", "1", "--audit-writes") as url:
            for request in range(60):
                keys = (b"%d/%d/" % (request, number) + b"k" * 200 for number in range(100))
                call(url, "kv/txn", success=[{"requestPut": {"key": base64.b64encode(key).decode()}} for key in keys])

    def test_audit_rotation_keeps_a_link(self):
        os.symlink("tmp/audit.log", "link")
        self.audit_past_the_limit("link")
        self.assertTrue(os.path.islink("link") and os.path.isfile("tmp/audit.log.1"))

    def test_audit_rotation_keeps_a_pipe(self):
        os.mkfifo("pipe")
        with open("pipe", "r+b", buffering=0) as pipe, open("arrived", "wb") as out:
            with subprocess.Popen(["cat"], stdin=pipe, stdout=out) as reader:
                try:
                    self.audit_past_the_limit("pipe")
                finally:
                    reader.kill()
        self.assertTrue(Path("pipe").is_fifo())
        self.assertGreater(os.path.getsize("arrived"), 1 << 20)


class Reading(Case):
    def status(self, content, **options):
        Path("file").write_bytes(content)
        return kedge("snapshot", "status", "file", **options)

    def test_compressed_snapshots_equal_plain_ones(self):
        for plain in SNAPSHOT, ETCD_SNAPSHOT:
            expected = self.succeeds(self.status(plain))
            for name, content in {
                "gzip": gzip.compress(plain),
                "gzip members, padded": gzip.compress(plain[:100]) + gzip.compress(plain[100:]) + bytes(100000),
                "zip of k3s": zipped({"etcd-snapshot-node-1": plain}, streamed=True),
                "zip, stored, with a comment": zipped({"a": plain}, zipfile.ZIP_STORED, comment=b"nightly"),
                "zip of macOS": zipped({"d/": b"", "d/a": plain, "d/.DS_Store": b"x", "__MACOSX/d/._a": b"x"}),
                "zip64": zipped64(plain),
                "zstd frames": zstd_frame(plain[:300000]) + zstd_frame(plain[300000:]),
                "gzip in zip": zipped({"a.gz": gzip.compress(plain)}),
            }.items():
                with self.subTest(name):
                    self.assertEqual(self.succeeds(self.status(content)), expected)
                    self.assertEqual(self.succeeds(kedge("snapshot", "status", "-", input=content)), expected)

    def test_restore_import_and_repair_read_archives_and_pipes(self):
        Path("own.gz").write_bytes(gzip.compress(SNAPSHOT))
        Path("etcd.zip").write_bytes(zipped({"a": ETCD_SNAPSHOT}, streamed=True))
        self.succeeds(kedge("snapshot", "restore", "own.gz", "--data-dir", "a"))
        self.succeeds(kedge("snapshot", "restore", "-", "--data-dir", "b", input=SNAPSHOT))
        self.assertIn(b"equal to the source", self.succeeds(kedge("import", "etcd.zip", "--data-dir", "c")))
        self.succeeds(kedge("import", "-", "--data-dir", "d", input=ETCD_SNAPSHOT))
        for directory in "abcd":
            self.assertIn(b"3 rows and found no corruption", self.succeeds(kedge("check", "--data-dir", directory)))
        self.succeeds(kedge("repair", "--data-dir", "data", "--from", "own.gz"))
        self.fails(kedge("check", "--data-dir", "own.gz"), "snapshot status")

    def test_import_accounts_for_the_write_ahead_log(self):
        self.succeeds(kedge("export", "state.db", "--data-dir", "data"))
        os.mkdir("copy")
        with contextlib.closing(sqlite3.connect("state.db", isolation_level=None)) as database:
            database.execute("PRAGMA journal_mode=WAL")
            database.execute("INSERT INTO kine(name, created, deleted, create_revision, prev_revision, lease, value)"
                             " VALUES('/registry/late', 1, 0, 0, 0, 0, x'00')")
            shutil.copy("state.db", "copy")
            shutil.copy("state.db-wal", "copy")
        Path("state.gz").write_bytes(gzip.compress(Path("copy/state.db").read_bytes()))
        self.assertIn(b"state.gz was imported without a write-ahead log",
                      self.succeeds(kedge("import", "state.gz", "--data-dir", "a")))
        os.symlink("copy/state.db", "link")
        self.assertIn(b"Imported 4 keys", self.succeeds(kedge("import", "link", "--data-dir", "b")))

    def test_the_cause_is_named(self):
        packed, stored = gzip.compress(SNAPSHOT), zipped({"a": SNAPSHOT}, zipfile.ZIP_STORED)
        encrypted = flipped(stored, stored.rindex(b"PK\1\2") + 8)
        for words, content in [
            ("is truncated", packed[:len(packed) // 2]),
            ("is truncated", packed[:-1]),
            ("is truncated", stored[:-30]),
            ("is truncated", zstd_frame(SNAPSHOT)[:-1]),
            ("is corrupt", flipped(packed, len(packed) - 6)),
            ("is corrupt", flipped(stored, 100000)),
            ("is corrupt", flipped(stored, stored.rindex(b"PK\1\2") + 45)),
            ("128 MiB", b"\x28\xb5\x2f\xfd\x00\xa0" + bytes(100)),
            ("2 files (state.db, state.db-wal)", zipped({"state.db": SNAPSHOT, "state.db-wal": b"x"})),
            ("without files", zipped({})),
            ("encrypted zip", encrypted),
            ("method 12", zipped({"a": SNAPSHOT}, zipfile.ZIP_BZIP2)),
            ("more than 3 times", gzip.compress(gzip.compress(gzip.compress(packed)))),
            ("`unxz`", lzma.compress(MINE)),
            ("`bunzip2`", bz2.compress(MINE)),
            ("file is a tar archive", tarred(SNAPSHOT)),
            ("the content of file is a tar archive", gzip.compress(tarred(SNAPSHOT))),
            ("file is empty", b""),
            ("the content of file is empty", gzip.compress(b"")),
            ("the content of file is not a snapshot", gzip.compress(bytes(100000))),
            ("HTML page", b"\xef\xbb\xbf\n<!DOCTYPE html><title>403</title>"),
            ("XML document", b'<?xml version="1.0"?><Error><Code>AccessDenied</Code></Error>'),
            ("JSON document", b'{"message":"Not Found"}'),
            ("file: the file is corrupt", gzip.compress(flipped(ETCD_SNAPSHOT, 100000))),
        ]:
            with self.subTest(words):
                self.fails(self.status(content), words)
                self.fails(kedge("import", "file", "--data-dir", "new"), words)
                self.assertFalse(os.path.exists("new"))

    def test_lack_of_space_names_the_directory(self):
        def limit():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (100000, 100000))
        self.fails(self.status(gzip.compress(SNAPSHOT), preexec_fn=limit), "tmp: File too large. Set TMPDIR")
        os.environ["TMPDIR"] = "missing"
        self.fails(self.status(gzip.compress(SNAPSHOT)), "missing: No such file")
        self.fails(save("-"), "missing: No such file")
        self.succeeds(self.status(SNAPSHOT))

    def test_an_interrupted_command_leaves_no_copy(self):
        for number in signal.SIGTERM, signal.SIGKILL:
            with subprocess.Popen([KEDGE, "snapshot", "status", "-"], stdin=subprocess.PIPE) as process:
                process.stdin.write(SNAPSHOT)
                process.stdin.flush()
                copy, = Path("tmp").glob("kedge-scratch-*")
                self.assertEqual(stat.S_IMODE(copy.stat().st_mode), 0o600)
                process.send_signal(number)
                self.assertEqual(process.wait(), -number)
            self.assertEqual(copy.exists(), number == signal.SIGKILL)
        self.succeeds(self.status(gzip.compress(SNAPSHOT)))


if __name__ == "__main__":
    result = unittest.main(argv=sys.argv[:1] + sys.argv[2:], exit=False).result
    failed, skipped = len(result.failures) + len(result.errors), len(result.skipped)
    print(f"{max(result.testsRun - failed - skipped, 0)} passed, {failed} failed, {skipped} skipped")
    sys.exit(1 if failed else 0)
