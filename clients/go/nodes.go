package graft

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"net/http"
	"strings"
	"time"
)

// For this long, the search for the leader skips a host that has failed or that isn't the leader.
const skipDuration = 30 * time.Second

// A nodeError is an attempt without a final response.
type nodeError struct {
	message     string
	mayHaveRun  bool
	isTemporary bool
	// The result code if a node or a proxy has refused the request, and would refuse it again.
	refusal ErrNo
}

// nodes is a connection's link to the cluster, through one node at a time.
type nodes struct {
	connector                 *connector
	current                   int
	transport                 *transport
	refusesUpgrade, hasPosted bool
	failedAt, followedAt      []time.Time
}

func (n *nodes) disconnect() {
	if n.transport != nil {
		n.transport.close()
		n.transport = nil
	}
}

func (n *nodes) moveTo(host int) {
	n.disconnect()
	n.current, n.refusesUpgrade = host, false
}

// exchange sends a request once. After a node has failed, the next request goes to the next host.
func (n *nodes) exchange(ctx context.Context, frame []byte, skipsCheck bool) (*response, *nodeError) {
	result, failure := n.attempt(ctx, frame, skipsCheck)
	if failure == nil && !n.transport.willClose {
		return result, nil
	}
	n.disconnect()
	if failure != nil && failure.refusal == 0 {
		failure.message = n.connector.hosts[n.current] + ": " + failure.message
		if ctx.Err() == nil {
			n.failedAt[n.current] = time.Now()
			n.moveTo((n.current + 1) % len(n.connector.hosts))
		}
	}
	return result, failure
}

func (n *nodes) attempt(ctx context.Context, frame []byte, skipsCheck bool) (*response, *nodeError) {
	isNew := n.transport == nil || !(skipsCheck && n.transport.isUpgraded || n.transport.isReusable())
	if isNew {
		if err := n.connect(ctx); err != nil {
			return nil, n.classify(err, false)
		}
	}
	result, err := n.transport.exchange(ctx, frame)
	if err != nil {
		return nil, n.classify(err, true)
	}
	if isNew {
		n.refusesUpgrade = !n.transport.isUpgraded
		n.hasPosted = n.hasPosted || n.refusesUpgrade
		n.connector.hasConnected.Store(true)
		n.connector.lastHost.Store(int32(n.current))
	}
	if result.kind == kindError && result.action == actionResend {
		mayHaveRun := result.flags&flagMayHaveRun != 0
		return nil, &nodeError{message: result.message(), mayHaveRun: mayHaveRun, isTemporary: true}
	}
	return result, nil
}

// connect opens an upgraded socket, or else one for POST requests.
func (n *nodes) connect(ctx context.Context) (err error) {
	n.disconnect()
	host := n.connector.hosts[n.current]
	if n.transport, err = dial(ctx, n.connector, host, host); err != nil || n.refusesUpgrade {
		return err
	}
	err = n.transport.upgrade(ctx)
	// A node's own refusal stands. A POST would count as a second failed login, or begin a transaction on a node that
	// is stopping.
	if status, ok := err.(*statusError); !ok || (status.StatusCode != http.StatusUpgradeRequired && status.isFromNode()) {
		return err
	}
	n.disconnect()
	n.transport, err = dial(ctx, n.connector, host, host)
	return err
}

// seekLeader leaves a follower for a host that may be the leader, where statements are faster. The follower's address
// for the leader is only a hint: the driver connects to no host outside the URL.
func (n *nodes) seekLeader(address []byte) {
	n.followedAt[n.current] = time.Now()
	next := -1
	for i, host := range n.connector.hosts {
		isAvailable := i != n.current && time.Since(n.failedAt[i]) > skipDuration
		if host == string(address) {
			if isAvailable {
				n.moveTo(i)
			}
			return
		}
		if next < 0 && isAvailable && time.Since(n.followedAt[i]) > skipDuration {
			next = i
		}
	}
	if next >= 0 {
		n.moveTo(next)
	}
}

