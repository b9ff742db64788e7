// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// The messages of the two services, written by hand: their Go packages belong to etcd's server.

// message is a protobuf message on the wire, and its own codec.
type message []byte

func (m message) bytes(number protowire.Number, value string) message {
	return protowire.AppendString(protowire.AppendTag(m, number, protowire.BytesType), value)
}

func (m message) int(number protowire.Number, value int64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, number, protowire.VarintType), uint64(value))
}

type codec struct{}

func (codec) Name() string { return "proto" }

func (codec) Marshal(v any) ([]byte, error) { return *v.(*message), nil }

func (codec) Unmarshal(data []byte, v any) error {
	*v.(*message) = append(message(nil), data...)
	return nil
}

// field is the last one of that number.
func (m message) field(want protowire.Number) (text string, value int64) {
	for raw := []byte(m); len(raw) > 0; {
		number, typ, n := protowire.ConsumeTag(raw)
		size := protowire.ConsumeFieldValue(number, typ, raw[max(n, 0):])
		if n < 0 || size < 0 {
			return "malformed", -1
		}
		if number == want && typ == protowire.BytesType {
			b, _ := protowire.ConsumeBytes(raw[n:])
			text = string(b)
		} else if number == want {
			v, _ := protowire.ConsumeVarint(raw[n:])
			value = int64(v)
		}
		raw = raw[n+size:]
	}
	return text, value
}

// header says what is the same in every server.
func (m message) header() string {
	text, _ := m.field(1)
	h := message(text)
	_, cluster := h.field(1)
	_, member := h.field(2)
	_, revision := h.field(3)
	_, term := h.field(4)
	return fmt.Sprintf("revision %d, ids and term %v", revision, cluster != 0 && member != 0 && term != 0)
}

// inner says the fields of the message in field 2, a LeaderKey or a KeyValue.
func (m message) inner() string {
	text, _ := m.field(2)
	all := ""
	for number := protowire.Number(1); number <= 6; number++ {
		s, v := message(text).field(number)
		all += fmt.Sprintf(" %d:%q/%d", number, s, v)
	}
	return all
}
