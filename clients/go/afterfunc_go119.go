//go:build !go1.21

package graft

import (
	"context"
	"sync/atomic"
)

// afterFunc replaces context.AfterFunc, which was added in Go 1.21.
func afterFunc(ctx context.Context, f func()) (stop func() bool) {
	var isDecided atomic.Bool
	stopped := make(chan struct{})
	go func() {
		select {
		case <-stopped:
		case <-ctx.Done():
			if isDecided.CompareAndSwap(false, true) {
				f()
			}
		}
	}()
	return func() bool {
		isFirst := isDecided.CompareAndSwap(false, true)
		if isFirst {
			close(stopped)
		}
		return isFirst
	}
}
