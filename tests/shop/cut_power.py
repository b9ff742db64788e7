#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""cut_power.py PID... : for each machine's process 1, shuts its disk down without a flush, and kills the process."""
import fcntl
import os
import signal
import struct
import sys

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
LOOP_MAJOR = 7

for pid in sys.argv[1:]:
    disk = os.open(f"/proc/{pid}/root/srv", os.O_RDONLY)
    if os.major(os.fstat(disk).st_dev) != LOOP_MAJOR or not os.path.exists(f"/proc/{pid}/root/run/is-test-machine"):
        sys.exit(f"process {pid} does not belong to a test machine")
    fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
    os.kill(int(pid), signal.SIGKILL)
