using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A connection to the replicated database.</summary>
internal sealed class SqlConnection : ISqlConnection
{
    private readonly ISqlDatabase _database;
    private readonly Caller _caller;
    private readonly (string User, string Address) _asker;
    private readonly ConnectionPragmas _pragmas = new();
    private readonly MissingCopies _missingCopies = new();
    private readonly ConnectionCounters _counters;
    private readonly SingleStatements _singles;
    private readonly ConnectionTransaction _transaction;

    /// <summary>Opens a connection.</summary>
    /// <param name="database">The database.</param>
    /// <param name="caller">The user whose permissions apply.</param>
    /// <param name="asker">
    /// The client's user name and address. The node shares its resources fairly among these.
    /// </param>
    internal SqlConnection(ISqlDatabase database, Caller caller, (string User, string Address) asker)
    {
        (_database, _caller, _asker) = (database, caller, asker);
        _counters = new ConnectionCounters(database);
        _singles = new SingleStatements(database, caller, asker, _counters);
        _transaction = new ConnectionTransaction(database, _counters);
    }

    public bool IsAutocommit => !_transaction.IsOpen;

    public ConnectionNumbers? Portable =>
        IsAutocommit && _pragmas.AreDefault && _missingCopies.IsEmpty ? _counters.Numbers : null;

    /// <summary>
    /// The memory lease for query results outside a transaction. If null, their memory isn't accounted for.
    /// </summary>
    internal ResponseMemoryLease? Room
    {
        init => _singles.Room = value;
    }

    private bool EnforcesKeys => _database.Machine is not { EnforcesForeignKeys: false };

    public async ValueTask<SqlAnswer> ExecuteAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        ArgumentNullException.ThrowIfNull(statements);
        (int Item, SqlStatement Statement)[] all =
        [
            .. statements.SelectMany(static (text, item) => text.Split().Select(one => (item, one))),
        ];
        IReadOnlyList<SqlStatement> script = await RequoteAsync(
            [.. all.Select(static each => each.Statement)],
            cancellation
        );
        var results = new List<SqlResult>();
        long steps = 0;
        for (int at = 0; at < all.Length && (results.Count == 0 || results[^1] is not SqlFailure); )
        {
            int count = CountJoined(all.AsSpan(at));
            SqlStatement[] joined = [.. script.Skip(at).Take(count)];
            SqlAnswer answer =
                count == 1 && await TryHandleAsync(joined[0], cancellation) is { } known
                    ? new SqlAnswer([known], 0, null)
                    : await RunAsync(joined, isOne: count > 1, cancellation);
            results.AddRange(answer.Results.Select(result => result with { Item = all[at + result.Item].Item }));
            steps += answer.Steps;
            at += count;
        }

