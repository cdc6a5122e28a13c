package graft

import (
	"errors"
	"fmt"
	"reflect"
)

// ErrNo is a primary result code of SQLite (https://sqlite.org/rescode.html).
type ErrNo int

// ErrNoExtended is an extended result code of SQLite.
type ErrNoExtended int

// The primary result codes, with the names of go-sqlite3.
const (
	ErrError ErrNo = iota + 1
	ErrInternal
	ErrPerm
	ErrAbort
	ErrBusy
	ErrLocked
	ErrNomem
	ErrReadonly
	ErrInterrupt
	ErrIoErr
	ErrCorrupt
	ErrNotFound
	ErrFull
	ErrCantOpen
	ErrProtocol
	ErrEmpty
	ErrSchema
	ErrTooBig
	ErrConstraint
	ErrMismatch
	ErrMisuse
	ErrNoLFS
	ErrAuth
	ErrFormat
	ErrRange
	ErrNotADB
)

// The extended result codes of constraints.
const (
	ErrConstraintCheck ErrNoExtended = ErrNoExtended(ErrConstraint) | (iota+1)<<8
	ErrConstraintCommitHook
	ErrConstraintForeignKey
	ErrConstraintFunction
	ErrConstraintNotNull
	ErrConstraintPrimaryKey
	ErrConstraintTrigger
	ErrConstraintUnique
	ErrConstraintVTab
	ErrConstraintRowID
)

// ErrBusySnapshot is the extended result code of a conflict or a lost transaction.
const ErrBusySnapshot = ErrNoExtended(ErrBusy) | 2<<8

func (code ErrNo) Error() string         { return ErrNoExtended(code).Error() }
func (code ErrNoExtended) Error() string { return fmt.Sprintf("SQLite result code %d", int(code)) }

// ErrTransactionLost matches an [Error] after which the transaction is rolled back, for example by a conflict or a
// failover. The transaction's further statements fail until it is ended. Retry the whole transaction.
var ErrTransactionLost = errors.New("the transaction was lost; roll it back, and retry it")

var (
	errResultLost     = newError(ErrError, "the write was applied, but a failover lost its result; don't repeat it")
	errMisplacedBatch = newError(ErrMisuse, "a Batch must be the only argument of a single statement")
)

// Error is a failure with a known outcome. [errors.Is] matches both of its codes.
type Error struct {
	Code         ErrNo
	ExtendedCode ErrNoExtended
	message      string
	isLost       bool
}

func (e Error) Error() string { return e.message }

// Is supports [errors.Is].
func (e Error) Is(target error) bool {
	return target == e.Code || target == e.ExtendedCode || (e.isLost && target == ErrTransactionLost)
}

// As lets [errors.As] copy the codes into go-sqlite3's Error, which existing programs and GORM test for. That type is
// recognized by its name and fields, because importing its package would require cgo.
func (e Error) As(target any) bool {
	other := reflect.Indirect(reflect.ValueOf(target))
	if other.Kind() != reflect.Struct || other.Type().Name() != "Error" {
		return false
	}
	code, extended := other.FieldByName("Code"), other.FieldByName("ExtendedCode")
	if !code.CanInt() || !extended.CanInt() {
		return false
	}
	code.SetInt(int64(e.Code))
	extended.SetInt(int64(e.ExtendedCode))
	return true
}

func newError[Code ErrNo | ErrNoExtended](code Code, format string, arguments ...any) Error {
	message := fmt.Sprintf(format, arguments...)
	return Error{Code: ErrNo(code & 0xFF), ExtendedCode: ErrNoExtended(code), message: message}
}

func transactionLost(code ErrNoExtended, reason any) Error {
	lost := newError(code, "%v (%v)", ErrTransactionLost, reason)
	lost.isLost = true
	return lost
}

// Key identifies a write, so that the cluster applies it at most once and can report its outcome.
type Key struct {
	Session, Number uint64
}

// UnknownOutcomeError reports a write or commit that may have been applied. Pass its key to [Resolve].
//
// It wraps neither an [Error] nor a context's error, because applications commonly retry those.
type UnknownOutcomeError struct {
	Key Key
	// Partial is true if the key covers only a part of the call: earlier statements were committed, or later ones
	// didn't run.
	Partial bool
	reason  string
}

func (e *UnknownOutcomeError) Error() string {
	message := "the write may have been applied; call graft.Resolve before you retry (" + e.reason + ")"
	if e.Partial {
		message += "; that covers only this part of the call: earlier commits remain, and later statements didn't run"
	}
	return message
}

// PartialWriteError reports a call that had committed some of its statements when the next one failed with [ErrBusy] or
// a context's error. Don't repeat the whole call.
//
// It doesn't wrap its cause, because applications commonly retry those errors.
type PartialWriteError struct {
	Cause error
}

func (e *PartialWriteError) Error() string {
	return fmt.Sprintf("the call's earlier statements were committed, so don't repeat it; the next one failed: %v",
		e.Cause)
}
