namespace Graft.Sqlite;

/// <summary>A SQLite connection. Use from one thread at a time.</summary>
internal sealed unsafe class SqliteConnection : IDisposable
{
    private const uint Persistent = 1;
    private const int ConfigureNoCheckpointOnClose = 1006;
    private const int ConfigureDefensive = 1010;
    private const int DeferredForeignKeys = 10;
    private const int ConfigureQuotedTextInQueries = 1013;
    private const int ConfigureQuotedTextInSchema = 1014;

    // SQLITE_QueryFlattener, SQLITE_CountOfView and SQLITE_PushDown in sqliteInt.h. The values are the same from 3.35
    // to 3.53.
    private const int MergingOfViews = 0x0001 | 0x0200 | 0x1000;

    private readonly Func<string?, SqliteConnection> _openAnother;
    private readonly Lock _secondGate = new();
    private Action? _closed;
    private SqliteConnection? _second;
    private nint _handle;
    private Exception? _callbackFailure;
    private bool _hasAnsweredJournalMode;

    private SqliteConnection(
        SqliteLibrary library,
        nint handle,
        Func<string?, SqliteConnection> openAnother,
        Action? closed
    ) => (Library, _handle, _openAnother, _closed) = (library, handle, openAnother, closed);

    internal SqliteLibrary Library { get; }

    /// <summary>The extensions that were added to the connection.</summary>
    internal ExtensionSet Extensions { get; set; } = ExtensionSet.None;

    /// <summary>The native handle.</summary>
    /// <exception cref="ObjectDisposedException">The connection is closed.</exception>
    internal nint Handle => _handle != 0 ? _handle : throw new ObjectDisposedException(nameof(SqliteConnection));

    /// <summary>The time zone for local time in statements; null if using local time is an error.</summary>
    internal SqlTimeZone? TimeZone { get; set; } = SqlTimeZone.Utc;

    /// <summary>The flag that a writer's progress handler checks; null if the connection is never stopped.</summary>
    internal StopFlag? Stop { get; set; }

    /// <summary>Charges the running statement, and returns whether it may continue; null if unlimited.</summary>
    internal Func<long, bool>? TryPay { get; set; }

    /// <summary>Whether a statement has used local time.</summary>
    internal bool HasUsedLocalTime { get; set; }

    /// <summary>Whether the connection only runs queries, whose results are never replicated.</summary>
    internal bool IsQueryOnly { get; set; }

    /// <summary>
    /// Whether a callback has thrown during the current call to SQLite (see <see cref="CallbackGuard"/>).
    /// </summary>
    internal bool HasCallbackFailure => _callbackFailure is not null;

    /// <summary>SQLite's error message for the last failed call, and why a name in it was excluded.</summary>
    internal string Message => Extensions.Explain(SqliteLibrary.Text(Library.ErrorMessage(Handle)));

    /// <summary>The full path from which SQLite derives the names of the WAL and the journal.</summary>
    internal string FileName
    {
        get
        {
            fixed (byte* main = "main\0"u8)
            {
                return SqliteLibrary.Text(Library.DatabaseFileName(Handle, main));
            }
        }
    }

    /// <summary>Whether no transaction is open.</summary>
    internal bool IsAutocommit => Library.GetAutocommit(Handle) != 0;

    /// <summary>
    /// Whether the connection holds a snapshot of the database, even without an explicit transaction.
    /// </summary>
    internal bool IsReading => Library.TransactionState(Handle, null) != 0;