func (n *nodes) classify(err error, wasSent bool) *nodeError {
	// A wrong address shouldn't keep the first connection waiting.
	hasConnected := n.connector.hasConnected.Load()
	failure := &nodeError{message: err.Error(), mayHaveRun: wasSent, isTemporary: hasConnected}
	var status *statusError
	switch {
	case errors.As(err, &status):
		n.classifyStatus(status, failure)
	case errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.HostnameError)):
		failure.message += "; pass the cluster's CA certificate as ca, and use a host name from the node's certificate"
		failure.isTemporary = false
	case errors.As(err, new(tls.RecordHeaderError)):
		failure.message += "; check that the node uses TLS"
	case !hasConnected:
		failure.message += "; check the address, and the options tls, ca and cert"
	}
	return failure
}

var refusals = map[int]ErrNo{400: ErrError, 401: ErrAuth, 403: ErrAuth, 413: ErrTooBig, 421: ErrError}

// classifyStatus interprets an HTTP response without frames, which can also come from a proxy.
func (n *nodes) classifyStatus(e *statusError, failure *nodeError) {
	var fields struct{ Code, Message, Error string }
	_ = json.Unmarshal(e.body, &fields)
	// A node can send the same text in both fields.
	if failure.message = fields.Message; failure.message == "" {
		failure.message = fields.Error
	}
	if failure.message == "" {
		failure.message = fmt.Sprintf("%v: %.200s", e, strings.TrimSpace(string(e.body)))
	}
	if e.StatusCode == http.StatusUnauthorized && e.isFromNode() && n.connector.authorization != "" {
		// A named database has its own accounts, and a node doesn't reveal whether a database exists.
		if name := n.connector.database; name != "" {
			failure.message += " for the database " + name
		} else {
			failure.message += " for the default database; the URL names no other"
		}
	}
	switch status := e.StatusCode; {
	case fields.Code == "NAMESPACE_NOT_FOUND" || fields.Code == "INVALID_NAMESPACE":
		failure.refusal, failure.mayHaveRun = ErrCantOpen, false
	case status == 404 || status == 405:
		failure.message = fmt.Sprintf("the node runs Graft 0.6.0 or earlier, or isn't a SQLite server (%v); "+
			"upgrade the nodes first (graft help upgrade), or check the address", e)
		// nginx replaces status 504 with 404 if its error page is missing.
		failure.mayHaveRun = !e.isFromNode()
	case status == 400 && fields.Code == "" && !n.connector.hasConnected.Load() && n.connector.tls == nil:
		failure.message += "; if the node uses TLS, add ca=FILE or tls=true"
	case refusals[status] != 0:
		// A proxy can also refuse the response of a request that it has forwarded.
		failure.refusal, failure.mayHaveRun = refusals[status], !e.isFromNode() && status != 413
	default:
		failure.mayHaveRun = status != 429 && !(status == 503 && e.Header.Get("X-Graft-Outcome") == "rejected")
		failure.isTemporary = failure.isTemporary || !failure.mayHaveRun || status >= 500
	}
}

// retries tries the hosts in rounds, and pauses between them. The time counts from the first failure.
type retries struct {
	start                        time.Time
	delay                        time.Duration
	messages                     []string // of this round
	isTemporary, hasLostResponse bool
}

// wait reports whether another attempt should follow. It returns early if the context ends.
func (r *retries) wait(ctx context.Context, c *config, failure *nodeError) bool {
	if r.start.IsZero() {
		r.start, r.delay = time.Now(), 10*time.Millisecond
	}
	// Only another attempt can find the outcome, so each host gets one even if the time is up.
	if failure.mayHaveRun && failure.isTemporary && !r.hasLostResponse {
		r.hasLostResponse, r.messages = true, nil
		return true
	}
	r.messages, r.isTemporary = append(r.messages, failure.message), r.isTemporary || failure.isTemporary
	if len(r.messages) < len(c.hosts) {
		return true
	}
	if !r.isTemporary || time.Since(r.start) >= c.failoverTimeout {
		return false
	}
	pause, cancel := context.WithTimeout(ctx, r.delay+time.Duration(rand.Int63n(int64(r.delay))))
	defer cancel()
	<-pause.Done()
	r.messages, r.isTemporary = nil, false
	if r.delay < 150*time.Millisecond {
		r.delay *= 2
	}
	return true
}
