using System.Buffers;

namespace Graft.Sqlite;

/// <summary>A prepared statement. Like its connection, it must be used from one thread at a time.</summary>
internal sealed unsafe class SqliteStatement(SqliteConnection connection, nint handle) : IDisposable
{
    private const int VirtualMachineSteps = 4;
    private const int Recompilations = 5;

    // SQLite finds each name with a linear search, so the names of more parameters are read from the text instead.
    private const int SearchedParametersMax = 256;
    private const int BytesPerParameter = 128;

    private readonly SqliteLibrary _library = connection.Library;
    private nint _handle = handle;
    private byte[]? _parameterNames;

    /// <summary>The number of result columns; zero if the statement returns no rows.</summary>
    internal int ColumnCount => _library.ColumnCount(_handle);

    /// <summary>The number of parameters, which is the highest parameter index.</summary>
    internal int ParameterCount => _library.ParameterCount(_handle);

    /// <summary>
    /// The parameters' names in order, each without its prefix character and followed by a NUL. A positional
    /// parameter's name is empty.
    /// </summary>
    internal ReadOnlyMemory<byte> ParameterNames => _parameterNames ??= ReadParameterNames();

    /// <summary>
    /// Whether the statement makes no direct change to the database. <c>BEGIN</c>, <c>ATTACH</c> and settings also
    /// count as read-only.
    /// </summary>
    internal bool IsReadOnly => _library.IsReadOnly(_handle) != 0;

    internal bool IsExplain => _library.IsExplain(_handle) != 0;

    /// <summary>Whether the statement begins with <c>EXPLAIN QUERY PLAN</c>.</summary>
    internal bool IsQueryPlan => _library.IsExplain(_handle) == 2;

    /// <summary>
    /// Whether this is a <c>PRAGMA journal_mode</c> that the VFS answers. SQLite names the column of such a pragma
    /// after its value (<c>sqlite3Pragma</c> in pragma.c), so <see cref="Name"/> restores the usual name.
    /// </summary>
    internal bool IsJournalModeOfVfs { get; init; }

    /// <summary>The statement's SQL text, valid until the statement is disposed.</summary>
    internal ReadOnlySpan<byte> Sql => SqliteLibrary.Span(_library.StatementText(_handle));

    /// <summary>
    /// The steps taken since <see cref="ResetSteps"/>, including triggers but not the inner statements of virtual
    /// tables.
    /// </summary>
    /// <remarks>The counter is an unsigned 32-bit value, which SQLite returns as an <c>int</c>.</remarks>
    internal long Steps => unchecked((uint)_library.StatementStatus(_handle, VirtualMachineSteps, 0));

    public void Dispose()
    {
        _library.FinalizeStatement(_handle);
        _handle = 0;
    }

    /// <summary>Whether a <c>sqlite3_stmt</c> pointer that SQLite passes to a callback is this statement.</summary>
    internal bool Is(nint statement) => statement == _handle;

    internal void ResetSteps() => _library.StatementStatus(_handle, VirtualMachineSteps, 1);

    /// <summary>Returns whether SQLite has recompiled the statement since the last call.</summary>
    internal bool TakeRecompiled() => _library.StatementStatus(_handle, Recompilations, 1) != 0;

    /// <summary>Runs the statement to its next row.</summary>
    /// <returns><see cref="ResultCode.Row"/>, <see cref="ResultCode.Done"/> or an extended error code.</returns>
    /// <exception cref="SqliteException">A callback failed for a reason that is local to this node.</exception>
    internal int Step()
    {
        // Graft's SQL functions may run a nested statement, so restore the outer statement's connection afterwards.
        SqliteConnection? outside = LocalTime.CurrentConnection;
        LocalTime.CurrentConnection = connection;
        int code = _library.Step(_handle);
        LocalTime.CurrentConnection = outside;
        if (connection.HasCallbackFailure)
        {
            Reset();
            throw connection.TakeCallbackFailure();
        }

        return code;
    }

