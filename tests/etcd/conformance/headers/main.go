// SPDX-License-Identifier: Apache-2.0

// Headers sends one gRPC request under many header blocks, well formed and not, to etcd and to kedge,
// and tells where kedge refuses what etcd serves, or serves what etcd refuses.
package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const patience = 20 * time.Second

type field struct{ name, value string }

// block is the usual header block, changed: fields of an empty value "-" are left out.
type block struct {
	title   string
	replace map[string]string // pseudo-headers, by name
	before  []field           // in front of all
	after   []field
	// strict: etcd serves it, and RFC 9113 asks every server to refuse it.
	strict bool
}

const absent = "-"

var usual = []field{
	{":method", "POST"}, {":scheme", "http"}, {":path", "/etcdserverpb.KV/Range"},
	{":authority", "127.0.0.1:2379"}, {"content-type", "application/grpc"}, {"te", "trailers"},
}

func with(name, value string) map[string]string { return map[string]string{name: value} }

var blocks = []block{
	{title: "the usual"},
	{title: "authority of etcd's client 3.5.0", replace: with(":authority", "#initially=[http://127.0.0.1:2379]")},
	{title: "authority that is a URL", replace: with(":authority", "etcd-endpoints://0xc0001/127.0.0.1:2379")},
	{title: "authority with a user", replace: with(":authority", "me@127.0.0.1:2379")},
	{title: "authority with a space", replace: with(":authority", "a b")},
	{title: "empty authority", replace: with(":authority", "")},
	{title: "no authority", replace: with(":authority", absent)},
	{title: "host in place of the authority", replace: with(":authority", absent), after: []field{{"host", "a"}}},
	{title: "host beside the authority", after: []field{{"host", "a"}}},
	{title: "two hosts", after: []field{{"host", "a"}, {"host", "a"}}},
	{title: "two authorities", before: []field{{":authority", "a"}}},
	{title: "two methods", before: []field{{":method", "POST"}}},
	{title: "two paths", before: []field{{":path", "/etcdserverpb.KV/Range"}}},
	{title: "two schemes", before: []field{{":scheme", "http"}}},
	{title: "no method", replace: with(":method", absent)},
	{title: "a method that is none", replace: with(":method", "P(ST")},
	{title: "no path", replace: with(":path", absent)},
	{title: "empty path", replace: with(":path", "")},
	{title: "path without a slash", replace: with(":path", "etcdserverpb.KV/Range")},
	{title: "no scheme", replace: with(":scheme", absent), strict: true},
	{title: "empty scheme", replace: with(":scheme", ""), strict: true},
	{title: "another scheme", replace: with(":scheme", "grpc")},
	{title: "https on a plain port", replace: with(":scheme", "https")},
	{title: "a pseudo-header behind others", before: []field{{"a", "b"}}},
	{title: "a pseudo-header of answers", before: []field{{":status", "200"}}},
	{title: "a pseudo-header that is none", before: []field{{":nothing", "200"}}},
	{title: "upper case in a name", after: []field{{"Abc", "d"}}},
	{title: "a space in a name", after: []field{{"a b", "d"}}},
	{title: "empty name", after: []field{{"", "d"}}},
	{title: "empty value", after: []field{{"a", ""}}},
	{title: "letters that are not ASCII in a value", after: []field{{"a", "\xc3\xbc\xff"}}},
	{title: "spaces around a value", after: []field{{"a", " b "}}},
	{title: "a tab in a value", after: []field{{"a", "b\tc"}}},
	{title: "a line feed in a value", after: []field{{"a", "b\nc"}}},
	{title: "NUL in a value", after: []field{{"a", "b\x00c"}}},
	{title: "DEL in a value", after: []field{{"a", "b\x7fc"}}},
	{title: "connection", after: []field{{"connection", "close"}}},
	{title: "transfer-encoding", after: []field{{"transfer-encoding", "chunked"}}, strict: true},
	{title: "upgrade", after: []field{{"upgrade", "h2c"}}, strict: true},
	{title: "te of something else", after: []field{{"te", "gzip"}}, strict: true},
	{title: "content-length that is right", after: []field{{"content-length", "8"}}},
	{title: "content-length that is wrong", after: []field{{"content-length", "99"}}},
	{title: "content-length that is no number", after: []field{{"content-length", "a"}}},
	{title: "user-agent twice", after: []field{{"user-agent", "a"}, {"user-agent", "b"}}},
}

func encode(b block) []byte {
	var out bytes.Buffer
	encoder := hpack.NewEncoder(&out)
	write := func(fields []field) {
		for _, f := range fields {
			if value, ok := b.replace[f.name]; ok {
				f.value = value
			}
			if f.value != absent {
				_ = encoder.WriteField(hpack.HeaderField{Name: f.name, Value: f.value})
			}
		}
	}
	write(b.before)
	write(usual)
	write(b.after)
	return out.Bytes()
}

// ask gives "served", or how the request was refused.
func ask(address string, b block) string {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(patience))
	_, _ = conn.Write([]byte(http2.ClientPreface))
	framer := http2.NewFramer(conn, conn)
	framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	_ = framer.WriteSettings()
	_ = framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: encode(b), EndHeaders: true})
	_ = framer.WriteData(1, true, []byte{0, 0, 0, 0, 3, 0x0a, 1, 'a'}) // RangeRequest{key: "a"}
	for {
		frame, err := framer.ReadFrame()
		switch frame := frame.(type) {
		case *http2.RSTStreamFrame:
			return "refused: RST_STREAM " + frame.ErrCode.String()
		case *http2.GoAwayFrame:
			return "refused: GOAWAY " + frame.ErrCode.String()
		case *http2.MetaHeadersFrame:
			for _, f := range frame.RegularFields() {
				if f.Name == "grpc-status" && f.Value == "0" {
					return "served"
				} else if f.Name == "grpc-status" {
					return "refused: grpc-status " + f.Value
				}
			}
			if frame.StreamEnded() {
				return "refused: HTTP status " + frame.PseudoValue("status")
			}
		case nil:
			return fmt.Sprint("refused: ", err)
		}
	}
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: headers ETCD KEDGE (host:port each)")
		os.Exit(2)
	}
	wrong := 0
	for _, b := range blocks {
		etcd, kedge := ask(os.Args[1], b), ask(os.Args[2], b)
		mark := "ok    "
		if (etcd == "served" && !b.strict) != (kedge == "served") {
			mark = "FAILED"
			wrong++
		}
		fmt.Printf("%s  %-40s etcd: %-30s kedge: %s\n", mark, b.title, etcd, kedge)
	}
	if wrong > 0 {
		os.Exit(1)
	}
}
