// SPDX-License-Identifier: Apache-2.0

//go:build ignore

package main

func main() {
