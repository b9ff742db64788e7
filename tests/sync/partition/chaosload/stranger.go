// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
)

// raw is a codec of bytes as they are: what a stranger says is no frame.
type raw struct{}

func (raw) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }
func (raw) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), data...)
	return nil
}
func (raw) Name() string { return "proto" }

const (
	exchange    = "/kedge.sync.Link/Exchange"
	protocolKey = "kedge-link-protocol"
)

// runStranger opens a stream to a hub, with the certificate of a site or without one, says random bytes, and
// prints what it hears. Being refused is what is wanted; anything else is an error.
func runStranger(o *options) error {
	config := &tls.Config{InsecureSkipVerify: true} // whom it talks to is the test's to know
	if o.identity != "" {
		text, err := os.ReadFile(o.identity)
		if err != nil {
			return err
		}
		pair, err := tls.X509KeyPair(text, text)
		if err != nil {
			return err
		}
		pair.Certificate = pair.Certificate[:1]
		config.Certificates = []tls.Certificate{pair}
	}
	conn, err := grpc.NewClient("passthrough:///"+o.sides[0].endpoint,
		grpc.WithTransportCredentials(credentials.NewTLS(config)), grpc.WithDisableRetry())
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	ctx = metadata.AppendToOutgoingContext(ctx, protocolKey, "1")
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, exchange,
		grpc.ForceCodec(raw{}))
	if err != nil {
		fmt.Printf("refused: %v\n", err)
		return nil
	}
	rng := rand.New(rand.NewSource(o.seed))
	for range 8 {
		noise := make([]byte, 1+rng.Intn(4000))
		rng.Read(noise)
		if stream.SendMsg(&noise) != nil {
			break
		}
	}
	for {
		var heard []byte
		if err = stream.RecvMsg(&heard); err != nil {
			break
		}
		fmt.Printf("heard %.200q\n", heard)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("it listens to a stranger for 10 s: %v", err)
	}
	fmt.Printf("refused: %v\n", err)
	return nil
}

// runRecord stands between a site and its hub and keeps what the site said on its first connection.
func runRecord(o *options) error {
	l, err := net.Listen("tcp", o.sides[0].endpoint)
	if err != nil {
		return err
	}
	fmt.Println("listening")
	from, err := l.Accept()
	if err != nil {
		return err
	}
	to, err := net.Dial("tcp", o.sides[1].endpoint)
	if err != nil {
		return err
	}
	f, err := os.Create(o.ledgers[0])
	if err != nil {
		return err
	}
	defer f.Close()
	go io.Copy(from, to)
	time.AfterFunc(o.run, func() { from.Close(); to.Close() })
	io.Copy(io.MultiWriter(to, f), from)
	return nil
}

// runReplay says to a hub what was recorded, and then waits until it ends the connection.
func runReplay(o *options) error {
	text, err := os.ReadFile(o.ledgers[0])
	if err != nil {
		return err
	}
	conn, err := net.Dial("tcp", o.sides[0].endpoint)
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	conn.Write(text)
	heard, err := io.Copy(io.Discard, conn)
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		return fmt.Errorf("it listens to what was recorded for 30 s")
	}
	fmt.Printf("%d bytes said, %d heard, then: %v\n", len(text), heard, err)
	return nil
}
