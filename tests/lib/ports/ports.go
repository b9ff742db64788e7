// SPDX-License-Identifier: Apache-2.0

// Package ports reserves TCP ports for the servers that Go tests start. It shares its counter and its range with
// free_port in tests/lib/lib.sh, so tests that run at the same time never get the same port.
package ports

import (
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
)

const first, count = 20000, 10000

func check(err error) {
	if err != nil {
		panic(fmt.Errorf("cannot reserve a port: %w", err))
	}
}

// Free returns a port of 127.0.0.1 that no other test gets.
func Free() int {
	counter, err := os.OpenFile(fmt.Sprintf("/tmp/kedge-test-ports-%d", os.Geteuid()), os.O_RDWR|os.O_CREATE, 0o644)
	check(err)
	defer counter.Close()
	check(syscall.Flock(int(counter.Fd()), syscall.LOCK_EX))
	text, err := io.ReadAll(counter)
	check(err)
	port, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	if port < first {
		port = first + os.Getpid()%count
	}
	for range count {
		port = first + (port+1-first)%count
		if isFree(port) {
			_, err = counter.WriteAt(fmt.Appendf(nil, "%d\n", port), 0)
			check(err)
			return port
		}
	}
	panic("no free port on 127.0.0.1")
}

// Address returns 127.0.0.1 with a port from Free.
func Address() string {
	return fmt.Sprintf("127.0.0.1:%d", Free())
}

// isFree binds the port for a moment. A child process that is forked in that moment would keep the port bound until
// it executes its program, so forks wait.
func isFree(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	return err == nil && listener.Close() == nil
}
