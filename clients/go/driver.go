// Package graft is a database/sql driver for Graft, with failover and exactly-once writes. It treats values and SQL
// texts as github.com/mattn/go-sqlite3 does.
//
//	db, err := sql.Open("graft", "graft://node1:8080,node2:8080,node3:8080")
//
// The driver never returns [driver.ErrBadConn], because database/sql would repeat the call. A connection replaces its
// own socket instead. docs/server/go.md describes the URL and the errors.
package graft

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

func init() {
	sql.Register("graft", Driver{})
}

// Driver is registered under the name "graft".
type Driver struct {
	connector *connector
}

// Open implements [driver.Driver].
func (d Driver) Open(url string) (driver.Conn, error) {
	connector, err := d.OpenConnector(url)
	if err != nil {
		return nil, err
	}
	return connector.Connect(context.Background())
}

// OpenConnector implements [driver.DriverContext]. It checks the URL, but doesn't connect.
func (Driver) OpenConnector(url string) (driver.Connector, error) {
	config, err := parseURL(url)
	if err != nil {
		return nil, newError(ErrCantOpen, "unable to open database: %v", err)
	}
	return &connector{config: config}, nil
}

// Resolve reports whether the write of an [UnknownOutcomeError] was applied. If it wasn't, it never will be. The
// database must be opened with the writer's account, and the write must be less than half an hour old.
func Resolve(ctx context.Context, db *sql.DB, key Key) (bool, error) {
	own, _ := db.Driver().(Driver)
	if own.connector == nil {
		return false, errors.New(`graft: Resolve requires a database that was opened with the driver "graft"`)
	}
	if key.Session == 0 {
		return false, errors.New("graft: Resolve requires the key of an UnknownOutcomeError")
	}
	resolver := newStream(own.connector)
	defer resolver.nodes.disconnect()
	result, err := resolver.complete(ctx, &request{operation: opOutcome, flags: flagResent, key: key})
	if unknown := (*UnknownOutcomeError)(nil); errors.As(err, &unknown) {
		return false, err
	}
	result.close()
	return err == nil, nil
}

// A connector contains what the connections of one sql.DB share.
type connector struct {
	*config
	hasConnected atomic.Bool
	// New connections start at the host that accepted one last.
	lastHost atomic.Int32
	// Distinguishes the database from an earlier or later one with the same name.
	databaseID atomic.Pointer[string]

	mutex sync.Mutex
	// Opening a session is a replicated write, so connections reuse those of closed connections.
	idleSessions []session
}

func (c *connector) Driver() driver.Driver { return Driver{c} }

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	opened := &conn{stream: newStream(c)}
	if err := opened.Ping(ctx); err != nil {
		opened.Close()
		return nil, err
	}
	return opened, nil
}

// The cluster keeps a session for an hour after its last write. Half of that remains for resolving the write.
const sessionLifetime = 30 * time.Minute

// A session numbers a connection's writes. The zero value is no session.
type session struct {
	last   Key
	expiry time.Time
}

func (s session) isUsable() bool { return time.Now().Before(s.expiry) }

func (c *connector) acquireSession() session {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for last := len(c.idleSessions) - 1; last >= 0; last-- {
		idle := c.idleSessions[last]
		c.idleSessions = c.idleSessions[:last]
		if idle.isUsable() {
			return idle
		}
	}
	return session{}
}

func (c *connector) releaseSession(idle session) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if idle.isUsable() {
		c.idleSessions = append(c.idleSessions, idle)
	}
}
