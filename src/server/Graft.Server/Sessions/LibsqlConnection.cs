using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Adapts a <see cref="SqlConnection"/> to the requests of the libSQL protocol.</summary>
/// <inheritdoc cref="LocalBackend" path="/param"/>
internal sealed class LibsqlConnection(
    ISqlDatabase database,
    Caller caller,
    (string User, string Address) asker,
    ResponseMemoryLease? lease = null,
    ILockWaiter? waiter = null,
    DriverSettings? driver = null
) : ISqlConnection
{
    private readonly SqlConnection _connection = new(
        new LocalBackend(database, caller, asker, lease, waiter, driver),
        new ConnectionMemory()
    );

    private readonly MissingCopies _missingCopies = new();

    public bool IsAutocommit => !_connection.IsInTransaction;

    public bool IsAborted => _connection.IsAborted;

    public bool HasTemporary => Memory.State.HasTemporary;

    public bool IsClosing { get; set; }

    public bool MayClose { get; set; }

    public PortableState? Portable =>
        IsAutocommit && _missingCopies.IsEmpty && Memory.TimeLimit == TimeSpan.Zero ? PortableState.Of(Memory) : null;

    /// <summary>Accounts for the temporary objects; null for no limit.</summary>
    internal TemporaryMemoryLease? TemporaryLease { get; init; }

    /// <inheritdoc cref="SqlConnection.HasBegunOnNode"/>
    internal bool HasBegunOnNode => _connection.HasBegunOnNode;

    internal ConnectionMemory Memory => _connection.Memory;

    private ConnectionFuture AfterRequest => IsClosing ? ConnectionFuture.OneShot : ConnectionFuture.Continues;

    public async ValueTask<SqlAnswer> ExecuteAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        (int Item, SqlStatement Statement)[] split =
        [
            .. statements.SelectMany(static (text, item) => text.Split().Select(one => (item, one))),
        ];
        ConnectionStatement[] all = await PrepareAsync([.. split.Select(static each => each.Statement)], cancellation);
        var results = new List<SqlResult>();
        long steps = 0;
        int lastUse =
            MayClose && all.Any(static each => each.Info.CreatesTemporary)
                ? TemporaryUses.FindLast(
                    all.Select(static each => new ReadOnlyMemory<byte>(NameText.Bytes(each.Statement.Sql)))
                )
                : 0;
        try
        {
            for (int at = 0; at < all.Length && results is not [.., SqlFailure]; )
            {
                bool joins = !IsAutocommit || _connection.IsHeld || IsRebuild(all[at].Info, Memory.Pragmas);
                int end = at + CountJoined(all, at, joins);
                Memory.Future = end < all.Length ? ConnectionFuture.NeedsTemporary : AfterRequest;
                Memory.MayEnd = MayClose && end > lastUse;
                ExecutionOptions options = end > at + 1 ? ExecutionOptions.Atomic : ExecutionOptions.None;
                SqlAnswer answer = (await RunAsync(all[at..end], options, cancellation)).First;
                results.AddRange(
                    UpToError(answer).Select(result => result with { Item = split[at + result.Item].Item })
                );
                steps += answer.Steps;
                at = end;
            }

            if (_connection.IsHeld && results is [.., SqlFailure failure])
            {
                await _connection.AbortAsync();
                results[^1] = failure with { Message = $"{failure.Message}; {SqlConnection.HeldRolledBack}" };
            }

            return new SqlAnswer(results, steps, null);
        }
        finally
        {
            await (_connection.IsHeld && IsAutocommit ? _connection.DisposeAsync() : default);
        }
    }

    public async ValueTask<SqlAnswer> ExecuteAsOneAsync(
        IReadOnlyList<SqlStatement> statements,
        TransactionMode mode,
        CancellationToken cancellation
    )
    {
        if (!IsAutocommit)
        {
            throw new InvalidOperationException("Can't run an atomic batch while a transaction is open.");
        }

        (Memory.Future, Memory.MayEnd) = (AfterRequest, MayClose);
        PragmaFlags keys = Memory.Pragmas & PragmaFlags.ForeignKeysOff;
        ExecutionOptions options = mode switch
        {
            TransactionMode.Immediate => ExecutionOptions.Immediate,
            TransactionMode.ReadOnly => ExecutionOptions.ReadOnly,
            _ => ExecutionOptions.None,
        };
        SqlResponse response = await RunAsync(
            await PrepareAsync(statements, cancellation),
            ExecutionOptions.Atomic | options,
            cancellation
        );

        // The statements are one transaction, so their foreign key settings end with them.
        Memory.Pragmas = (Memory.Pragmas & ~(PragmaFlags.ForeignKeysOff | PragmaFlags.DeferForeignKeys)) | keys;
        SqlAnswer answer = response.First;
        return answer.Results.Any(static result => result is SqlFailure { Item: >= 0 }) || answer.FirstFailure is null
            ? new SqlAnswer([.. UpToError(answer)], answer.Steps, null)
            : new SqlAnswer([], answer.Steps, answer.FirstFailure);
    }

    public async IAsyncEnumerable<SqlResult> StreamAsync(
        SqlStatement statement,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        (Memory.Future, Memory.MayEnd) = (ConnectionFuture.Continues, MayClose);
        SqlResponse response = await RunAsync(
            await PrepareAsync([statement], cancellation),
            ExecutionOptions.Streamed,
            cancellation
        );
        await using RemainingChunks? rest = response.Rest;
        for (SqlAnswer? chunk = response.First; chunk is not null; )
        {
            foreach (SqlResult result in UpToError(chunk))
            {
                yield return result;
            }

            chunk = rest is null ? null : await rest.TakeAsync(cancellation);
        }
    }

    public ValueTask DisposeAsync()
    {
        TemporaryLease?.Update(null);
        return _connection.DisposeAsync();
    }

    public void ResumeFrom(PortableState state) => state.CopyTo(Memory);

    /// <inheritdoc cref="SqlConnection.BeginAsync"/>
    internal ValueTask<SqlFailure?> BeginAsync(TransactionMode mode, CancellationToken cancellation) =>
        _connection.BeginAsync(mode, cancellation);

    /// <inheritdoc cref="SqlConnection.AbortAsync"/>
    internal ValueTask AbortAsync() => _connection.AbortAsync();

    /// <summary>Divides a script into parts, each of which commits at most once, with its last statement.</summary>
    /// <param name="script">The script.</param>
    /// <param name="assumesForeignKeys">Whether to treat foreign keys as on until the script turns them off.</param>
    /// <returns>The sizes of the parts in bytes.</returns>
    internal IEnumerable<int> SplitAtCommits(ReadOnlyMemory<byte> script, bool assumesForeignKeys)
    {
        ConnectionStatement[] all = [.. SqlStatement.FromUtf8(script).Split().Select(ConnectionStatement.Of)];
        (PragmaFlags pragmas, bool isOpen, bool hasBegin) = (Memory.Pragmas, !IsAutocommit, false);
        pragmas &= assumesForeignKeys ? ~PragmaFlags.ForeignKeysOff : pragmas;
        for (int start = 0, at = 0; at < all.Length; )
        {
            StatementInfo info = all[at].Info;
            pragmas = ConnectionPragmas.Apply(pragmas, info, isOpen);
            at += CountJoined(all, at, IsRebuild(info, pragmas));
            (isOpen, hasBegin) = info.Kind switch
            {
                StatementKind.Begin => (true, true),
                StatementKind.Commit or StatementKind.Rollback => (false, false),

                // RELEASE may commit a transaction that a savepoint began.
                StatementKind.Release => (hasBegin, hasBegin),
                _ => (isOpen, hasBegin),
            };
            if (!isOpen || at == all.Length)
            {
                int size = at == all.Length ? script.Length : MeasureStatements(script.Span, at - start);
                yield return size;
                script = script[size..];
                start = at;
            }
        }
    }

    // Returns the size of a script's first statements, with any empty statements between them.
    private static int MeasureStatements(ReadOnlySpan<byte> script, int count)
    {
        int size = 0;
        while (count > 0)
        {
            size += StatementEnd.Find(script[size..], out bool isEmpty);
            count -= isEmpty ? 0 : 1;
        }

        return size;
    }

    // The protocol has no errors of a whole request, so a rejection becomes the error of the first statement.
    private static IEnumerable<SqlResult> UpToError(SqlAnswer answer)
    {
        IEnumerable<SqlResult> successes = answer.Results.TakeWhile(static result => result is not SqlFailure);
        return (answer.Results.OfType<SqlFailure>().FirstOrDefault() ?? answer.Refusal) is { } failure
            ? successes.Append(failure with { Item = Math.Max(0, failure.Item) })
            : successes;
    }

    private async ValueTask<ConnectionStatement[]> PrepareAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        // A driver replaces SQLite itself, which accepts double-quoted strings.
        if (driver is null)
        {
            statements = await CopiedColumns.RequoteAsync(statements, query =>
                database.DescribeAsync(query, caller.UserOfReads, asker, default, cancellation)
            );
        }

        // The rows of a batch have the same text, which is classified only once.
        var prepared = new ConnectionStatement[statements.Count];
        for (int at = 0; at < prepared.Length; at++)
        {
            prepared[at] =
                at > 0 && statements[at].HasTextOf(statements[at - 1])
                    ? prepared[at - 1] with
                    {
                        Statement = statements[at],
                    }
                    : ConnectionStatement.Of(statements[at]);
        }

        return prepared;
    }

    // Counts the statements to send in one request, which ends before a pragma or transaction control statement. Inside
    // a transaction, joining saves round trips. Outside, only a table rebuild is joined: between its statements,
    // references dangle or rows exist only in a temporary table.
    private static int CountJoined(ConnectionStatement[] statements, int start, bool joins) =>
        Math.Max(
            1,
            statements
                .Skip(start)
                .TakeWhile(each => joins && each.Info.Kind is StatementKind.Read or StatementKind.Write)
                .Count()
        );

    private static bool IsRebuild(StatementInfo first, PragmaFlags pragmas) =>
        first.CreatesTemporary || (pragmas & (PragmaFlags.ForeignKeysOff | PragmaFlags.WritableSchema)) != 0;

    /// <summary>Runs classified statements in one request. See <see cref="SqlConnection.ExecuteAsync"/>.</summary>
    internal async ValueTask<SqlResponse> RunAsync(
        ConnectionStatement[] statements,
        ExecutionOptions options,
        CancellationToken cancellation
    )
    {
        // An atomic request may be the corrected form of a rebuild that failed. A driver stops at an error.
        string? single =
            driver is null && IsAutocommit && !options.HasFlag(ExecutionOptions.Atomic)
                ? statements[0].Statement.Sql
                : null;
        if (single is not null && _missingCopies.Validate(single) is { } refusal)
        {
            return SqlResponse.Of(refusal);
        }

        SqlResponse response =
            !IsClosing && TemporaryLease?.Validate(statements) is { } exhausted
                ? SqlResponse.Of(exhausted)
                : await _connection.ExecuteAsync(statements, options, cancellation);
        driver?.Key.EndStatement();
        TemporaryLease?.Update(Memory.State.Temporary);
        if (!IsAutocommit)
        {
            _missingCopies.Clear();
        }
        else if (
            single is not null
            && response.Failure is { } failure
            && (failure.Code != ResultCode.Error || failure.Item < 0)
        )
        {
            // SQLite would have run the statement, unless the error is in the SQL itself.
            _missingCopies.RecordFailure(single);
        }

        return response;
    }
}
