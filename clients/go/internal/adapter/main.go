// Adapter connects the driver to the conformance suite (docs/reference/driver-conformance.md).
package main

import (
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"strconv"
	"strings"

	"graft"
)

type request struct {
	Op, SQL, Database, Consistency string
	Connection, Writer             int
	Hosts                          []string
	FailoverTimeout                float64 `json:"failover_timeout"`
	LockTimeout                    float64 `json:"lock_timeout"`
	Values                         []string
	Rows                           [][]string
}

type object = map[string]any

var (
	ctx             = context.Background()
	databases       = map[int]*sql.DB{}
	connections     = map[int]*sql.Conn{}
	unknownOutcomes = map[int]graft.Key{}
)

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var r request
		err := input.Decode(&r)
		if err == nil {
			err = output.Encode(respond(r))
		}
		if err == io.EOF {
			return
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

func respond(r request) object {
	response, err := run(r)
	if err == nil {
		return response
	}
	var known graft.Error
	var unknown *graft.UnknownOutcomeError
	kind := "failed"
	if errors.As(err, &known) && errors.Is(err, graft.ErrTransactionLost) {
		kind = "transaction_lost"
	} else if errors.As(err, &unknown) {
		kind, unknownOutcomes[r.Connection] = "unknown_outcome", unknown.Key
	}
	return object{"error": kind, "code": known.ExtendedCode, "message": err.Error()}
}

func run(r request) (_ object, err error) {
	id, conn := r.Connection, connections[r.Connection]
	switch r.Op {
	case "connect":
		url := strings.TrimSuffix("graft://"+strings.Join(r.Hosts, ",")+"/"+r.Database, "/") + fmt.Sprintf(
			"?failover_timeout=%f&_busy_timeout=%f&consistency=%s",
			r.FailoverTimeout, 1000*r.LockTimeout, r.Consistency)
		if databases[id], err = sql.Open("graft", url); err == nil {
			connections[id], err = databases[id].Conn(ctx)
		}
	case "execute":
		// database/sql returns either rows or counts, so the application chooses.
		if strings.HasPrefix(r.SQL, "PRAGMA") || strings.HasPrefix(strings.TrimSpace(r.SQL), "WITH") ||
			strings.HasPrefix(r.SQL, "SELECT") || strings.Contains(r.SQL, "RETURNING") {
			return query(conn, r.SQL, decode(r.Values))
		}
		return exec(conn, r.SQL, decode(r.Values)...)
	case "execute_many":
		var batch graft.Batch
		for _, row := range r.Rows {
			batch = append(batch, decode(row))
		}
		return exec(conn, r.SQL, batch)
	case "script":
		_, err = conn.ExecContext(ctx, r.SQL)
	case "resolve":
		isApplied, err := graft.Resolve(ctx, databases[id], unknownOutcomes[r.Writer])
		return object{"applied": isApplied}, err
	case "close":
		if conn != nil {
			conn.Close()
			err = databases[id].Close()
			delete(connections, id)
		}
	}
	return object{}, err
}

func exec(conn *sql.Conn, text string, values ...any) (object, error) {
	result, err := conn.ExecContext(ctx, text, values...)
	if err != nil {
		return nil, err
	}
	changes, err := result.RowsAffected()
	lastRowID, _ := result.LastInsertId()
	return object{"changes": changes, "last_rowid": lastRowID}, err
}

func query(conn *sql.Conn, text string, values []any) (object, error) {
	rows, err := conn.QueryContext(ctx, text, values...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, _ := rows.Columns()
	var all [][]any
	for rows.Next() {
		row, targets := make([]any, len(columns)), make([]any, len(columns))
		for i := range row {
			targets[i] = &row[i]
		}
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		for i := range row {
			row[i] = encode(row[i])
		}
		all = append(all, row)
	}
	return object{"columns": columns, "rows": all}, rows.Err()
}

func encode(value any) any {
	switch value := value.(type) {
	case int64:
		return fmt.Sprintf("i:%d", value)
	case float64:
		return fmt.Sprintf("r:%016x", math.Float64bits(value))
	case string:
		return "t:" + value
	case []byte:
		return fmt.Sprintf("b:%x", value)
	}
	return value
}

func decode(texts []string) []any {
	values := make([]any, len(texts))
	for i, text := range texts {
		switch prefix, rest, _ := strings.Cut(text, ":"); prefix {
		case "i":
			values[i], _ = strconv.ParseInt(rest, 10, 64)
		case "r":
			bits, _ := strconv.ParseUint(rest, 16, 64)
			values[i] = math.Float64frombits(bits)
		case "t":
			values[i] = rest
		case "b":
			values[i], _ = hex.DecodeString(rest)
		}
	}
	return values
}
