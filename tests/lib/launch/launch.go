// SPDX-License-Identifier: Apache-2.0

// Package launch starts kedge or etcd for a Go test. It uses only the standard library, so each test can choose its
// own version of the etcd client.
package launch

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"kedge/tests/lib/ports"
)

// Server is a process that keeps its data directory and its addresses when it starts again.
type Server struct {
	Address string   // for clients
	Log     *os.File // standard error by default
	words   []string
	cmd     *exec.Cmd
}

// New prepares a server. In its command, {dir} stands for the data directory, {url} for the client URL, and {peer} for
// etcd's peer URL.
func New(dir string, command ...string) *Server {
	s := &Server{Address: ports.Address(), Log: os.Stderr}
	replacer := strings.NewReplacer("{dir}", dir, "{url}", s.URL(), "{peer}", "http://"+ports.Address())
	for _, word := range command {
		s.words = append(s.words, replacer.Replace(word))
	}
	return s
}

// URL returns the client URL.
func (s *Server) URL() string { return "http://" + s.Address }

// Start does not wait until the server is ready. The server is killed when the test ends.
func (s *Server) Start() {
	s.cmd = exec.Command(s.words[0], s.words[1:]...)
	s.cmd.Stdout, s.cmd.Stderr = s.Log, s.Log
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	Must(s.cmd.Start())
}

// Signal sends a signal to a server that has been started.
func (s *Server) Signal(signal syscall.Signal) error { return s.cmd.Process.Signal(signal) }

// Stop sends the signal, and waits until the server has exited.
func (s *Server) Stop(signal syscall.Signal) {
	s.Signal(signal)
	s.cmd.Wait()
}

// Must ends the test as failed if there is an error.
func Must(err error) {
	if err != nil {
		fmt.Println("FAILED:", err)
		os.Exit(1)
	}
}
