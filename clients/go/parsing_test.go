package graft

import (
	"bufio"
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestTextsAreDividedAsBySQLite(t *testing.T) {
	trigger := "create temp trigger x after insert on t begin select case when 1 then 2 end; delete from u; end ;"
	for text, expected := range map[string][]string{
		" ;; -- a;\n /* ; */ ":                 nil,
		"\uFEFFSELECT 1;;SELECT 2 -- x":        {"SELECT 1;", "SELECT 2 -- x"},
		"SELECT ';''', \";\", `;`, [;]; END":   {"SELECT ';''', \";\", `;`, [;];", "END"},
		trigger + " DROP TRIGGER x; SELECT 1":  {trigger, "DROP TRIGGER x;", "SELECT 1"},
		"CREATE TABLE trigger(a); SELECT 'a; ": {"CREATE TABLE trigger(a);", "SELECT 'a; "},
	} {
		var actual []string
		for _, each := range parse(text) {
			actual = append(actual, each.sql)
		}
		equal(t, actual, expected)
	}
}

func TestStatementsAreClassified(t *testing.T) {
	for text, expected := range map[string]string{
		"SELECT ?, ?5, ?, '?', a$b":                  "6 parameters",
		"SELECT :a, @a, :a, $a::b(c), ?2":            "3 parameters",
		"WITH r AS (SELECT replace(1, 2, 3)) VALUES": "0 parameters",
		"WITH r AS (SELECT 1) DELETE FROM t":         "0 parameters writes",
		"/**/ release a":                             "0 parameters commits",
		"rollback transaction;":                      "0 parameters rolls back",
		"ROLLBACK TO a":                              "0 parameters",
		"ROLLBACK TRANSACTION TO a":                  "0 parameters",
	} {
		s := parse(text)[0]
		actual := fmt.Sprint(s.parameters, " parameters")
		for name, is := range map[string]bool{" writes": s.writes, " commits": s.commits, " rolls back": s.isRollback} {
			if is {
				actual += name
			}
		}
		equal(t, text+": "+actual, text+": "+expected)
	}
}

func TestURLOptions(t *testing.T) {
	c := must(parseURL("graft://a%40:p%2F@one,[::1]:7/shop?host=three&_fk=1&_timeout=0&_txlock=IMMEDIATE&_loc=UTC"))

	equal(t, c.hosts, []string{"one:7", "[::1]:7", "three:8080"})
	equal(t, []any{c.database, c.authorization, c.begin}, []any{"shop", "Basic YUA6cC8=", "BEGIN IMMEDIATE"})
	equal(t, []any{c.flags, c.lockTimeout, c.location.String()}, []any{byte(0), uint32(1), "UTC"})
	equal(t, must(parseURL("graft://:secret@one")).authorization, "Bearer secret")
}

func TestAnInvalidURLFailsWithoutShowingItsPassword(t *testing.T) {
	for url, expected := range map[string]string{
		"file:hunter2.db":                    "expected a URL",
		"graft://a:hunter2%@one":             "expected a URL",
		"graft://a:hunter2":                  "hosts must",
		"graft://one:0":                      "hosts must",
		"graft://":                           "hosts must",
		"graft://one/":                       "database name",
		"graft://one?password=a&hunter2=1":   "unknown",
		"graft://one?database=shop":          "belongs in the path",
		"graft://one?ca=":                    "empty",
		"graft://one?ca=missing.pem":         "can't load ca",
		"graft://one?ca=go.mod":              "no PEM",
		"graft://one?ca=ca.pem&tls=false":    "can't be false",
		"graft://one?key=key.pem":            "key requires cert",
		"graft://a:hunter2@one?token=b":      "not both",
		"graft://one?token=hunter2%0Ax":      "invalid characters",
		"graft://one?failover_timeout=NaN":   "failover_timeout must",
		"graft://one?query_timeout=601":      "query_timeout must",
		"graft://one?consistency=eventually": "consistency must",
		"graft://one?_loc=Nowhere":           "_loc must",
	} {
		_, err := sql.Open("graft", url)
		if !errors.Is(err, ErrCantOpen) || !strings.Contains(err.Error(), expected) ||
			strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestInvalidFramesAreErrors(t *testing.T) {
	for offset, value := range map[int]byte{0: 59, 3: 0x80, 4: kindError, 7: 1, 52: 1, 59: 0xFF} {
		data := append([]byte{responseHeaderBytes}, make([]byte, responseHeaderBytes-1)...)
		data[offset] = value
		_, err := readResponse(bufio.NewReader(bytes.NewReader(data)))
		fails(t, err, errInvalidFrame)
	}
	for _, data := range []string{"", "\x01\x00", "\x03\x05ab", "\x04\xff", "\x05"} {
		d := decoder{data: []byte(data)}
		d.value()
		fails(t, d.err, errInvalidFrame)
	}
}