    /// <summary>Opens a database file.</summary>
    /// <param name="library">The SQLite library.</param>
    /// <param name="path">The file's path.</param>
    /// <param name="flags">The open flags.</param>
    /// <param name="vfs">The name of a VFS; null for the default.</param>
    /// <param name="closed">Called after the connection is closed.</param>
    /// <exception cref="SqliteException">The file could not be opened. The message includes the path.</exception>
    internal static SqliteConnection Open(
        SqliteLibrary library,
        string path,
        OpenFlags flags,
        string? vfs,
        Action? closed = null
    )
    {
        nint handle;
        int code;
        fixed (
            byte* name = SqliteLibrary.Terminated(path),
                vfsName = vfs is null ? null : SqliteLibrary.Terminated(vfs)
        )
        {
            code = library.OpenV2(name, &handle, (int)flags, vfsName);
        }

        if (code != ResultCode.Ok)
        {
            string reason =
                handle == 0
                    ? SqliteLibrary.Text(library.ErrorText(code))
                    : SqliteLibrary.Text(library.ErrorMessage(handle));
            library.CloseV2(handle);
            throw new SqliteException(code, $"SQLite couldn't open '{path}': {reason}.");
        }

        library.ExtendedResultCodes(handle, 1);

        // Treat a double-quoted word as a string if there is no such column. That is SQLite's default, but some builds
        // disable it.
        library.Configure(handle, ConfigureQuotedTextInQueries, 1);
        library.Configure(handle, ConfigureQuotedTextInSchema, 1);
        return new SqliteConnection(library, handle, OpenAnother, closed);

        // A temporary database is writable even if this connection isn't.
        SqliteConnection OpenAnother(string? other) =>
            other is null
                ? Open(library, path, flags, vfs)
                : Open(library, other, (flags & ~OpenFlags.ReadOnly) | OpenFlags.ReadWrite, vfs);
    }

    /// <summary>Opens an empty in-memory database.</summary>
    internal static SqliteConnection OpenInMemory(SqliteLibrary library) =>
        Open(library, ":memory:", OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex, vfs: null);

    /// <summary>Whether there are outstanding deferred foreign key violations.</summary>
    internal bool HasOpenForeignKeys()
    {
        int current;
        int highest;
        Library.DatabaseStatus(Handle, DeferredForeignKeys, &current, &highest, 0);
        return current > 0;
    }

    /// <summary>Adds an action to those that run once the connection is closed.</summary>
    internal void AfterClose(Action action) => _closed += action;

    /// <summary>Prevents SQLite from checkpointing and deleting the WAL if this connection closes last.</summary>
    internal void DisableCheckpointOnClose() => Library.Configure(Handle, ConfigureNoCheckpointOnClose, 1);

    /// <summary>Closes the connection. All its statements must already be finalized.</summary>
    public void Dispose()
    {
        if (_handle != 0)
        {
            Library.CloseV2(_handle);
            _handle = 0;
            _closed?.Invoke();
        }
    }

    /// <summary>
    /// Runs a function on a second connection to the same file, which is allowed to edit the schema directly.
    /// </summary>
    /// <param name="operation">
    /// The function to run. The second connection stays open until the function returns, sees the committed state, and
    /// does not wait for other processes' locks.
    /// </param>
    /// <exception cref="SqliteException">The file could not be reopened, or the function failed.</exception>
    internal T WithSecond<T>(Func<SqliteConnection, T> operation)
    {
        using SqliteConnection second = _openAnother(null);
        second.TimeZone = TimeZone;
        second.DisableCheckpointOnClose();
        Library.Configure(second.Handle, ConfigureDefensive, 0);
        second.Execute($"PRAGMA trusted_schema={Scalar("PRAGMA trusted_schema")}");
        SetSecond(second);
        try
        {
            return operation(second);
        }
        finally
        {
            SetSecond(null);
        }
    }

    /// <summary>Opens an empty database that is deleted when it is closed.</summary>
    internal SqliteConnection OpenTemporary()
    {
        SqliteConnection temporary = _openAnother("");
        Library.Configure(temporary.Handle, ConfigureDefensive, 0);
        return temporary;
    }

