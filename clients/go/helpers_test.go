package graft

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

const insert = "INSERT INTO t(n) VALUES (1)"

var (
	background = context.Background()
	host       = os.Getenv("GRAFT_TEST_HOST")
	databases  int
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func equal[T any](t *testing.T, actual, expected T) {
	t.Helper()
	if !reflect.DeepEqual(actual, expected) {
		t.Errorf("got %#v, expected %#v", actual, expected)
	}
}

func fails(t *testing.T, err, expected error) {
	t.Helper()
	if !errors.Is(err, expected) {
		t.Errorf("got the error %v, expected %v", err, expected)
	}
}

// scalar returns the value that the driver itself produces.
func scalar(db interface{ QueryRow(string, ...any) *sql.Row }, query string, arguments ...any) (value any) {
	must(0, db.QueryRow(query, arguments...).Scan(&value))
	return value
}

func count(db *sql.DB) int64 { return scalar(db, "SELECT count(*) FROM t").(int64) }

// create returns a pool of one connection to a new database with the empty table t.
func create(t *testing.T, options string) *sql.DB {
	if host == "" {
		t.Skip("GRAFT_TEST_HOST must be the address of a node. eng/go-tests.sh starts one.")
	}
	databases++
	body := strings.NewReader(fmt.Sprintf(`{"name": %q}`, databaseName()))
	reply := must(http.Post("http://"+host+"/api/v1/databases?timeout=60s", "application/json", body))
	reply.Body.Close()
	db := open(t, host, options)
	must(db.Exec("CREATE TABLE t(id INTEGER PRIMARY KEY, n)"))
	return db
}

func databaseName() string { return fmt.Sprintf("go%d-%d", os.Getpid(), databases) }

// open returns another pool for the latest database.
func open(t *testing.T, address, options string) *sql.DB {
	url := fmt.Sprintf("graft://%s/%s?_busy_timeout=240000&%s", address, databaseName(), options)
	db := must(sql.Open("graft", url))
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}

// A relay forwards sockets to the node, and interrupts one request.
type relay struct {
	address string
	isDown  atomic.Bool
	mutex   sync.Mutex
	fault   *fault
}

type fault struct {
	text string
	// Whether the node runs the request. Its response is withheld in any case.
	isDelivered bool
	action      func(client net.Conn)
}

func newRelay(t *testing.T) *relay {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	r := &relay{address: listener.Addr().String()}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go r.serve(client)
		}
	}()
	return r
}

func (r *relay) inject(next fault) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.fault = &next
}

func (r *relay) match(request []byte) (found *fault) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.fault != nil && bytes.Contains(request, []byte(r.fault.text)) {
		found, r.fault = r.fault, nil
	}
	return found
}

func (r *relay) serve(client net.Conn) {
	defer client.Close()
	if r.isDown.Load() {
		return
	}
	node := must(net.Dial("tcp", host))
	defer node.Close()
	var running atomic.Pointer[fault]
	go func() {
		for buffer := make([]byte, 1<<16); ; {
			size, err := node.Read(buffer)
			if err != nil {
				return
			}
			if f := running.Load(); f == nil {
				client.Write(buffer[:size])
			} else if buffer[4] != kindKeepAlive || size > responseHeaderBytes {
				f.action(client)
				return
			}
		}
	}()
	for buffer := make([]byte, 1<<16); ; {
		size, err := client.Read(buffer)
		if err != nil {
			return
		}
		if f := r.match(buffer[:size]); f != nil && !f.isDelivered {
			f.action(client)
			io.Copy(io.Discard, client)
			return
		} else if f != nil {
			running.Store(f)
		}
		node.Write(buffer[:size])
	}
}
