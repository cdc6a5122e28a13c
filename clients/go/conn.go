package graft

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
)

// A conn turns the calls of database/sql into requests. That package makes one call at a time.
type conn struct {
	*stream
	// Whether the last call failed inside a transaction that it began and was going to end.
	hasUnfinishedCall bool
}

func (c *conn) Ping(ctx context.Context) error {
	_, err := c.run(ctx, &request{operation: opExecute, rows: 1})
	return err
}

func (c *conn) Close() error {
	c.rollback()
	c.nodes.disconnect()
	c.releaseSession(c.session)
	c.session = session{}
	return nil
}

// IsValid is called when the connection returns to the pool. The application can then no longer end the transaction of
// an unfinished call, and unrelated calls would join it.
//
// A connection whose transaction was lost stays valid: after db.Exec("BEGIN"), a new one would commit the remaining
// statements.
func (c *conn) IsValid() bool {
	if c.hasUnfinishedCall {
		c.hasUnfinishedCall = false
		c.rollback()
	}
	return true
}

// With this method and IsValid, database/sql keeps a connection whose transaction was canceled.
func (c *conn) ResetSession(context.Context) error { return nil }

func (c *conn) CheckNamedValue(argument *driver.NamedValue) error {
	if _, ok := argument.Value.(Batch); ok {
		return nil
	}
	return driver.ErrSkip
}

func (c *conn) Begin() (driver.Tx, error) { return c.BeginTx(context.Background(), driver.TxOptions{}) }

// BeginTx accepts the weaker isolation levels too, because transactions are serializable.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	switch {
	case sql.IsolationLevel(options.Isolation) == sql.LevelLinearizable && c.flags&flagLease != 0:
		return nil, newError(ErrMisuse, "a linearizable transaction requires a URL without consistency=lease")
	case c.failure != nil:
		return nil, c.failure
	case c.inTransaction():
		return nil, newError(ErrError, "cannot start a transaction within a transaction")
	case c.begin == "" || options.ReadOnly:
		c.mustBegin = true
	default:
		if _, err := c.execute(ctx, &statement{sql: c.begin}, nil, 0); err != nil {
			return nil, err
		}
	}
	return transaction{c}, nil
}

type transaction struct{ *conn }

// Commit always ends the transaction, because database/sql ignores a later Rollback.
func (t transaction) Commit() error {
	defer t.rollback()
	if t.mustBegin && t.failure == nil {
		return nil
	}
	_, err := t.execute(context.Background(), &statement{sql: "COMMIT", commits: true}, nil, 0)
	return err
}

func (t transaction) Rollback() error {
	t.rollback()
	return nil
}

func (c *conn) ExecContext(ctx context.Context, sql string, arguments []driver.NamedValue) (driver.Result, error) {
	return (&prepared{c, sql, parse(sql)}).ExecContext(ctx, arguments)
}

func (c *conn) QueryContext(ctx context.Context, sql string, arguments []driver.NamedValue) (driver.Rows, error) {
	return (&prepared{c, sql, parse(sql)}).QueryContext(ctx, arguments)
}

func (c *conn) Prepare(sql string) (driver.Stmt, error) {
	return c.PrepareContext(context.Background(), sql)
}

// PrepareContext only checks the first statement. The nodes cache compiled statements by their text.
func (c *conn) PrepareContext(ctx context.Context, sql string) (driver.Stmt, error) {
	p := &prepared{c, sql, parse(sql)}
	if len(p.statements) == 0 || !p.statements[0].isExplainable {
		return p, nil
	}
	// A transaction that began with this read could conflict with writes that precede its real first statement.
	if c.mustBegin {
		c.mustBegin = false
		defer func() { c.mustBegin = true }()
	}
	first := &p.statements[0]
	plan, err := c.run(ctx, &request{
		operation: opExecute,
		sql:       "EXPLAIN QUERY PLAN " + first.sql,
		rows:      1,
		width:     first.parameters,
		values:    bytes.Repeat([]byte{tagNull}, first.parameters),
	})
	plan.close()
	// An account may be allowed to run a statement, but not to explain it.
	if err != nil && !errors.Is(err, ErrAuth) {
		return nil, err
	}
	return p, nil
}

func (c *conn) execute(ctx context.Context, s *statement, arguments []driver.NamedValue, start int) (*response, error) {
	if s.isRollback && c.inTransaction() {
		c.rollback()
		return &response{}, nil
	}
	r := request{operation: opExecute, sql: s.sql, rows: 1, width: s.parameters, mayCommit: s.writes}
	if c.inTransaction() {
		r.mayCommit = s.commits
	}
	var err error
	if batch, ok := onlyValue(arguments).(Batch); ok {
		r.operation, r.rows = opExecuteMany, len(batch)
		r.values, err = s.bindBatch(batch)
	} else {
		r.values, err = s.bind(arguments, start)
	}
	if err != nil {
		return nil, err
	}
	return c.run(ctx, &r)
}

func onlyValue(arguments []driver.NamedValue) driver.Value {
	if len(arguments) != 1 {
		return nil
	}
	return arguments[0].Value
}

