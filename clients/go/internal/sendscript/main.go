// Sendscript runs a script of InterfaceTests on the database with the given URL, and prints whether a call has failed.
// Standard input is a JSON array. Each item is a SQL text, or an array of a SQL text and its values.
//
// With -rows, it runs a script of DocumentedLimitTests instead: it prints the results, and exits at the first error.
package main

import (
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"

	"graft"
)

func main() {
	printsRows := flag.Bool("rows", false, "print the results, which must have one column")
	flag.Parse()
	var script []any
	input := json.NewDecoder(os.Stdin)
	input.UseNumber()
	if err := input.Decode(&script); err != nil {
		log.Fatal(err)
	}
	db, err := sql.Open("graft", flag.Arg(0)+"?_busy_timeout=240000")
	if err == nil {
		err = db.Ping()
	}
	if err != nil {
		log.Fatal(err)
	}
	db.SetMaxOpenConns(1)

	hasFailed := false
	for _, item := range script {
		call, ok := item.([]any)
		if !ok {
			call = []any{item}
		}
		for i, value := range call {
			call[i] = convert(value)
		}
		if *printsRows {
			if err := printRows(db, call[0].(string), call[1:]); err != nil {
				log.Fatal(err)
			}
		} else if _, err := db.Exec(call[0].(string), call[1:]...); errors.As(err, new(graft.Error)) {
			hasFailed = true
		} else if err != nil {
			log.Fatal(err)
		}
	}
	db.Close()
	fmt.Println(hasFailed)
}

func printRows(db *sql.DB, text string, values []any) error {
	rows, err := db.Query(text, values...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var value string
		if err := rows.Scan(&value); err != nil {
			return err
		}
		fmt.Println(value)
	}
	return rows.Err()
}

func convert(value any) any {
	switch value := value.(type) {
	case json.Number:
		if integer, err := value.Int64(); err == nil {
			return integer
		}
		real, _ := value.Float64()
		return real
	case []any:
		blob := make([]byte, len(value))
		for i, each := range value {
			blob[i] = byte(convert(each).(int64))
		}
		return blob
	}
	return value
}
