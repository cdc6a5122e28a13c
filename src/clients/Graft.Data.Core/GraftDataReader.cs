using System.Collections;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Graft.Client;

namespace Graft.Data;

/// <summary>Reads the rows that a command returns. Values are converted as in <c>Microsoft.Data.Sqlite</c>.</summary>
#pragma warning disable CA1010 // Like every DbDataReader, it enumerates untyped rows.
public sealed class GraftDataReader : DbDataReader
#pragma warning restore CA1010
{
    private readonly GraftConnection _connection;
    private readonly ResultCursor _cursor;
    private readonly Func<GraftDataReader, Task> _closed;
    private readonly CommandBehavior _behavior;
    private int? _recordsAffected;

    internal GraftDataReader(
        GraftConnection connection,
        ResultCursor cursor,
        CommandBehavior behavior,
        Func<GraftDataReader, Task> closed
    ) => (_connection, _cursor, _behavior, _closed) = (connection, cursor, behavior, closed);

    /// <summary>
    /// Set by a data adapter, and creates the check for the result with an index. <see cref="GetFieldType"/> then
    /// describes the whole column, as the adapter assumes, instead of one value.
    /// </summary>
    internal Func<int, FillCheck?>? CreateFillCheck { get; set; }

    /// <inheritdoc/>
    public override int Depth => 0;

    /// <inheritdoc/>
    public override int FieldCount => Open().Rows?.FieldCount ?? 0;

    /// <inheritdoc/>
    public override bool HasRows => _cursor.Rows?.HasRows ?? false;

    /// <inheritdoc/>
    public override bool IsClosed => _recordsAffected is not null;

    /// <summary>Gets the number of rows changed so far, or −1 if only queries have run.</summary>
    public override int RecordsAffected => _recordsAffected ?? _cursor.RowsAffected;

    /// <inheritdoc/>
    public override object this[int ordinal] => GetValue(ordinal);

    /// <inheritdoc/>
    public override object this[string name] => GetValue(GetOrdinal(name));

    /// <inheritdoc/>
    public override bool Read() =>
        Open().Rows?.MoveNext() == true || SyncOverAsync.Wait(() => _cursor.ReadAsync(CancellationToken.None));

    /// <inheritdoc/>
    public override Task<bool> ReadAsync(CancellationToken cancellationToken) =>
        IsCancelled(cancellationToken)
            ? Task.FromCanceled<bool>(cancellationToken)
            : SyncOverAsync.RunAsync(() => Open().ReadAsync(cancellationToken));

    /// <inheritdoc/>
    public override bool NextResult() => SyncOverAsync.Wait(() => Open().NextResultAsync(CancellationToken.None));

    /// <inheritdoc/>
    public override Task<bool> NextResultAsync(CancellationToken cancellationToken) =>
        IsCancelled(cancellationToken)
            ? Task.FromCanceled<bool>(cancellationToken)
            : SyncOverAsync.RunAsync(() => Open().NextResultAsync(cancellationToken));

    /// <inheritdoc/>
    public override void Close() => SyncOverAsync.Wait(CloseAsync);

    /// <inheritdoc/>
    public override async Task CloseAsync()
    {
        CallerContext.Leave();
        if (IsClosed)
        {
            return;
        }

        await _cursor.SkipBufferedAsync();
        _recordsAffected = _cursor.RowsAffected;
        await _cursor.DisposeAsync();
        await _closed(this);
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        await CloseAsync();
        await base.DisposeAsync();
    }

    /// <inheritdoc/>
    public override IEnumerator GetEnumerator() => new DbEnumerator(this, closeReader: false);

    /// <inheritdoc/>
    public override string GetName(int ordinal) => Rows().GetName(ordinal);

    /// <inheritdoc/>
    public override int GetOrdinal(string name) => Rows().GetOrdinal(name);

    /// <summary>
    /// Returns a column's declared type without its size. For an expression, returns the type of the current value.
    /// </summary>
    /// <param name="ordinal">The zero-based column ordinal.</param>
    public override string GetDataTypeName(int ordinal) => Rows().GetDataTypeName(ordinal);

    /// <summary>
    /// Returns the type of a column's current value. For NULL, returns the type of the last non-null value that this
    /// method inspected in the column, or else infers the type from the column's declaration.
    /// </summary>
    /// <param name="ordinal">The zero-based column ordinal.</param>
    [return: DynamicallyAccessedMembers(
        DynamicallyAccessedMemberTypes.PublicProperties | DynamicallyAccessedMemberTypes.PublicFields
    )]
    public override Type GetFieldType(int ordinal) =>
        CreateFillCheck is not null ? ResultRows.TypeOf(Profile().CommonKind(ordinal)) : Rows().GetFieldType(ordinal);

    /// <inheritdoc/>
    public override bool IsDBNull(int ordinal) => Rows().IsDBNull(ordinal);

    /// <inheritdoc/>
    public override bool GetBoolean(int ordinal) => Rows().GetFieldValue<bool>(ordinal);

    /// <inheritdoc/>
    public override byte GetByte(int ordinal) => Rows().GetFieldValue<byte>(ordinal);

    /// <inheritdoc/>
    public override char GetChar(int ordinal) => Rows().GetChar(ordinal);

    /// <inheritdoc/>
    public override short GetInt16(int ordinal) => Rows().GetFieldValue<short>(ordinal);

    /// <inheritdoc/>
    public override int GetInt32(int ordinal) => Rows().GetFieldValue<int>(ordinal);

    /// <inheritdoc/>
    public override long GetInt64(int ordinal) => Rows().GetInt64(ordinal);

    /// <inheritdoc/>
    public override float GetFloat(int ordinal) => (float)Rows().GetDouble(ordinal);

    /// <inheritdoc/>
    public override double GetDouble(int ordinal) => Rows().GetDouble(ordinal);

    /// <inheritdoc/>
    public override decimal GetDecimal(int ordinal) => Rows().GetDecimal(ordinal);

    /// <inheritdoc/>
    public override Guid GetGuid(int ordinal) => Rows().GetGuid(ordinal);

    /// <inheritdoc/>
    public override string GetString(int ordinal) => Rows().GetString(ordinal);

    /// <summary>Returns a column's value as a date and time, converted from text or from a Julian day number.</summary>
    /// <param name="ordinal">The zero-based column ordinal.</param>
    public override DateTime GetDateTime(int ordinal) => Rows().GetDateTime(ordinal);

    /// <summary>
    /// Returns a column's value as a date and time with a UTC offset, which is zero if none is stored.
    /// </summary>
    /// <param name="ordinal">The zero-based column ordinal.</param>
    public DateTimeOffset GetDateTimeOffset(int ordinal) => Rows().GetDateTimeOffset(ordinal);

    /// <summary>Returns a column's value as a time span, converted from text or from a number of days.</summary>
    /// <param name="ordinal">The zero-based column ordinal.</param>
    public TimeSpan GetTimeSpan(int ordinal) => Rows().GetTimeSpan(ordinal);

    /// <inheritdoc/>
    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        Rows().GetBytes(ordinal, dataOffset, buffer, bufferOffset, length);

    /// <inheritdoc/>
    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        Rows().GetChars(ordinal, dataOffset, buffer, bufferOffset, length);

    /// <inheritdoc/>
    public override Stream GetStream(int ordinal) => Rows().GetStream(ordinal);

    /// <inheritdoc/>
    public override TextReader GetTextReader(int ordinal) => Rows().GetTextReader(ordinal);

    /// <inheritdoc/>
    public override T GetFieldValue<T>(int ordinal) => Rows().GetFieldValue<T>(ordinal);

    /// <inheritdoc/>
    public override object GetValue(int ordinal) => Rows().GetValue(ordinal);

    /// <inheritdoc/>
    public override int GetValues(object[] values)
    {
        ArgumentNullException.ThrowIfNull(values);
        ResultRows rows = Rows();
        int count = Math.Min(rows.FieldCount, values.Length);
        for (int ordinal = 0; ordinal < count; ordinal++)
        {
            values[ordinal] = rows.GetValue(ordinal);
            if (
                rows.Profile is { IsSample: true } sample
                && FillCheck.IsLossy(values[ordinal], ResultRows.TypeOf(sample.CommonKind(ordinal)))
            )
            {
                throw new InvalidCastException(
                    $"A value in the column '{rows.GetName(ordinal)}' doesn't fit the type in the schema table. To "
                        + "load rows, run the command without CommandBehavior.SchemaOnly."
                );
            }
        }

        (rows.FillCheck ??= CreateFillCheck?.Invoke(_cursor.ResultIndex))?.Check(values);
        return count;
    }

    /// <summary>
    /// Returns metadata about the result's columns. This method queries the cluster for the source tables.
    /// </summary>
    /// <remarks>
    /// Each column's type can represent all of its values. To find that type, the method buffers up to about 64 MiB of
    /// the result, unless the command ran with <see cref="CommandBehavior.SchemaOnly"/>.
    /// </remarks>
    public override DataTable GetSchemaTable()
    {
        ResultRows rows = Rows();
        return SchemaTable.Of(_connection, _cursor.Sql, rows, Profile(), _behavior);
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close();
        }

        base.Dispose(disposing);
    }

    /// <summary>Cancels the wait for more rows. Called from another thread.</summary>
    internal void Cancel() => _cursor.Cancel();

    private ResultProfile Profile() =>
        Rows().Profile ??= SyncOverAsync.Wait(() =>
            _cursor.ProfileAsync(readsAhead: !_behavior.HasFlag(CommandBehavior.SchemaOnly))
        );

    // Never report cancellation for a command that has taken effect.
    private bool IsCancelled(CancellationToken cancellation) =>
        cancellation.IsCancellationRequested && !_cursor.HasWritten;

    private ResultCursor Open([CallerMemberName] string operation = "") =>
        IsClosed
            ? throw new InvalidOperationException($"Invalid attempt to call {operation} when reader is closed.")
            : _cursor;

    private ResultRows Rows([CallerMemberName] string operation = "") =>
        Open(operation).Rows ?? throw new InvalidOperationException("No data exists for the row/column.");
}
