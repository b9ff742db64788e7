// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"syscall"
	"time"
	"unsafe"
)

// mark stands behind the time in each value, to find it among the bytes of a connection.
var mark = []byte("<-begun>")

// wire is a connection that knows when a value left this program, and when the kernel had its event for it. What
// lies between is the server's: this program shares the machine with the servers, and may itself be late.
type wire struct {
	net.Conn
	raw   syscall.RawConn
	store *store
}

func (s *store) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TIMESTAMPNS, 1)
		})
	}
	return &wire{conn, raw, s}, err
}

// eachTime gives the times that stand in values; one that is cut by the end of b is left out.
func eachTime(b []byte, do func(begun uint64)) {
	for {
		at := bytes.Index(b, mark)
		if at < 0 {
			return
		}
		if at >= 8 {
			do(binary.BigEndian.Uint64(b[at-8:]))
		}
		b = b[at+len(mark):]
	}
}

func (w *wire) Write(b []byte) (int, error) {
	if w.store.measures.Load() {
		w.store.mutex.Lock()
		eachTime(b, func(begun uint64) { w.store.sent[begun] = time.Now() })
		w.store.mutex.Unlock()
	}
	return w.Conn.Write(b)
}

// came is when the kernel received what a read gave.
func came(control []byte) time.Time {
	messages, _ := syscall.ParseSocketControlMessage(control)
	for _, one := range messages {
		if one.Header.Type == syscall.SO_TIMESTAMPNS && len(one.Data) >= int(unsafe.Sizeof(syscall.Timespec{})) {
			return time.Unix((*syscall.Timespec)(unsafe.Pointer(&one.Data[0])).Unix())
		}
	}
	return time.Now()
}

func (w *wire) Read(b []byte) (int, error) {
	var control [64]byte
	var size, controls int
	var failed error
	err := w.raw.Read(func(fd uintptr) bool {
		size, controls, _, _, failed = syscall.Recvmsg(int(fd), b, control[:], 0)
		return failed != syscall.EAGAIN
	})
	switch {
	case err != nil:
		return 0, err
	case failed != nil:
		return 0, failed
	case size == 0 && len(b) > 0:
		return 0, io.EOF
	}
	at := came(control[:controls])
	w.store.mutex.Lock()
	defer w.store.mutex.Unlock()
	eachTime(b[:size], func(begun uint64) {
		if sent, found := w.store.sent[begun]; found { // else it is the previous value of another event
			delete(w.store.sent, begun)
			w.store.ways = append(w.store.ways, at.Sub(sent))
		}
	})
	return size, nil
}
