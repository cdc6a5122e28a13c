package graft

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
	"strings"
	"time"
)

type rows struct {
	response *response
	location *time.Location
	names    []string
	columns  []column
	values   decoder
	left     uint32 // the rows in values
}

type column struct {
	declaredType      string
	isTime, isBoolean bool
}

func newRows(source *response, location *time.Location) (driver.Rows, error) {
	r, d := &rows{response: source, location: location}, decoder{data: source.columns}
	if len(d.data) == 0 {
		return r, nil
	}
	for count := d.varint(); count > 0 && d.err == nil; count-- {
		name, declared, _ := string(d.bytes()), string(d.bytes()), d.bytes()
		isTime, isBoolean := isAny(declared, "DATE", "DATETIME", "TIMESTAMP"), isAny(declared, "BOOLEAN")
		r.names, r.columns = append(r.names, name), append(r.columns, column{declared, isTime, isBoolean})
	}
	if d.err != nil {
		source.close()
		return nil, d.err
	}
	return r, nil
}

func (r *rows) Columns() []string { return r.names }

func (r *rows) Close() error {
	r.response.close()
	return nil
}

func (r *rows) Next(row []driver.Value) error {
	for r.left == 0 {
		next, err := r.response.next()
		if err != nil {
			return err
		}
		r.values, r.left = decoder{data: next.body}, next.count
	}
	r.left--
	for i, column := range r.columns {
		row[i] = r.values.value()
		if column.isTime {
			row[i] = toTime(row[i], r.location)
		} else if number, ok := row[i].(int64); ok && column.isBoolean {
			row[i] = number > 0
		}
	}
	return r.values.err
}

func (r *rows) ColumnTypeDatabaseTypeName(i int) string { return r.columns[i].declaredType }

func (r *rows) ColumnTypeNullable(int) (nullable, ok bool) { return true, true }

// ColumnTypeScanType returns the same types as go-sqlite3.
func (r *rows) ColumnTypeScanType(i int) reflect.Type {
	switch name := strings.ToUpper(r.columns[i].declaredType); {
	case strings.Contains(name, "INT"):
		return reflect.TypeOf(sql.NullInt64{})
	case isAny(name, "TEXT", "CLOB") || strings.Contains(name, "CHAR"):
		return reflect.TypeOf(sql.NullString{})
	case name == "BLOB":
		return reflect.TypeOf(sql.RawBytes{})
	case isAny(name, "REAL", "FLOAT", "NUMERIC"),
		strings.Contains(name, "DOUBLE") || strings.Contains(name, "DECIMAL"):
		return reflect.TypeOf(sql.NullFloat64{})
	case r.columns[i].isTime:
		return reflect.TypeOf(sql.NullTime{})
	case r.columns[i].isBoolean:
		return reflect.TypeOf(sql.NullBool{})
	}
	return reflect.TypeOf(new(any))
}
