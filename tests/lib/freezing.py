# SPDX-License-Identifier: Apache-2.0
"""Stops a process at a defined point of a test."""
import os
import signal


def freeze(process):
    """Returns when all threads of the child process have stopped, or when it has exited. SIGCONT continues it.

    Sending SIGSTOP is not enough: the other threads keep running until the thread that receives the signal is
    scheduled. On a busy machine, they can answer a request in that time.
    """
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
