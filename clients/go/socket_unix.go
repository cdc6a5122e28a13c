//go:build unix

package graft

import (
	"net"
	"syscall"
)

// hasInput reports, without waiting, whether the peer has closed the socket or sent anything.
func hasInput(socket *net.TCPConn) (result bool) {
	raw, err := socket.SyscallConn()
	// Go's sockets don't block. Unlike Read, Control ignores the deadline of the last request.
	return err != nil || raw.Control(func(descriptor uintptr) {
		_, err := syscall.Read(int(descriptor), make([]byte, 1))
		result = err != syscall.EAGAIN
	}) != nil || result
}