    /// <summary>
    /// Interrupts the running statement, on this connection or on the second one of <see cref="WithSecond"/>.
    /// Thread-safe while this connection is open.
    /// </summary>
    internal void Interrupt()
    {
        Library.Interrupt(Handle);
        lock (_secondGate)
        {
            if (_second is { } second)
            {
                Library.Interrupt(second.Handle);
            }
        }
    }

    /// <summary>Makes the running statement and all later statements of clients fail. Thread-safe while open.</summary>
    internal void Abandon()
    {
        var stop = new StopFlag();
        stop.Set();
        Stop = stop;

        // SQLite notices an interrupt only between rows, but checks this limit at each match (likeFunc in func.c).
        const int LikePatternLength = 8;
        SetLimit(LikePatternLength, 0);
        Interrupt();
    }

    /// <summary>Call between statements, because short ones never reach the progress handler.</summary>
    /// <exception cref="SqliteException"><see cref="Stop"/> is set.</exception>
    internal void ThrowIfStopped()
    {
        if (Stop is { IsSet: true })
        {
            throw new SqliteException(ResultCode.Interrupt, "interrupted");
        }
    }

    private void SetSecond(SqliteConnection? second)
    {
        lock (_secondGate)
        {
            _second = second;
        }
    }

    /// <summary>Sets one of SQLite's run-time limits (https://sqlite.org/c3ref/limit.html).</summary>
    internal void SetLimit(int limit, int value) => Library.Limit(Handle, limit, value);

    /// <summary>Empties the page cache. Changed pages are spilled, as they are when the cache is full.</summary>
    /// <exception cref="SqliteException">A changed page could not be written.</exception>
    internal void ReleasePages()
    {
        int code = Library.FlushCache(Handle);
        Library.ReleaseMemory(Handle);
        if (ResultCode.Primary(code) is not (ResultCode.Ok or ResultCode.Busy))
        {
            throw new SqliteException(code, SqliteLibrary.Text(Library.ErrorText(code)));
        }
    }

    /// <summary>Sets the maximum length of a string, blob or row.</summary>
    internal void LimitValues(int bytes) => Library.Limit(Handle, 0, bytes);

    /// <summary>
    /// Whether statements prepared from now on evaluate each view and subquery separately, so that no outer predicate
    /// runs on rows that the view filters out. Otherwise SQLite flattens them into the outer query where that is
    /// faster.
    /// </summary>
    internal bool KeepsViewsApart
    {
        get;
        set
        {
            if (field != value)
            {
                field = value;
                Library.DisableOptimizations(Handle, value ? MergingOfViews : 0);
            }
        }
    }

    /// <summary>Prepares the first statement of an SQL text.</summary>
    /// <param name="sql">UTF-8 with no NUL except at the end (<see cref="SqliteLibrary.Preparable"/>).</param>
    /// <param name="keep">Whether the statement will be reused often.</param>
    /// <param name="statement">The statement; null if the text consists only of whitespace and comments.</param>
    /// <param name="used">The number of bytes consumed.</param>
    /// <returns>The SQLite result code. <see cref="Message"/> has the error message.</returns>
    /// <exception cref="SqliteException">A callback failed for a reason that is local to this node.</exception>
    internal int TryPrepare(ReadOnlySpan<byte> sql, bool keep, out SqliteStatement? statement, out int used)
    {
        nint prepared;
        int code;

        // With STAT4, SQLite evaluates constant expressions while planning, including local times.
        SqliteConnection? outside = LocalTime.CurrentConnection;
        LocalTime.CurrentConnection = this;
        _hasAnsweredJournalMode = false;
        fixed (byte* text = sql)
        {
            byte* tail;
            code = Library.PrepareV3(Handle, text, sql.Length, keep ? Persistent : 0, &prepared, &tail);
            used = sql.IsEmpty || tail == null ? sql.Length : (int)(tail - text);
        }

        LocalTime.CurrentConnection = outside;
        if (HasCallbackFailure)
        {
            Library.FinalizeStatement(prepared);
            throw TakeCallbackFailure();
        }

        statement =
            prepared == 0 ? null : new SqliteStatement(this, prepared) { IsJournalModeOfVfs = _hasAnsweredJournalMode };
        return code;
    }

