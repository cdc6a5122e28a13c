//go:build !unix

package graft

import "net"

// Without this check, a request finds out that its socket is closed, and is resent.
func hasInput(*net.TCPConn) bool { return false }
