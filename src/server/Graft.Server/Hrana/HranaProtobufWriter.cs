using System.Text;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes Hrana responses in protobuf. Field numbers are from HRANA_3_SPEC.md.</summary>
/// <param name="output">The destination.</param>
/// <param name="isSocket">Whether to use the WebSocket message format.</param>
internal sealed class HranaProtobufWriter(PooledBufferWriter output, bool isSocket) : HranaWriter(output, isSocket)
{
    private readonly ProtobufWriter _fields = new(output);

    internal override string ContentType => "application/x-protobuf";

    internal override void BeginPipeline()
    {
        // Nothing to write: protobuf fields may appear in any order.
    }

    internal override void EndPipeline(string? baton)
    {
        _fields.WriteText(1, baton);
    }

    internal override void BeginResponse(HranaKind kind, int id)
    {
        // Over WebSocket, a ServerMsg with response_ok. Over HTTP, a StreamResult with ok, in the results field.
        _fields.Begin(3);
        if (IsSocket)
        {
            _fields.WriteNumber(1, unchecked((ulong)id));
        }
        else
        {
            _fields.Begin(1);
        }

        _fields.Begin(HranaNames.NumberOf(kind, IsSocket));
    }

    internal override void EndResponse()
    {
        _fields.End();
        _fields.End();
        if (!IsSocket)
        {
            _fields.End();
        }
    }

    internal override void WriteError(HranaError error, int id)
    {
        _fields.Begin(IsSocket ? 4 : 3);
        if (IsSocket)
        {
            _fields.WriteNumber(1, unchecked((ulong)id));
        }

        Write(2, error);
        _fields.End();
    }

    internal override void WriteError(HranaError error)
    {
        _fields.WriteText(1, error.Message);
        _fields.WriteText(2, error.Code);
    }

    internal override void WriteHello(HranaError? error)
    {
        if (error is null)
        {
            _fields.WriteEmpty(1);
            return;
        }

        _fields.Begin(2);
        Write(1, error);
        _fields.End();
    }

    internal override void BeginSteps() => _fields.Begin(1);

    // Writes into one of two maps, from step number to result or to error.
    internal override void WriteStep(int step, StepOutcome outcome)
    {
        if (outcome is { Error: null, Result: null })
        {
            return;
        }

        _fields.Begin(outcome.Error is null ? 1 : 2);
        _fields.WriteNumber(1, (ulong)step);
        if (outcome.Error is { } error)
        {
            Write(2, error);
        }
        else
        {
            Write(2, outcome.Result!, outcome.WantsRows);
        }

        _fields.End();
    }

    internal override void EndSteps() => _fields.End();

    internal override void WriteDescription(SqlDescription description)
    {
        _fields.Begin(1);
        foreach (string? name in description.Parameters)
        {
            _fields.Begin(1);
            _fields.WriteText(1, name);
            _fields.End();
        }

        Write(2, description.Columns);
        _fields.WriteNumber(3, description.IsExplain ? 1UL : 0);
        _fields.WriteNumber(4, description.IsReadOnly ? 1UL : 0);
        _fields.End();
    }

    internal override void WriteAutocommit(bool isAutocommit) => _fields.WriteNumber(1, isAutocommit ? 1UL : 0);

    internal override void BeginEntries()
    {
        // Nothing to write: the entries are a repeated field.
    }

    internal override void WriteEntry(in HranaEntry entry)
    {
        _fields.Begin(1);
        WriteFields(entry);
        _fields.End();
    }

    internal override void EndEntries(bool isDone) => _fields.WriteNumber(2, isDone ? 1UL : 0);

    internal override void WriteCursor(string? baton)
    {
        _fields.Begin();
        _fields.WriteText(1, baton);
        _fields.End();
    }

    internal override void WriteCursorEntry(in HranaEntry entry)
    {
        _fields.Begin();
        WriteFields(entry);
        _fields.End();
    }

    public override void Dispose()
    {
        // Nothing to release.
    }

    protected override void WriteResult(SqlResult result, bool wantsRows) => Write(1, result, wantsRows);

    private void WriteFields(in HranaEntry entry)
    {
        if (entry.Outcome.Error is { } error)
        {
            _fields.Begin(3);
            _fields.WriteNumber(1, (ulong)entry.Step);
            Write(2, error);
            _fields.End();
        }
        else if (entry.Row == HranaEntry.Begin)
        {
            _fields.Begin(1);
            _fields.WriteNumber(1, (ulong)entry.Step);
            Write(2, entry.Outcome.Result is SqlRows rows ? rows.Columns : []);
            _fields.End();
        }
        else if (entry.Row == HranaEntry.End)
        {
            _fields.Begin(2);
            WriteChanges(1, entry.Outcome.Result!);
            _fields.End();
        }
        else
        {
            Write(4, ((SqlRows)entry.Outcome.Result!)[entry.Row]);
        }
    }

    private void Write(int field, HranaError error)
    {
        _fields.Begin(field);
        WriteError(error);
        _fields.End();
    }

    private void Write(int field, SqlResult result, bool wantsRows)
    {
        _fields.Begin(field);
        if (result is SqlRows rows)
        {
            Write(1, rows.Columns);
            for (int row = 0; row < rows.Count && wantsRows; row++)
            {
                Write(2, rows[row]);
            }
        }

        WriteChanges(3, result);
        _fields.End();
    }

    private void WriteChanges(int field, SqlResult result)
    {
        (long affected, long? rowId) = ChangesOf(result);
        _fields.WriteNumber(field, (ulong)affected);
        if (rowId is { } last)
        {
            _fields.WriteSigned(field + 1, last);
        }
    }

    private void Write(int field, IReadOnlyList<SqlColumn> columns)
    {
        foreach (SqlColumn column in columns)
        {
            _fields.Begin(field);
            _fields.WriteText(1, column.Name);
            _fields.WriteText(2, column.DeclaredType.Length > 0 ? column.DeclaredType : null);
            _fields.End();
        }
    }

    private void Write(int field, ReadOnlySpan<SqlValue> row)
    {
        _fields.Begin(field);
        foreach (SqlValue value in row)
        {
            Write(value);
        }

        _fields.End();
    }

    // A value is a message with one field, whose key takes one byte.
    private void Write(in SqlValue value)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Integer:
                _fields.Begin(1, 1 + ProtobufWriter.SizeOfSigned(value.Integer));
                _fields.WriteSigned(2, value.Integer);
                break;
            case SqlValueKind.Real:
                _fields.Begin(1, 1 + sizeof(double));
                _fields.WriteDouble(3, value.Real);
                break;
            case SqlValueKind.Text:
                Write(4, Utf8.IsValid(value.Bytes.Span) ? value.Bytes.Span : Encoding.UTF8.GetBytes(value.Text));
                break;
            case SqlValueKind.Blob:
                Write(5, value.Bytes.Span);
                break;
            default:
                _fields.Begin(1, 2);
                _fields.WriteEmpty(1);
                break;
        }
    }

    private void Write(int field, ReadOnlySpan<byte> bytes)
    {
        _fields.Begin(1, 1L + ProtobufWriter.SizeOf((ulong)bytes.Length) + bytes.Length);
        _fields.WriteBytes(field, bytes);
    }
}