// executeScript sends a text without parameters in parts that commit at most once, so that a failover can't leave one
// partly applied.
func (c *conn) executeScript(ctx context.Context, script string) error {
	sizes, err := c.split(ctx, script, false)
	for err == nil && len(sizes) > 0 {
		size, wasOpen := sizes[0], c.inTransaction()
		if _, err = c.run(ctx, &request{operation: opScript, sql: script[:size], mayCommit: true}); err == nil {
			script, sizes = script[size:], sizes[1:]
			continue
		}
		markPartial(err, len(sizes) > 1)
		if errors.Is(err, ErrConstraintForeignKey) && !wasOpen && !c.inTransaction() {
			// Graft's check has rolled the part back. The statements after it may supply the missing parent rows.
			if joined, _ := c.split(ctx, script, true); len(joined) > 0 && joined[0] > size {
				sizes, err = joined, nil
			}
		}
	}
	return err
}

// While foreign keys are off, the node joins statements into one commit, as a table rebuild needs. SQLite commits each
// statement, so that happens only if joins is true, or if the script itself turns them off.
func (c *conn) split(ctx context.Context, script string, joins bool) (sizes []int, err error) {
	r := request{operation: opSplit, sql: script}
	if !joins && !c.inTransaction() {
		r.flags = flagSeparate
	}
	numbers, err := integers(c.run(ctx, &r))
	left := int64(len(script))
	for _, size := range numbers {
		if left -= size; size < 0 || left < 0 {
			return nil, errInvalidFrame
		}
		sizes = append(sizes, int(size))
	}
	return sizes, err
}

// integers returns the values of a response that has one column of integers.
func integers(source *response, err error) (numbers []int64, _ error) {
	if err != nil {
		return nil, err
	}
	defer source.close()
	for {
		next, err := source.next()
		if err == io.EOF {
			return numbers, nil
		}
		for d := (decoder{data: next.body}); next.count > 0 && err == nil; next.count-- {
			number, ok := d.value().(int64)
			if numbers = append(numbers, number); !ok || d.err != nil {
				err = errInvalidFrame
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

func markPartial(err error, isPartial bool) {
	if unknown, ok := err.(*UnknownOutcomeError); ok {
		unknown.Partial = isPartial
	}
}

// afterCommits keeps the error of one statement from suggesting a retry of a call that has already committed others.
func afterCommits(err error) error {
	if errors.Is(err, ErrBusy) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return &PartialWriteError{Cause: err}
	}
	markPartial(err, true)
	return err
}

type prepared struct {
	conn       *conn
	sql        string
	statements []statement
}

func (p *prepared) Close() error { return nil }

func (p *prepared) NumInput() int { return -1 }

// database/sql calls the methods with a context instead.
func (p *prepared) Exec([]driver.Value) (driver.Result, error) { return nil, driver.ErrSkip }
func (p *prepared) Query([]driver.Value) (driver.Rows, error)  { return nil, driver.ErrSkip }

func (p *prepared) ExecContext(ctx context.Context, arguments []driver.NamedValue) (_ driver.Result, err error) {
	defer p.finishCall(&err, p.conn.inTransaction(), p.conn.commits)
	// A lost transaction blocks a script, but not a text that starts with ROLLBACK.
	if len(p.statements) > 1 && len(arguments) == 0 && !p.statements[0].isRollback {
		if err := p.conn.executeScript(ctx, p.sql); err != nil {
			return nil, err
		}
		// A script's response has no count. The script has succeeded even if this query fails.
		query := &statement{sql: "VALUES (changes()), (last_insert_rowid())"}
		if numbers, _ := integers(p.conn.execute(ctx, query, nil, 0)); len(numbers) == 2 {
			return result{changes: numbers[0], lastRowID: numbers[1]}, nil
		}
		return result{changesErr: errResultLost, rowIDErr: errResultLost}, nil
	}
	last, err := p.run(ctx, arguments)
	if err != nil {
		return nil, err
	}
	last.close()
	r := result{changes: last.changes, lastRowID: last.lastRowID}
	if last.flags&flagResultLost != 0 && !p.statements[len(p.statements)-1].commits {
		r.changesErr = errResultLost
	}
	return r, nil
}

func (p *prepared) QueryContext(ctx context.Context, arguments []driver.NamedValue) (_ driver.Rows, err error) {
	defer p.finishCall(&err, p.conn.inTransaction(), p.conn.commits)
	last, err := p.run(ctx, arguments)
	if err != nil {
		return nil, err
	}
	if last.flags&flagResultLost != 0 && p.statements[len(p.statements)-1].hasReturning {
		return nil, errResultLost
	}
	return newRows(last, p.conn.location)
}

// finishCall accounts for the statements that ran before an error. Its arguments describe the start of the call.
func (p *prepared) finishCall(err *error, wasOpen bool, commits int) {
	c := p.conn
	c.hasUnfinishedCall = *err != nil && !wasOpen && c.inTransaction() && !leavesTransactionOpen(p.statements)
	if *err != nil && c.commits != commits {
		*err = afterCommits(*err)
	}
}

// run executes the statements one by one, and returns the last response.
func (p *prepared) run(ctx context.Context, arguments []driver.NamedValue) (last *response, err error) {
	if len(p.statements) == 0 {
		return &response{}, nil
	}
	if _, ok := onlyValue(arguments).(Batch); ok && len(p.statements) > 1 {
		return nil, errMisplacedBatch
	}
	start := 0
	for i := range p.statements {
		last.close()
		if last, err = p.conn.execute(ctx, &p.statements[i], arguments, start); err != nil {
			markPartial(err, i+1 < len(p.statements))
			return nil, err
		}
		start += p.statements[i].parameters
	}
	return last, nil
}

type result struct {
	changes, lastRowID   int64
	changesErr, rowIDErr error
}

func (r result) RowsAffected() (int64, error) { return r.changes, r.changesErr }
func (r result) LastInsertId() (int64, error) { return r.lastRowID, r.rowIDErr }
