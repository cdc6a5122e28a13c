//go:build go1.21

package graft

import (
	"context"
	"testing"
)

// countingContext counts the callbacks that context.AfterFunc registers and removes. It never ends.
type countingContext struct {
	context.Context
	done                chan struct{}
	registered, removed int
}

func (c *countingContext) Done() <-chan struct{} { return c.done }

func (c *countingContext) AfterFunc(func()) func() bool {
	c.registered++
	return func() bool {
		c.removed++
		return true
	}
}

func TestARequestWatchesItsContextWithACallbackAndRemovesIt(t *testing.T) {
	db := create(t, "")
	ctx := &countingContext{Context: background, done: make(chan struct{})}

	must(db.ExecContext(ctx, "SELECT 1"))

	equal(t, []int{ctx.registered, ctx.removed}, []int{1, 1})
}
