package graft

import (
	"database/sql/driver"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"time"
)

const tagNull, tagInteger, tagReal, tagText, tagBlob = 0, 1, 2, 3, 4

// Batch runs a statement for each of its rows of values, in one request. Pass it as the only argument of Exec. Outside
// a transaction, the rows are one atomic write. In a transaction, the rows before a failed one remain.
type Batch [][]any

// The formats of go-sqlite3. It writes the first one. A fraction of a second is optional.
var timeFormats = []string{
	"2006-01-02 15:04:05.999999999-07:00",
	"2006-01-02T15:04:05.999999999-07:00",
	"2006-01-02 15:04:05.999999999",
	"2006-01-02T15:04:05.999999999",
	"2006-01-02 15:04",
	"2006-01-02T15:04",
	"2006-01-02",
}

// bind encodes the values of a statement whose first parameter has this position in the call. Named arguments apply to
// all statements. As in go-sqlite3, surplus arguments are ignored, but a parameter without one is an error here.
func (s *statement) bind(arguments []driver.NamedValue, start int) (encoded []byte, err error) {
	sources := make([]*driver.NamedValue, s.parameters)
	for i := range sources {
		if start+i < len(arguments) && arguments[start+i].Name == "" {
			sources[i] = &arguments[start+i]
		}
	}
	for i := 0; s.names != nil && i < len(arguments); i++ {
		for _, prefix := range [...]string{":", "@", "$"} {
			if at, ok := s.names[prefix+arguments[i].Name]; ok {
				sources[at] = &arguments[i]
			}
		}
	}
	encoded = make([]byte, 0, 16*len(sources))
	for i, source := range sources {
		if source == nil {
			return nil, newError(ErrRange, "not enough args to execute query: parameter %d has no value", start+i+1)
		}
		if encoded, err = appendValue(encoded, source.Value); err != nil {
			return nil, err
		}
	}
	return encoded, nil
}

func (s *statement) bindBatch(batch Batch) (encoded []byte, err error) {
	for i, row := range batch {
		if len(row) != s.parameters {
			return nil, newError(ErrRange, "the statement has %d parameters, but the batch has %d values at index %d",
				s.parameters, len(row), i)
		}
		for _, value := range row {
			if value, err = driver.DefaultParameterConverter.ConvertValue(value); err == nil {
				encoded, err = appendValue(encoded, value)
			}
			if err != nil {
				return nil, fmt.Errorf("graft: can't convert a value at index %d of the batch: %w", i, err)
			}
		}
	}
	return encoded, nil
}

func appendValue(encoded []byte, value driver.Value) ([]byte, error) {
	switch value := value.(type) {
	case nil:
		return append(encoded, tagNull), nil
	case int64:
		return little.AppendUint64(append(encoded, tagInteger), uint64(value)), nil
	case float64:
		return little.AppendUint64(append(encoded, tagReal), math.Float64bits(value)), nil
	case string:
		return append(binary.AppendUvarint(append(encoded, tagText), uint64(len(value))), value...), nil
	case []byte:
		if value == nil {
			return append(encoded, tagNull), nil
		}
		return append(binary.AppendUvarint(append(encoded, tagBlob), uint64(len(value))), value...), nil
	case bool:
		if value {
			return appendValue(encoded, int64(1))
		}
		return appendValue(encoded, int64(0))
	case time.Time:
		return appendValue(encoded, value.Format(timeFormats[0]))
	case Batch:
		return nil, errMisplacedBatch
	}
	return nil, newError(ErrMisuse, "unsupported type %T", value)
}

// A decoder reads the columns or the values of a frame. After an error, it returns zero values.
type decoder struct {
	data []byte
	err  error
}

func (d *decoder) take(size uint64) (taken []byte) {
	if size > uint64(len(d.data)) {
		d.data, d.err = nil, errInvalidFrame
		return make([]byte, 8)
	}
	taken, d.data = d.data[:size:size], d.data[size:]
	return taken
}

func (d *decoder) varint() uint64 {
	value, size := binary.Uvarint(d.data)
	if size <= 0 {
		d.data, d.err = nil, errInvalidFrame
		return 0
	}
	d.data = d.data[size:]
	return value
}

func (d *decoder) bytes() []byte { return d.take(d.varint()) }

func (d *decoder) value() driver.Value {
	switch d.take(1)[0] {
	case tagNull:
	case tagInteger:
		return int64(little.Uint64(d.take(8)))
	case tagReal:
		return math.Float64frombits(little.Uint64(d.take(8)))
	case tagText:
		return string(d.bytes())
	case tagBlob:
		return d.bytes()
	default:
		d.err = errInvalidFrame
	}
	return nil
}

// toTime converts an integer or a text as go-sqlite3 does, which includes the zero time for any other text.
func toTime(value driver.Value, location *time.Location) driver.Value {
	var result time.Time
	switch value := value.(type) {
	case int64:
		// With 13 digits, the number is too large to be seconds.
		if result = time.Unix(value, 0).UTC(); value > 1e12 || value < -1e12 {
			result = time.UnixMilli(value).UTC()
		}
	case string:
		for _, format := range timeFormats {
			if parsed, err := time.ParseInLocation(format, strings.TrimSuffix(value, "Z"), time.UTC); err == nil {
				result = parsed
				break
			}
		}
	default:
		return value
	}
	if location != nil {
		return result.In(location)
	}
	return result
}
