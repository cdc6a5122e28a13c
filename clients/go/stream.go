package graft

import (
	"context"
	"strings"
	"time"
)

// How long a canceled write may take to find out whether it was applied.
const cancelGrace = 2 * time.Second

// A stream runs the requests of one connection exactly once. Outside a transaction, it holds all of the connection's
// state, so any node can continue it. Only a request that is expected to commit gets a key, so any other one is known
// to have had no effect even if no response arrives.
type stream struct {
	*connector
	nodes       nodes
	session     session
	state       []byte
	transaction token
	// Whether the next request begins a deferred transaction, which saves a round trip.
	mustBegin bool
	// Why the transaction ended without the application's knowledge. Every request returns it until a rollback.
	failure error
	// The number of requests that are known to have committed.
	commits int
}

func newStream(c *connector) *stream {
	hosts := len(c.hosts)
	return &stream{connector: c, nodes: nodes{
		connector:  c,
		current:    int(c.lastHost.Load()),
		failedAt:   make([]time.Time, hosts),
		followedAt: make([]time.Time, hosts),
	}}
}

func (s *stream) isOpenOnNode() bool  { return s.transaction != token{} }
func (s *stream) inTransaction() bool { return s.isOpenOnNode() || s.mustBegin || s.failure != nil }

func (s *stream) run(ctx context.Context, r *request) (*response, error) {
	if s.failure != nil {
		return nil, s.failure
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if len(r.sql)+len(r.values) > requestBytesMax {
		return nil, newError(ErrTooBig, "string or blob too big: a request can have 96 MiB")
	}
	if r.wasOpen = s.isOpenOnNode(); r.mayCommit {
		if !s.session.isUsable() {
			s.session = s.acquireSession()
		}
		r.key = s.nextKey()
	}
	return s.complete(ctx, r)
}

func (s *stream) nextKey() Key {
	if s.session.last.Session != 0 {
		s.session.last.Number++
	}
	return s.session.last
}

// complete sends a request until its outcome is known, or until the failover timeout or the context ends.
func (s *stream) complete(ctx context.Context, r *request) (*response, error) {
	var retries retries
	for keyChanges := 0; ; {
		// A closed socket has lost its transaction anyway, and only a key can have an unknown outcome.
		result, failure := s.nodes.exchange(ctx, s.encode(r), r.wasOpen && r.key.Session == 0)
		if failure == nil {
			if isFinal, err := s.receive(r, result); isFinal {
				if result.flags&flagLeader == 0 && !s.isOpenOnNode() {
					s.nodes.seekLeader(result.leader)
				}
				if err != nil {
					return nil, err
				}
				return result, nil
			}
			// One change opens a session, and another may follow a lost request. Further ones count as failures.
			if keyChanges++; keyChanges <= 2 {
				continue
			}
			failure = &nodeError{message: result.message(), isTemporary: true}
		}

		if failure.mayHaveRun && r.key.Session != 0 {
			r.flags |= flagResent
		}
		isInDoubt := r.flags&flagResent != 0
		if failure.refusal != 0 {
			refusal := newError(failure.refusal, "%s", failure.message)
			if !isInDoubt {
				return nil, refusal
			}
			return s.lookUp(ctx, r, refusal)
		}
		if ctx.Err() == nil && !retries.wait(ctx, s.config, failure) {
			return nil, s.giveUp(r, strings.Join(retries.messages, "; "))
		}
		if err := ctx.Err(); err != nil && isInDoubt {
			// As with SQLite, the context's error must mean that the write had no effect.
			grace, cancel := context.WithTimeout(context.Background(), cancelGrace)
			defer cancel()
			return s.lookUp(grace, r, err)
		} else if err != nil {
			s.abandon(r, err.Error())
			return nil, err
		}
	}
}

// lookUp returns the result of a request that can't be sent again, or else the reason for that.
func (s *stream) lookUp(ctx context.Context, r *request, reason error) (*response, error) {
	if r.operation == opOutcome {
		if r.refusal != nil {
			reason = r.refusal
		}
		return nil, s.giveUp(r, reason.Error())
	}
	wasOpen := r.wasOpen || s.mustBegin
	s.transaction, s.mustBegin = token{}, false
	outcome := request{operation: opOutcome, flags: flagResent, mayCommit: true, key: r.key, wasOpen: wasOpen}
	outcome.refusal = reason
	return s.complete(ctx, &outcome)
}

// receive reports whether a response completes the request. Otherwise the request now has a new key.
func (s *stream) receive(r *request, result *response) (isFinal bool, err error) {
	action := result.action
	if result.kind == kindError &&
		action != actionFail && action != actionNewKey && action != actionRestartTransaction {
		r.flags |= flagResent
		return true, s.giveUp(r, result.message())
	}
	if len(result.state) > 0 {
		s.state = append(s.state[:0], result.state...)
	}
	s.transaction = result.transaction
	s.mustBegin = s.mustBegin && !s.isOpenOnNode() && result.kind == kindError
	switch {
	case result.kind == kindDone:
		if r.key.Session != 0 && !s.isOpenOnNode() {
			s.commits++
		}
		return true, nil
	case action != actionNewKey:
		return true, s.errorOf(r, result)
	case r.operation == opOutcome:
		if r.refusal == nil {
			return true, newError(ErrBusy, "%s", result.message())
		}
		s.abandon(r, r.refusal.Error())
		return true, r.refusal
	case r.wasOpen && !s.isOpenOnNode():
		s.abandon(r, result.message())
		return true, s.failure
	}

	if id := result.session(); id == 0 {
		s.session = session{}
	} else if id != s.session.last.Session {
		s.session = session{Key{id, r.key.Number + 1}, time.Now().Add(sessionLifetime)}
	}
	r.key, r.flags = s.nextKey(), r.flags&^flagResent
	return false, nil
}

// errorOf returns the error of a response, and blocks the stream if the error has cost it the transaction.
func (s *stream) errorOf(r *request, result *response) error {
	err := newError(result.code(), "%s", result.message())
	if s.flags&flagForeignKeysOff != 0 {
		// SQLite's own message means that the application has turned foreign keys on.
		if err.ExtendedCode == ErrConstraintForeignKey && err.message != "FOREIGN KEY constraint failed" {
			err.message += "; Graft checks foreign keys at each commit, even while they are off. " +
				"To turn them on, with actions such as ON DELETE CASCADE, add foreign_keys=on to the URL"
		} else if err.Code == ErrAuth && strings.Contains(err.message, "for all tables") {
			err.message += "; so do writes while foreign keys are off. " +
				"If the account may write only some tables, add foreign_keys=on to the URL"
		}
	}
	if r.operation == opExecuteMany && int64(result.count) < int64(r.rows) {
		err = newError(err.ExtendedCode, "%v (at index %d of the batch)", err, result.count)
	}

	// As in SQLite, a statement such as INSERT OR ROLLBACK ends the transaction by design.
	isIntended := !r.mayCommit && err.Code == ErrConstraint
	if result.action != actionRestartTransaction && (!r.wasOpen || s.isOpenOnNode() || isIntended) {
		return err
	}
	if r.key.Session != 0 && result.session() == 0 {
		s.session = session{}
	}
	lost := transactionLost(err.ExtendedCode, err)
	if err.Code != ErrBusy {
		// Applications retry ErrTransactionLost, and a retry would fail in the same way.
		lost = newError(err.ExtendedCode, "%v; the transaction was rolled back", err)
	}
	if r.wasOpen || r.mayCommit || s.mustBegin {
		s.failure = lost
	}
	if err.Code != ErrBusy {
		return err
	}
	return lost
}

// abandon keeps the transaction of a request without a result from continuing.
func (s *stream) abandon(r *request, reason string) {
	if r.wasOpen || s.isOpenOnNode() {
		s.failure = transactionLost(ErrBusySnapshot, reason)
	}
}

// giveUp ends a request that has no final response.
func (s *stream) giveUp(r *request, reason string) error {
	s.nodes.disconnect()
	s.abandon(r, reason)
	switch {
	case r.key.Session != 0 && r.flags&flagResent != 0:
		// The session's next write would discard this one's result.
		s.session = session{}
		if s.failure != nil {
			s.failure = newError(ErrMisuse, "the statement didn't run, because the last commit has an unknown "+
				"outcome; run ROLLBACK first")
		}
		return &UnknownOutcomeError{Key: r.key, reason: reason}
	case s.failure != nil:
		return s.failure
	case !s.hasConnected.Load():
		return newError(ErrCantOpen, "unable to open database: %s", reason)
	}
	return newError(ErrBusy, "the cluster is unavailable, and nothing was applied: %s", reason)
}

// rollback ends the transaction. If its node is unreachable, that node rolls it back by itself.
func (s *stream) rollback() {
	s.mustBegin, s.failure = false, nil
	// A transaction ends with its socket, unless a POST began it.
	if s.isOpenOnNode() && (s.nodes.transport != nil || s.nodes.hasPosted) {
		frame := s.encode(&request{operation: opExecute, sql: "ROLLBACK", rows: 1})
		if result, _ := s.nodes.exchange(context.Background(), frame, true); result == nil || result.kind != kindDone {
			s.nodes.disconnect()
		} else if len(result.state) > 0 {
			s.state = append(s.state[:0], result.state...)
		}
	}
	s.transaction = token{}
}
