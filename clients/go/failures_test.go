package graft

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"net"
	"testing"
)

// relayed returns a direct pool, and one that has a session and connects through a relay.
func relayed(t *testing.T, options string) (direct, db *sql.DB, r *relay) {
	direct, r = create(t, ""), newRelay(t)
	db = open(t, r.address, options)
	must(db.Exec("DELETE FROM t"))
	return direct, db, r
}

func TestACanceledWriteReportsItsRealOutcome(t *testing.T) {
	direct, db, r := relayed(t, "")
	for _, isDelivered := range []bool{false, true} {
		ctx, cancel := context.WithCancel(background)
		r.inject(fault{insert, isDelivered, func(net.Conn) { cancel() }})

		_, err := db.ExecContext(ctx, insert)

		isApplied := err == nil
		if unknown, ok := err.(*UnknownOutcomeError); ok {
			// A busy machine can use up the grace period.
			isApplied = must(Resolve(background, db, unknown.Key))
		} else if !isApplied {
			fails(t, err, context.Canceled)
		}
		equal(t, []bool{isApplied, count(direct) == 1}, []bool{isDelivered, isDelivered})
	}
}

func TestACanceledStatementEndsItsTransaction(t *testing.T) {
	direct, db, r := relayed(t, "")
	tx := must(db.Begin())
	must(tx.Exec(insert))
	ctx, cancel := context.WithCancel(background)
	r.inject(fault{"SELECT", false, func(net.Conn) { cancel() }})

	fails(t, errorOf(tx.QueryContext(ctx, "SELECT 1")), context.Canceled)

	fails(t, errorOf(tx.Exec(insert)), ErrTransactionLost)
	fails(t, tx.Commit(), ErrTransactionLost)
	must(db.Exec(insert))
	equal(t, count(direct), 1)
}

func TestCancelingATransactionRollsItBackAndKeepsTheConnection(t *testing.T) {
	db := create(t, "")
	must(db.Exec("CREATE TEMP TABLE kept(n)"))
	ctx, cancel := context.WithCancel(background)
	must(must(db.BeginTx(ctx, nil)).Exec(insert))

	cancel()

	equal(t, scalar(db, "SELECT count(*) FROM (SELECT n FROM t UNION ALL SELECT n FROM kept)"), any(int64(0)))
}

func TestThePoolNeverRepeatsAWriteWithAnUnknownOutcome(t *testing.T) {
	direct, db, r := relayed(t, "failover_timeout=0")
	prepared := must(db.Prepare(insert))
	for i, write := range []func() error{
		func() error { return errorOf(db.Exec(insert)) },
		func() error { return errorOf(prepared.Exec()) },
		func() error { return errorOf(db.Query(insert + " RETURNING id")) },
		func() error { return errorOf(db.Exec(insert+"; DELETE FROM t WHERE ?", true)) },
	} {
		must(db.Exec("DELETE FROM t"))
		r.inject(fault{insert, true, func(client net.Conn) {
			r.isDown.Store(true)
			client.Close()
		}})

		err := write()

		unknown, ok := err.(*UnknownOutcomeError)
		if !ok || errors.Is(err, driver.ErrBadConn) {
			t.Fatalf("write %d: %v", i, err)
		}
		r.isDown.Store(false)
		equal(t, unknown.Partial, i == 3)
		equal(t, must(Resolve(background, db, unknown.Key)), true)
		equal(t, count(direct), 1)
	}
}

func TestATransactionThatThePoolDoesNotKnowNeverContinuesInAutocommit(t *testing.T) {
	direct, db, r := relayed(t, "")
	must(db.Exec("BEGIN"))
	r.inject(fault{insert, true, func(client net.Conn) { client.Close() }})

	for _, text := range []string{insert, insert, insert + ";" + insert, "COMMIT"} {
		fails(t, errorOf(db.Exec(text)), ErrTransactionLost)
	}

	must(db.Exec("ROLLBACK; " + insert))
	equal(t, count(direct), 1)
}

func TestACallThatLosesItsOwnTransactionLeavesTheConnectionUsable(t *testing.T) {
	direct, db, r := relayed(t, "")
	r.inject(fault{"INSERT", true, func(client net.Conn) { client.Close() }})
	text := "BEGIN; INSERT INTO t(n) VALUES (?); COMMIT"

	fails(t, errorOf(db.Exec(text, 1)), ErrTransactionLost)

	must(db.Exec(text, 1))
	equal(t, count(direct), 1)
}

// cancelingContext is canceled once its connection has begun a transaction, so between two statements.
type cancelingContext struct {
	context.Context
	conn *conn
}

