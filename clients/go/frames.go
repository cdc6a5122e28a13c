package graft

// This file encodes and decodes the frames of docs/reference/driver-protocol.md.

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
)

const opExecute, opExecuteMany, opSplit, opScript, opOutcome = 1, 2, 3, 4, 6

// The flags of a request.
const flagResent, flagLease, flagForeignKeysOff, flagSeparate = 1, 2, 8, 16

const kindDone, kindRows, kindKeepAlive, kindError = 0, 1, 2, 3

// The flags of a response.
const flagLeader, flagMayHaveRun, flagResultLost = 1, 4, 8

const actionFail, actionResend, actionNewKey, actionRestartTransaction = 1, 2, 3, 4

const (
	requestHeaderBytes  = 72
	responseHeaderBytes = 60
	errorHeaderBytes    = 12
	requestBytesMax     = 96 << 20
	// The rest of a larger result waits in a temporary file.
	resultBytesInMemory = 8 << 20
)

var (
	little          = binary.LittleEndian
	errInvalidFrame = errors.New("the response has an invalid frame")
)

// A token identifies the next step of a transaction. It is zero outside one.
type token [24]byte

// A request is an operation, and the progress of its attempts.
type request struct {
	operation, flags byte
	sql              string
	rows, width      int
	values           []byte
	mayCommit        bool

	key     Key  // zero unless the request may commit
	wasOpen bool // whether the request continues a transaction
	// The error to report if opOutcome shows that the request didn't run.
	refusal error
}

func (s *stream) encode(r *request) []byte {
	size := requestHeaderBytes + len(s.state) + len(r.sql) + len(r.values)
	frame := little.AppendUint32(make([]byte, 0, size), uint32(size))
	begin, key := byte(0), r.key
	if s.mustBegin {
		begin = 1
	}
	if key.Session == 0 {
		key.Number = 1
	}
	frame = append(frame, r.operation, r.flags|s.flags, begin, 0)
	frame = little.AppendUint64(little.AppendUint64(frame, key.Session), key.Number)
	frame = append(frame, s.transaction[:]...)
	frame = little.AppendUint32(little.AppendUint32(frame, s.lockTimeout), s.queryTimeout)
	for _, field := range [...]int{len(s.state), len(r.sql), r.rows, r.width} {
		frame = little.AppendUint32(frame, uint32(field))
	}
	return append(append(append(frame, s.state...), r.sql...), r.values...)
}

// A frame's memory is never reused, so values can refer to it.
type frame struct {
	kind, flags, action          byte
	changes, lastRowID           int64
	transaction                  token
	count                        uint32
	state, leader, columns, body []byte
	data                         []byte // the whole frame
}

func readFrame(source *bufio.Reader) (frame, error) {
	header, err := source.Peek(responseHeaderBytes)
	if err != nil {
		return frame{}, err
	}
	size := uint64(little.Uint32(header))
	f := frame{kind: header[4], flags: header[5], action: header[6], count: little.Uint32(header[48:])}
	f.changes, f.lastRowID = int64(little.Uint64(header[8:])), int64(little.Uint64(header[16:]))
	copy(f.transaction[:], header[24:])
	leader := responseHeaderBytes + uint64(little.Uint32(header[52:]))
	columns := leader + uint64(header[7])
	body := columns + uint64(little.Uint32(header[56:]))
	if f.kind > kindError || size > math.MaxInt32 || body > size ||
		(f.kind == kindError && body+errorHeaderBytes > size) {
		return frame{}, errInvalidFrame
	}
	f.data = make([]byte, size)
	_, err = io.ReadFull(source, f.data)
	f.state, f.leader = f.data[responseHeaderBytes:leader], f.data[leader:columns]
	f.columns, f.body = f.data[columns:body], f.data[body:]
	return f, err
}

// The fields of an error.
func (f *frame) code() ErrNoExtended { return ErrNoExtended(little.Uint32(f.body)) }
func (f *frame) session() uint64     { return little.Uint64(f.body[4:]) }
func (f *frame) message() string     { return string(f.body[errorHeaderBytes:]) }

// A response is a last frame, and the frames of rows before it. It is read as a whole, so that a query can be repeated
// on another node, and so that the connection can run statements while the application iterates.
type response struct {
	frame
	earlier []frame
	size    int
	file    *os.File
	spilled int // the number of unread frames in the file
	reader  *bufio.Reader
	// Why the rows couldn't be stored. That is no failure of the node, and no reason to resend the request.
	storeErr error
}

func readResponse(source *bufio.Reader) (*response, error) {
	r := &response{}
	for {
		f, err := readFrame(source)
		switch {
		case err != nil:
			r.close()
			return nil, err
		case f.kind == kindRows && r.storeErr == nil:
			r.storeErr = r.store(f)
		case f.kind == kindError:
			r.close()
			fallthrough
		case f.kind == kindDone:
			r.frame = f
			if len(f.columns) == 0 && len(r.earlier) > 0 {
				r.columns = r.earlier[0].columns
			}
			return r, nil
		}
	}
}

func (r *response) store(f frame) (err error) {
	if r.size < resultBytesInMemory {
		r.earlier, r.size = append(r.earlier, f), r.size+len(f.data)
		return nil
	}
	if r.file == nil {
		if r.file, err = os.CreateTemp("", "graft-rows-"); err != nil {
			return err
		}
		// Windows can't remove an open file, so close tries again.
		_ = os.Remove(r.file.Name())
		r.reader = bufio.NewReader(io.NewSectionReader(r.file, 0, math.MaxInt64))
	}
	r.spilled++
	_, err = r.file.Write(f.data)
	return err
}

// next returns the next frame with rows, or io.EOF.
func (r *response) next() (f frame, err error) {
	switch {
	case r.storeErr != nil:
		err = newError(ErrIoErr, "can't store the large result in a temporary file; check TMPDIR: %v", r.storeErr)
	case len(r.earlier) > 0:
		f, r.earlier = r.earlier[0], r.earlier[1:]
	case r.spilled > 0:
		r.spilled--
		f, err = readFrame(r.reader)
	case r.count > 0:
		f, r.count = r.frame, 0
	default:
		err = io.EOF
	}
	return f, err
}

func (r *response) close() {
	if r != nil && r.file != nil {
		r.file.Close()
		_ = os.Remove(r.file.Name())
		r.file = nil
	}
}