        return new SqlAnswer(results, steps, null);
    }

    public async ValueTask<SqlAnswer> ExecuteAsOneAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        ArgumentNullException.ThrowIfNull(statements);
        if (!IsAutocommit)
        {
            throw new InvalidOperationException("Can't run an atomic batch while a transaction is open.");
        }

        return statements.Count == 0
            ? new SqlAnswer([], 0, null)
            : await RunAsync(await RequoteAsync(statements, cancellation), isOne: true, cancellation);
    }

    public async IAsyncEnumerable<SqlResult> StreamAsync(
        SqlStatement statement,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        ArgumentNullException.ThrowIfNull(statement);
        if (await TryHandleAsync(statement, cancellation) is { } known)
        {
            yield return known;
            yield break;
        }

        if ((_counters.Validate([statement]) ?? _missingCopies.Validate(statement.Sql)) is { } unknown)
        {
            yield return unknown;
            yield break;
        }

        statement = (await RequoteAsync([statement], cancellation))[0];
        bool isAlone = IsAutocommit;
        IAsyncEnumerable<SqlAnswer> pieces = isAlone
            ? _singles.StreamAsync(statement, _pragmas.Statements, cancellation)
            : _transaction.StreamAsync(statement, cancellation);
        if (isAlone)
        {
            _pragmas.EndTransaction();
        }

        await foreach (SqlAnswer piece in pieces)
        {
            foreach (SqlResult result in piece.Refusal is { } refusal ? [.. piece.Results, refusal] : piece.Results)
            {
                if (isAlone && result is SqlFailure)
                {
                    _missingCopies.RecordFailure(statement.Sql);
                }

                yield return _counters.Record(result, statement.Sql);
            }
        }
    }

    public ValueTask DisposeAsync() => _transaction.DisposeAsync();

    public void ResumeFrom(ConnectionNumbers numbers) => _counters.Numbers = numbers;

    private static bool MustRunAlone(SqlStatement statement) =>
        FirstWord.Of(statement.Sql).Equals("PRAGMA", StringComparison.OrdinalIgnoreCase)
        || TransactionStatement.Read(statement.Sql) is not null;

    private ValueTask<IReadOnlyList<SqlStatement>> RequoteAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    ) =>
        CopiedColumns.RequoteAsync(statements, query =>
            _database.DescribeAsync(query, _caller.UserOfReads, _asker, default, cancellation)
        );

    // Counts the statements to send in one request. Inside a transaction, that is every statement up to the next pragma
    // or transaction control statement, which saves round trips. Outside a transaction, only statements that must take
    // effect together are joined, and those that may need a temporary object.
    private int CountJoined(ReadOnlySpan<(int Item, SqlStatement Statement)> statements)
    {
        int count = 1;
        if (
            statements.Length > 1
            && (
                !IsAutocommit || _pragmas.JoinsStatements || MissingCopies.CreatesTemporary(statements[0].Statement.Sql)
            )
            && !MustRunAlone(statements[0].Statement)
        )
        {
            while (count < statements.Length && !MustRunAlone(statements[count].Statement))
            {
                count++;
            }
        }

        return count;
    }

    // Handles statements that affect the connection's own state. Returns null if the database must run the statement.
    private async ValueTask<SqlResult?> TryHandleAsync(SqlStatement statement, CancellationToken cancellation)
    {
        if (TransactionStatement.Read(statement.Sql) is not { } change)
        {
            return IsAutocommit
                ? _pragmas.TryHandle(statement.Sql, EnforcesKeys)
                : _pragmas.TryHandleInTransaction(statement.Sql);
        }

        _missingCopies.Clear();
        var options = new SqlTransactionOptions
        {
            User = _caller.UserOfWrites,
            Sender = _caller.Sender,
            Asker = _asker,
            ForeignKeysOff = _pragmas.AreForeignKeysOff,
        };
        SqlResult result = await _transaction.ChangeAsync(
            change,
            statement,
            options,
            _pragmas.WithinTransaction,
            cancellation
        );
        if (IsAutocommit)
        {
            _pragmas.EndTransaction();
        }

        return _counters.Record(result, statement.Sql);
    }

    private async ValueTask<SqlAnswer> RunAsync(
        IReadOnlyList<SqlStatement> statements,
        bool isOne,
        CancellationToken cancellation
    )
    {
        // An atomic request may be the corrected form of a rebuild that failed.
        if (
            (_counters.Validate(statements) ?? (isOne ? null : _missingCopies.Validate(statements[0].Sql))) is
            { } unknown
        )
        {
            return new SqlAnswer([unknown], 0, null);
        }

        SqlAnswer answer;
        if (IsAutocommit)
        {
            answer = await _singles.RunAsync(statements, _pragmas.Statements, isOne, cancellation);
            _pragmas.EndTransaction();
            if (!isOne && answer.FirstFailure is not null)
            {
                _missingCopies.RecordFailure(statements[0].Sql);
            }
        }
        else
        {
            answer = await _transaction.ExecuteAsync(statements, cancellation);
        }

        return answer with
        {
            Results = [.. answer.Results.Select(result => _counters.Record(result, statements[result.Item].Sql))],
        };
    }
}