    /// <summary>Resets the statement and clears its bindings.</summary>
    internal void Reset()
    {
        // Clearing the statement cache may finalize a client's statement that the caller is still processing.
        if (_handle == 0)
        {
            return;
        }

        _library.Reset(_handle);
        _library.ClearBindings(_handle);
    }

    /// <summary>Runs one of Graft's own statements to its next row.</summary>
    /// <exception cref="SqliteException">The statement failed and has been reset.</exception>
    internal bool StepOrThrow()
    {
        int code = Step();
        if (code is ResultCode.Row or ResultCode.Done)
        {
            return code == ResultCode.Row;
        }

        SqliteException exception = connection.Failed(code);
        Reset();
        throw exception;
    }

    /// <summary>Runs one of Graft's own statements to completion, discarding any rows.</summary>
    /// <exception cref="SqliteException">The statement failed and has been reset.</exception>
    internal void Run()
    {
        while (StepOrThrow()) { }

        Reset();
    }

    /// <summary>
    /// Returns a parameter's name with its prefix character, such as <c>:a</c> or <c>?2</c>; null for a bare <c>?</c>.
    /// </summary>
    internal string? FullParameterName(int position)
    {
        ReadOnlySpan<byte> name = SqliteLibrary.Span(_library.ParameterName(_handle, position));
        return name.IsEmpty ? null : System.Text.Encoding.UTF8.GetString(name);
    }

