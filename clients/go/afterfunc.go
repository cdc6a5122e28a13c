//go:build go1.21

package graft

import "context"

// Unlike a goroutine for each request, this wakes no other thread unless the context ends.
var afterFunc = context.AfterFunc
