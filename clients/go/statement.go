package graft

import (
	"strconv"
	"strings"
)

// SQLite's upper limit for the number of a parameter. The node rejects a statement that exceeds its own.
const parametersMax = 250_000

// A statement contains what the driver must know before it sends the text. The node's SPLIT and DESCRIBE can't divide
// a call's arguments among its statements, as go-sqlite3 does, and each would cost a round trip.
type statement struct {
	sql        string
	parameters int
	names      map[string]int // the index of each named parameter, by its name with the prefix
	// Whether the statement is expected to change the database. If another one does, the node asks for a key.
	writes       bool
	begins       bool
	commits      bool // whether the statement can commit an open transaction
	isRollback   bool // of the whole transaction, not only to a savepoint
	hasReturning bool
	savepoint    string // the name in SAVEPOINT, RELEASE or ROLLBACK TO, without its quotes
	// EXPLAIN would apply some pragmas, and the node compiles some of the other statements only after rewriting them.
	isExplainable bool
}

// parse returns the statements of a text, without empty ones. It ends them by the rules of sqlite3_complete.
func parse(sql string) (statements []statement) {
	for {
		first, rest := nextToken(sql)
		if first == "" {
			return statements
		}
		if first != ";" {
			var next statement
			rest = next.scan(sql[len(sql)-len(rest)-len(first):], first)
			statements = append(statements, next)
		}
		sql = rest
	}
}

// scan reads the statement at the start of a text, and returns the rest.
func (s *statement) scan(sql, keyword string) string {
	s.begins, s.commits = isAny(keyword, "BEGIN", "SAVEPOINT"), isAny(keyword, "COMMIT", "END", "RELEASE")
	s.isRollback = isAny(keyword, "ROLLBACK")
	if !s.begins && !s.commits && !s.isRollback && !isAny(keyword, "EXPLAIN", "PRAGMA") {
		s.writes = !isAny(keyword, "SELECT", "WITH", "VALUES")
		s.isExplainable = !isAny(keyword, "CREATE", "ALTER", "DROP", "VACUUM")
	}
	isWith, isInHead, isTrigger := isAny(keyword, "WITH"), true, false
	var word, last, beforeLast string
	rest := sql
	for ; ; last, beforeLast = word, last {
		word, rest = nextToken(rest)
		if word == "" || (word == ";" && (!isTrigger || (beforeLast == ";" && isAny(last, "END")))) {
			s.sql = sql[:len(sql)-len(rest)]
			if isAny(keyword, "SAVEPOINT", "RELEASE", "ROLLBACK") && !s.isRollback {
				s.savepoint = strings.Trim(last, "'\"`[]")
			}
			return rest
		}
		if isInHead {
			isTrigger = isAny(word, "TRIGGER") && isAny(last, "CREATE", "TEMP", "TEMPORARY")
			isInHead = isAny(word, "EXPLAIN", "QUERY", "PLAN", "CREATE", "TEMP", "TEMPORARY")
		}
		s.isRollback = s.isRollback && (last == "" || (beforeLast == "" && isAny(word, "TRANSACTION")))
		s.writes = s.writes || (isWith && isAny(word, "INTO", "UPDATE", "DELETE"))
		s.hasReturning = s.hasReturning || isAny(word, "RETURNING")
		s.addParameter(word)
	}
}

// leavesTransactionOpen reports whether a transaction is open after the statements succeed, if none was open before.
func leavesTransactionOpen(statements []statement) bool {
	// The stack of savepoints. BEGIN adds one without a name, which no RELEASE can remove.
	var open []string
	for _, s := range statements {
		switch {
		case s.begins:
			open = append(open, s.savepoint)
		case s.savepoint != "":
			i := len(open) - 1
			for i >= 0 && !isAny(open[i], s.savepoint) {
				i--
			}
			if i >= 0 && s.commits {
				open = open[:i]
			} else if i >= 0 {
				open = open[:i+1]
			}
		case s.commits || s.isRollback:
			open = nil
		}
	}
	return len(open) > 0
}

// addParameter numbers parameters as SQLite does (https://sqlite.org/lang_expr.html#varparam).
func (s *statement) addParameter(word string) {
	switch {
	case word == "?":
		s.parameters++
	case word[0] == '?':
		if number, _ := strconv.Atoi(word[1:]); number > s.parameters && number <= parametersMax {
			s.parameters = number
		}
	case len(word) > 1 && isNamePrefix(word[0]):
		if s.names == nil {
			s.names = map[string]int{}
		}
		if _, ok := s.names[word]; !ok {
			s.names[word] = s.parameters
			s.parameters++
		}
	}
}

func isAny(word string, keywords ...string) bool {
	for _, keyword := range keywords {
		if len(word) == len(keyword) && strings.EqualFold(word, keyword) {
			return true
		}
	}
	return false
}

func isNamePrefix(c byte) bool { return c == ':' || c == '@' || c == '$' }
func isDigit(c byte) bool      { return c-'0' < 10 }
func isWordPart(c byte) bool {
	return (c|0x20)-'a' < 26 || isDigit(c) || c == '_' || c == '$' || c >= 0x80
}

// nextToken skips spaces and comments. The token is empty at the end of the text.
func nextToken(sql string) (word, rest string) {
	for sql != "" {
		c, end := sql[0], 1
		switch {
		case c == ' ' || (c >= '\t' && c <= '\r'):
			sql = sql[1:]
			continue
		case c == 0xEF && strings.HasPrefix(sql, "\uFEFF"):
			sql = sql[3:]
			continue
		case c == '-' && strings.HasPrefix(sql, "--"):
			sql = sql[endOf(sql, 2, "\n"):]
			continue
		case c == '/' && strings.HasPrefix(sql, "/*"):
			sql = sql[endOf(sql, 2, "*/"):]
			continue
		case c == '\'' || c == '"' || c == '`':
			// A doubled quote starts another token, which makes no difference here.
			end = endOf(sql, 1, sql[:1])
		case c == '[':
			end = endOf(sql, 1, "]")
		case c == '?':
			end = skip(sql, 1, isDigit)
		case isNamePrefix(c):
			// A name can have Tcl's forms, such as $a::b(c).
			for end = skip(sql, 1, isWordPart); strings.HasPrefix(sql[end:], "::"); {
				end = skip(sql, end+2, isWordPart)
			}
			if end > 1 && strings.HasPrefix(sql[end:], "(") {
				end = endOf(sql, end, ")")
			}
		case isWordPart(c):
			end = skip(sql, 1, isWordPart)
		}
		return sql[:end], sql[end:]
	}
	return "", ""
}

func skip(sql string, at int, accepts func(byte) bool) int {
	for at < len(sql) && accepts(sql[at]) {
		at++
	}
	return at
}

func endOf(sql string, start int, terminator string) int {
	if at := strings.Index(sql[start:], terminator); at >= 0 {
		return start + at + len(terminator)
	}
	return len(sql)
}