    /// <summary>Binds a value. Strings and blobs are copied.</summary>
    /// <returns>The SQLite result code.</returns>
    internal int Bind(int position, in SqlValue value)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Null:
                return _library.BindNull(_handle, position);
            case SqlValueKind.Integer:
                return _library.BindInt64(_handle, position, value.Integer);
            case SqlValueKind.Real:
                return _library.BindDouble(_handle, position, value.Real);
            case SqlValueKind.Zeros:
                return _library.BindZeroBlob(_handle, position, value.ZeroCount);
            default:
                return BindBytes(position, value.Bytes.Span, value.Kind == SqlValueKind.Text);
        }
    }

    /// <summary>Binds a native <c>sqlite3_value</c>, such as a function argument.</summary>
    internal int Bind(int position, nint value) => ThrowIfOutOfMemory(_library.BindValue(_handle, position, value));

    /// <summary>Binds a copy of a blob.</summary>
    internal int BindBlob(int position, ReadOnlySpan<byte> bytes) => BindBytes(position, bytes, isText: false);

    internal int BindText(int position, ReadOnlySpan<byte> bytes) => BindBytes(position, bytes, isText: true);

    internal int BindInteger(int position, long value) => _library.BindInt64(_handle, position, value);

    /// <summary>Returns the storage class of a column in the current row.</summary>
    internal SqlValueKind Type(int column) =>
        _library.ColumnType(_handle, column) switch
        {
            1 => SqlValueKind.Integer,
            2 => SqlValueKind.Real,
            3 => SqlValueKind.Text,
            4 => SqlValueKind.Blob,
            _ => SqlValueKind.Null,
        };

    /// <summary>Returns a column of the current row as a native value, valid until the next step.</summary>
    internal nint ValueHandle(int column) => _library.ColumnValue(_handle, column);

    internal long Integer(int column) => _library.ColumnInt64(_handle, column);

    internal double Real(int column) => _library.ColumnDouble(_handle, column);

    /// <summary>Returns the bytes of a string or blob in the current row, valid until the next step.</summary>
    internal ReadOnlySpan<byte> Bytes(int column) => Bytes(column, Type(column));

    /// <summary>Like <see cref="Bytes(int)"/>, for a column whose <see cref="Type"/> is known.</summary>
    internal ReadOnlySpan<byte> Bytes(int column, SqlValueKind kind)
    {
        // Don't read a blob as text: SQLite would append a NUL and might reallocate the buffer.
        byte* bytes =
            kind == SqlValueKind.Blob ? _library.ColumnBlob(_handle, column) : _library.ColumnText(_handle, column);
        if (bytes == null)
        {
            // Only the error code distinguishes NULL from a failed conversion
            // (https://sqlite.org/c3ref/column_blob.html).
            ThrowIfOutOfMemory(_library.ExtendedErrorCode(connection.Handle));
        }

        return new ReadOnlySpan<byte>(bytes, _library.ColumnBytes(_handle, column));
    }

    /// <summary>Returns a copy of a column in the current row.</summary>
    internal SqlValue Value(int column) =>
        Type(column) switch
        {
            SqlValueKind.Integer => SqlValue.FromInteger(Integer(column)),
            SqlValueKind.Real => SqlValue.FromReal(Real(column)),
            SqlValueKind.Text => SqlValue.FromText(Bytes(column).ToArray()),
            SqlValueKind.Blob => SqlValue.FromBlob(Bytes(column).ToArray()),
            _ => SqlValue.Null,
        };

    internal ReadOnlySpan<byte> Name(int column) =>
        IsJournalModeOfVfs && !IsExplain ? "journal_mode"u8 : SqliteLibrary.Span(_library.ColumnName(_handle, column));

    internal ReadOnlySpan<byte> DeclaredType(int column) =>
        SqliteLibrary.Span(_library.ColumnDeclaredType(_handle, column));

    /// <summary>
    /// Returns the table that a column comes from; empty for an expression, or if the library was built without column
    /// metadata.
    /// </summary>
    internal ReadOnlySpan<byte> Table(int column) =>
        _library.ColumnTable == null ? default : SqliteLibrary.Span(_library.ColumnTable(_handle, column));

    // Returns the range of each parameter's name, which is empty for a positional parameter.
    private static Range[] FindParameterNames(ReadOnlySpan<byte> sql, int count)
    {
        using HeapLimit.Reservation reservation = HeapLimit.ForStatement(
            (2L * sql.Length) + (BytesPerParameter * count)
        );
        var ranges = new Range[count];
        var numbers = new ParameterNumbers();
        var tokens = new SqlCursor(sql);
        while (tokens.Next())
        {
            if (tokens.Kind == SqlTokenKind.Parameter && numbers.Add(tokens.Text) && numbers.Count <= count)
            {
                ranges[numbers.Count - 1] = tokens.Start..tokens.End;
            }
        }

        return ranges;
    }

    private byte[] ReadParameterNames()
    {
        int count = ParameterCount;
        ReadOnlySpan<byte> sql = count > SearchedParametersMax ? Sql : default;
        Range[]? ranges = sql.IsEmpty ? null : FindParameterNames(sql, count);
        var names = new ArrayBufferWriter<byte>();
        for (int position = 1; position <= count; position++)
        {
            ReadOnlySpan<byte> name = ranges is null
                ? SqliteLibrary.Span(_library.ParameterName(_handle, position))
                : sql[ranges[position - 1]];
            using HeapLimit.Reservation reservation = HeapLimit.ForStatement(
                name.Length < names.FreeCapacity ? 0 : 3L * (names.WrittenCount + name.Length)
            );
            names.Write(name.IsEmpty || name[0] == (byte)'?' ? default : name[1..]);
            names.Write("\0"u8);
        }

        return names.WrittenSpan.ToArray();
    }

    private int BindBytes(int position, ReadOnlySpan<byte> bytes, bool isText)
    {
        // A null pointer would bind NULL, so an empty value needs a valid address.
        byte placeholder = 0;
        fixed (byte* pinned = bytes)
        {
            byte* address = bytes.IsEmpty ? &placeholder : pinned;
            return ThrowIfOutOfMemory(
                isText
                    ? _library.BindText(_handle, position, address, bytes.Length, SqliteLibrary.Transient)
                    : _library.BindBlob(_handle, position, address, bytes.Length, SqliteLibrary.Transient)
            );
        }
    }

    // If SQLite has no memory to copy a value, the value becomes NULL, and the statement would silently use that NULL.
    private int ThrowIfOutOfMemory(int code) => code == ResultCode.NoMemory ? throw connection.Failed(code) : code;
}
