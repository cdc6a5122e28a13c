//go:build ignore

// The module has no dependencies, so only ./bench go builds this file, by naming it.

package main

import _ "github.com/lib/pq"
