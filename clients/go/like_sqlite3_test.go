package graft

import (
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"
)

func TestDeclaredTypesConvertValues(t *testing.T) {
	db := create(t, "")
	must(db.Exec("CREATE TABLE typed(a DateTime, b BOOLEAN, c TEXT, d BLOB)"))
	moment := time.Date(2026, 1, 2, 3, 4, 5, 6, time.FixedZone("", 5400))
	for _, each := range []struct {
		column           string
		stored, expected any
	}{
		{"a", moment, moment},
		{"a", "2026-01-02T03:04:05Z", time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)},
		{"a", "2026-01-02", time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)},
		{"a", 1_700_000_000, time.Unix(1_700_000_000, 0).UTC()},
		{"a", 1_700_000_000_123, time.UnixMilli(1_700_000_000_123).UTC()},
		{"a", "soon", time.Time{}},
		{"a", 1.5, 1.5},
		{"a", nil, nil},
		{"b", true, true},
		{"b", false, false},
		{"c", moment, "2026-01-02 03:04:05.000000006+01:30"},
		{"c", "\xff\x00", "\xff\x00"},
		{"d", []byte{}, []byte{}},
		{"d", []byte(nil), nil},
	} {
		id := must(must(db.Exec("INSERT INTO typed("+each.column+") VALUES (?)", each.stored)).LastInsertId())
		actual := scalar(db, "SELECT "+each.column+" FROM typed WHERE rowid = ?", id)
		equal(t, fmt.Sprintf("%T %[1]v", actual), fmt.Sprintf("%T %[1]v", each.expected))
	}
	equal(t, scalar(open(t, host, "_loc=UTC"), "SELECT a FROM typed"), any(moment.UTC()))

	rows := must(db.Query("SELECT *, 1 FROM typed WHERE 0"))
	defer rows.Close()
	var types []string
	for _, column := range must(rows.ColumnTypes()) {
		types = append(types, column.DatabaseTypeName()+" "+column.ScanType().Name())
	}
	equal(t, types, []string{"DateTime NullTime", "BOOLEAN NullBool", "TEXT NullString", "BLOB RawBytes", " "})
}

func TestParameters(t *testing.T) {
	db := create(t, "")
	a, b := sql.Named("a", "A"), sql.Named("b", "B")

	equal(t, scalar(db, "SELECT :a || @b || $a || :a", b, a), "ABAA")
	equal(t, scalar(db, "SELECT ?2 || ?1 || ?", "1", "2", "3"), "213")
	equal(t, scalar(db, "SELECT $1 || :x || $1", "1", "2", "surplus"), "121")
	equal(t, scalar(db, "SELECT :a || ?", a, "2"), "A2")
	equal(t, scalar(db, "SELECT ?2", nil, "2"), "2")
	fails(t, errorOf(db.Exec("SELECT ?, ?", 1)), ErrRange)
	fails(t, errorOf(db.Exec("SELECT :a", b)), ErrRange)
	fails(t, errorOf(db.Exec("SELECT 1; SELECT ?")), ErrRange)
}

func TestPrepareChecksAStatementWithoutRunningIt(t *testing.T) {
	db := create(t, "")
	must(db.Exec("CREATE TEMP TABLE own(n); CREATE VIRTUAL TABLE search USING fts5(n)"))

	for _, text := range []string{"SELEC 1", "SELECT missing FROM t", "INSERT INTO missing VALUES (?)"} {
		fails(t, errorOf(db.Prepare(text)), ErrError)
	}
	for _, text := range []string{
		"", "ANALYZE", "REINDEX", "VACUUM", "PRAGMA query_only = ON", "ALTER TABLE t ALTER COLUMN n TO n TEXT",
		"INSERT INTO t(n) VALUES (:a), (random()) RETURNING id", "UPDATE own SET n = ?3", "DELETE FROM search",
		"SELECT * FROM t LIMIT ?", "CREATE TABLE u(n); INSERT INTO u VALUES (1)",
	} {
		fails(t, errorOf(db.Prepare(text)), nil)
	}
	equal(t, count(db), 0)

	tx := must(db.Begin())
	add := must(tx.Prepare("INSERT INTO t(n) VALUES (?)"))
	must(open(t, host, "").Exec(insert))
	must(add.Exec(2))
	must(tx.Exec("CREATE TABLE u(n)"))
	must(must(tx.Prepare("INSERT INTO u VALUES (?)")).Exec(3))
	fails(t, errorOf(tx.Prepare("SELEC 1")), ErrError)
	equal(t, scalar(tx, "SELECT sum(n) FROM (SELECT n FROM t UNION SELECT n FROM u)"), any(int64(6)))
	fails(t, tx.Rollback(), nil)
	equal(t, count(db), 1)
}

func TestSeveralStatements(t *testing.T) {
	db := create(t, "")
	add := "INSERT INTO t(n) VALUES "

	bound := must(db.Exec(add+"(?); "+add+"(?), (:a); -- end", 1, 2, sql.Named("a", 3)))
	script := must(db.Exec(add + "(4); " + add + "(5), (6), (7);"))
	fails(t, errorOf(db.Exec(add+"(8); SELEC; "+add+"(9)")), ErrError)
	must(db.Exec(" -- nothing"))

	equal(t, []int64{must(bound.RowsAffected()), must(bound.LastInsertId())}, []int64{2, 3})
	equal(t, []int64{must(script.RowsAffected()), must(script.LastInsertId())}, []int64{3, 7})
	equal(t, scalar(db, add+"(0); SELECT group_concat(n, '') FROM t"), "123456780")
}

