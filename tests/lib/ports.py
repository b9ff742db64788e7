# SPDX-License-Identifier: Apache-2.0
"""Ports for the servers that Python tests start."""
import pathlib
import subprocess

LIBRARY = pathlib.Path(__file__).resolve().parent / "lib.sh"


def free_port():
    """Returns a port that no other test gets, from `free_port` in tests/lib/lib.sh.

    A port that the kernel chose for a closed socket is not reserved: another test, another thread or an outgoing
    connection can take it before the server binds it."""
    return int(subprocess.run(["bash", "-c", '. "$0" && free_port', LIBRARY], stdout=subprocess.PIPE,
                              check=True).stdout)


def free_address():
    return f"127.0.0.1:{free_port()}"
