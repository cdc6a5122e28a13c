// Sendscript runs a script of InterfaceTests on the database with the given URL, and prints whether a call has failed.
// Standard input is a JSON array. Each item is a SQL text, or an array of a SQL text and its values.
package main

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	"graft"
)

func main() {
	var script []any
	input := json.NewDecoder(os.Stdin)
	input.UseNumber()
	if err := input.Decode(&script); err != nil {
		log.Fatal(err)
	}
	db, err := sql.Open("graft", os.Args[1]+"?_busy_timeout=240000")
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
		if _, err := db.Exec(call[0].(string), call[1:]...); errors.As(err, new(graft.Error)) {
			hasFailed = true
		} else if err != nil {
			log.Fatal(err)
		}
	}
	db.Close()
	fmt.Println(hasFailed)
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