func TestAScriptCanInsertAChildBeforeItsParent(t *testing.T) {
	db := create(t, "")

	must(db.Exec("CREATE TABLE child(a REFERENCES t); INSERT INTO child VALUES (1);" + insert))

	fails(t, errorOf(open(t, host, "_fk=on").Exec("INSERT INTO child VALUES (2)")), ErrConstraintForeignKey)
}

func TestErrorsHaveTheFieldsOfGoSqlite3(t *testing.T) {
	_, err := create(t, "").Exec("INSERT INTO t VALUES (1, 1), (1, 1)")

	equal(t, err, error(Error{Code: 19, ExtendedCode: 1555, message: "UNIQUE constraint failed: t.id"}))
	fails(t, err, ErrConstraintPrimaryKey)

	type Error struct {
		error
		Code, ExtendedCode int
	}
	var foreign Error
	equal(t, []bool{errors.As(err, &foreign), errors.As(err, new(*exec.Error))}, []bool{true, false})
	equal(t, foreign, Error{Code: 19, ExtendedCode: 1555})
}

func TestTransactions(t *testing.T) {
	db := create(t, "")
	for _, commits := range []bool{false, true} {
		tx := must(db.BeginTx(background, &sql.TxOptions{Isolation: sql.LevelReadCommitted}))
		fails(t, errorOf(tx.Exec("SELEC")), ErrError)
		for _, text := range []string{insert, "SAVEPOINT a", insert, "ROLLBACK TO a", "RELEASE a"} {
			must(tx.Exec(text))
		}
		must(tx.Exec(insert + ";" + insert))
		for rows := must(tx.Query("SELECT id FROM t")); rows.Next(); {
			must(tx.Exec(insert))
		}
		if commits {
			fails(t, tx.Commit(), nil)
		} else {
			fails(t, tx.Rollback(), nil)
		}
	}

	fails(t, must(db.Begin()).Commit(), nil)
	equal(t, count(db), 6)
}

func TestAFailedCommitEndsItsTransaction(t *testing.T) {
	db := create(t, "foreign_keys=on")
	must(db.Exec("CREATE TABLE child(a REFERENCES t DEFERRABLE INITIALLY DEFERRED)"))
	tx := must(db.Begin())
	must(tx.Exec("INSERT INTO child VALUES (7)"))

	fails(t, tx.Commit(), ErrConstraintForeignKey)

	must(db.Exec(insert))
	equal(t, count(open(t, host, "")), 1)
}

func TestATransactionBeginsWithTheURLsLockUnlessItIsReadOnly(t *testing.T) {
	_, db, r := relayed(t, "_txlock=immediate")
	var isSent atomic.Bool
	r.inject(fault{"BEGIN IMMEDIATE", false, func(client net.Conn) {
		isSent.Store(true)
		client.Close()
	}})

	for _, isReadOnly := range []bool{true, false} {
		tx := must(db.BeginTx(background, &sql.TxOptions{ReadOnly: isReadOnly}))
		equal(t, scalar(tx, "SELECT count(*) FROM t"), any(int64(0)))
		fails(t, tx.Commit(), nil)
		equal(t, isSent.Load(), !isReadOnly)
	}
}

func TestBatch(t *testing.T) {
	db := create(t, "")
	add := "INSERT INTO t VALUES (?, ?)"

	equal(t, must(must(db.Exec(add, Batch{{1, true}, {uint8(2), sql.NullString{}}})).RowsAffected()), 2)
	equal(t, must(must(db.Exec(add, Batch{})).RowsAffected()), 0)
	_, err := db.Exec(add, Batch{{3, 0}, {1, 0}})
	equal(t, err.Error(), "UNIQUE constraint failed: t.id (at index 1 of the batch)")
	fails(t, errorOf(db.Exec(add, Batch{{3}})), ErrRange)
	fails(t, errorOf(db.Exec(add, 3, Batch{})), ErrMisuse)
	fails(t, errorOf(db.Exec(add+";"+add, Batch{{3, 0}})), ErrMisuse)
	equal(t, count(db), 2)
}

func TestALargeResultWaitsInATemporaryFile(t *testing.T) {
	db, directory := create(t, ""), t.TempDir()
	query := "WITH r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r LIMIT 100) SELECT n, zeroblob(100000) FROM r"
	read := func() (last int, err error) {
		rows := must(db.Query(query))
		for rows.Next() {
			previous := last
			must(0, rows.Scan(&last, new(sql.RawBytes)))
			equal(t, last, previous+1)
		}
		return last, rows.Err()
	}

	t.Setenv("TMPDIR", directory)
	equal(t, must(read()), 100)
	equal(t, len(must(os.ReadDir(directory))), 0)
	t.Setenv("TMPDIR", directory+"/missing")
	fails(t, errorOf(read()), ErrIoErr)
}