func (c cancelingContext) Err() error {
	if c.conn.isOpenOnNode() {
		return context.Canceled
	}
	return nil
}

func TestAFailedCallLeavesNoTransactionOfItsOwnInThePool(t *testing.T) {
	direct, db, _ := relayed(t, "")
	canceling, only := cancelingContext{Context: background}, must(db.Conn(background))
	must(0, only.Raw(func(c any) error { canceling.conn = c.(*conn); return nil }))
	only.Close()
	text := "BEGIN; INSERT INTO t(id) VALUES (?); COMMIT"

	fails(t, errorOf(db.ExecContext(canceling, text, 1)), context.Canceled)
	must(db.Exec(insert))
	equal(t, count(direct), 1)

	fails(t, errorOf(db.Exec(text, 1)), ErrConstraint)
	must(db.Exec(insert))
	equal(t, count(direct), 2)
}

func TestATransactionThatACallLeavesOpenStaysLost(t *testing.T) {
	direct, db, r := relayed(t, "")
	for _, failing := range []string{"changes()", "RELEASE"} {
		r.inject(fault{failing, true, func(client net.Conn) { client.Close() }})
		var arguments []any
		if failing == "RELEASE" {
			// With an argument, each statement is a request.
			arguments = []any{1}
		}

		_, err := db.Exec("BEGIN; SAVEPOINT a; "+insert+"; RELEASE a", arguments...)

		equal(t, err != nil, failing == "RELEASE")
		fails(t, errorOf(db.Exec(insert)), ErrTransactionLost)
		equal(t, count(direct), 0)
		db.Exec("ROLLBACK")
	}
}

func TestOnlyTheOutermostSavepointEndsATransaction(t *testing.T) {
	for text, isOpen := range map[string]bool{
		"BEGIN; SAVEPOINT a; RELEASE a":                                   true,
		"BEGIN; SAVEPOINT a; END":                                         false,
		"BEGIN; ROLLBACK; BEGIN":                                          true,
		"SAVEPOINT a; SAVEPOINT b; RELEASE b":                             true,
		"SAVEPOINT a; SAVEPOINT b; RELEASE SAVEPOINT [A];":                false,
		"SAVEPOINT a; SAVEPOINT a; RELEASE a":                             true,
		"SAVEPOINT a; ROLLBACK TO a":                                      true,
		"SAVEPOINT a; SAVEPOINT b; SAVEPOINT a; ROLLBACK TO b; RELEASE a": false,
	} {
		equal(t, []any{text, leavesTransactionOpen(parse(text))}, []any{text, isOpen})
	}
}

func TestACallThatHasCommittedAStatementIsNotReportedAsRetryable(t *testing.T) {
	direct, db, r := relayed(t, "failover_timeout=0")
	execUntilOutage := func(failing, text string) error {
		defer r.isDown.Store(false)
		r.inject(fault{failing, false, func(client net.Conn) {
			r.isDown.Store(true)
			client.Close()
		}})
		return errorOf(db.Exec(text, 1))
	}

	err := execUntilOutage("SELECT", insert+"; SELECT ?")
	if partial, ok := err.(*PartialWriteError); !ok || errors.Is(err, ErrBusy) || !errors.Is(partial.Cause, ErrBusy) {
		t.Errorf("got the error %v", err)
	}

	err = execUntilOutage("DELETE", insert+"; DELETE FROM t WHERE ?")
	if unknown, ok := err.(*UnknownOutcomeError); !ok || !unknown.Partial {
		t.Errorf("got the error %v", err)
	}

	fails(t, execUntilOutage("VALUES", "SELECT 1; VALUES (?)"), ErrBusy)
	equal(t, count(direct), 2)
}

func TestTheFirstStatementOfATransactionFailsOver(t *testing.T) {
	direct, db, r := relayed(t, "")
	r.inject(fault{insert, true, func(client net.Conn) { client.Close() }})
	tx := must(db.Begin())

	must(tx.Exec(insert))

	equal(t, count(direct), 0)
	fails(t, tx.Commit(), nil)
	equal(t, count(direct), 1)
}

func TestLostRowsOfAnAppliedWriteAreAnError(t *testing.T) {
	direct, db, r := relayed(t, "")
	// More than the cluster stores for a repeated request.
	r.inject(fault{insert, true, func(client net.Conn) { client.Close() }})

	fails(t, errorOf(db.Query(insert+" RETURNING zeroblob(300000)")), errResultLost)

	equal(t, count(direct), 1)
}

func TestTheFirstConnectionFailsWithoutWaiting(t *testing.T) {
	r := newRelay(t)
	r.isDown.Store(true)

	fails(t, open(t, r.address, "failover_timeout=100000").Ping(), ErrCantOpen)
}