    /// <summary>Called by a VFS that answers a <c>PRAGMA journal_mode</c> while SQLite compiles the pragma.</summary>
    /// <returns>A copy of the mode, which SQLite will free; null if SQLite is out of memory.</returns>
    internal byte* AnswerJournalMode(ReadOnlySpan<byte> mode)
    {
        _hasAnsweredJournalMode = true;
        byte* copy = Library.Allocate(mode.Length + 1);
        if (copy != null)
        {
            mode.CopyTo(new Span<byte>(copy, mode.Length));
            copy[mode.Length] = 0;
        }

        return copy;
    }

    /// <summary>Prepares one of Graft's own statements.</summary>
    /// <exception cref="SqliteException">SQLite rejected the statement.</exception>
    internal SqliteStatement Prepare(string sql)
    {
        int code = TryPrepare(NameText.Bytes(sql), keep: true, out SqliteStatement? statement, out _);
        return code == ResultCode.Ok && statement is not null ? statement : throw Failed(code);
    }

    /// <summary>Prepares one of Graft's own statements that may be invalid for the client's schema.</summary>
    /// <returns>Null if the statement is invalid; <see cref="Message"/> then has the reason.</returns>
    /// <exception cref="SqliteException">SQLite failed for another reason.</exception>
    internal SqliteStatement? PrepareIfValid(string sql)
    {
        int code = TryPrepare(NameText.Bytes(sql), keep: false, out SqliteStatement? statement, out _);
        return ResultCode.Primary(code) is ResultCode.Ok or ResultCode.Error ? statement : throw Failed(code);
    }

    /// <summary>Runs all statements of one of Graft's own SQL texts, discarding any rows.</summary>
    /// <exception cref="SqliteException">A statement failed.</exception>
    internal void Execute(string sql) => Execute(NameText.Bytes(sql));

    /// <inheritdoc cref="Execute(string)"/>
    internal void Execute(ReadOnlySpan<byte> sql)
    {
        ReadOnlySpan<byte> rest = SqliteLibrary.Preparable(sql);
        while (!rest.IsEmpty && rest[0] != 0)
        {
            int code = TryPrepare(rest, keep: false, out SqliteStatement? statement, out int used);
            using (statement)
            {
                if (code != ResultCode.Ok)
                {
                    throw Failed(code);
                }

                statement?.Run();
            }

            rest = rest[used..];
        }
    }

    /// <summary>
    /// Returns the first column of the first row as a string; null if there is no row or the value is NULL.
    /// </summary>
    /// <exception cref="SqliteException">The statement failed.</exception>
    internal string? Scalar(string sql)
    {
        using SqliteStatement statement = Prepare(sql);
        return statement.StepOrThrow() && statement.Type(0) != SqlValueKind.Null
            ? NameText.Of(statement.Bytes(0))
            : null;
    }

    /// <summary>Stores the first exception of a callback until SQLite returns.</summary>
    internal void RecordCallbackFailure(Exception exception) => _callbackFailure ??= exception;

    /// <summary>
    /// Clears the stored exception, and wraps it in one that no caller can mistake for a replicated result.
    /// </summary>
    internal SqliteException TakeCallbackFailure()
    {
        Exception cause = _callbackFailure!;
        _callbackFailure = null;
        return new SqliteException(
            cause is OutOfMemoryException ? ResultCode.NoMemory : ResultCode.Internal,
            $"A callback from SQLite failed on this node with {cause.GetType().Name}: {cause.Message}",
            cause
        );
    }

    /// <summary>Creates the exception for a call that has just failed.</summary>
    internal SqliteException Failed(int code) => new(code, $"{Message} (SQLite {Library.Version}, code {code})");
}
