using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>
/// A fake database that chooses each result by the statement's first word. Writes are replicated and applied as plain
/// text.
/// </summary>
internal sealed class ScriptedDatabase(GraftGroup group) : ISqlDatabase
{
    // SQLite's result codes SQLITE_CONSTRAINT and SQLITE_READONLY.
    private const int Constraint = 19;
    private const int ReadOnly = 8;

    /// <summary>Thrown by the next call, before anything is written.</summary>
    internal Exception? Next { get; set; }

    /// <summary>Thrown by the next write after it has been applied, to simulate a lost response.</summary>
    internal Exception? Loss { get; set; }

    /// <summary>Thrown by the call that follows a <see cref="Loss"/>.</summary>
    internal Exception? AfterLoss { get; set; }

    /// <summary>Completes when the first write arrives.</summary>
    internal TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Awaited by each write before it is replicated.</summary>
    internal Task Gate { get; set; } = Task.CompletedTask;

    /// <summary>Awaited by each non-local read, to simulate waiting for a quorum.</summary>
    internal Task Quorum { get; set; } = Task.CompletedTask;

    /// <summary>Released once by each read that starts waiting for <c>Quorum</c>.</summary>
    internal SemaphoreSlim Waiting { get; } = new(0);

    /// <summary>Called and awaited by each running read, with the query's effective limits.</summary>
    internal Func<SqlQuery, Task> Running { get; set; } = static _ => Task.CompletedTask;

    /// <summary>
    /// Queries reject statements with this prefix, as SQLite rejects writes on a read-only connection.
    /// </summary>
    internal string? Refuses { get; set; }

    /// <summary>Writes a dump.</summary>
    internal Func<Stream, ValueTask> Dump { get; set; } = static _ => throw new NotSupportedException("It's scripted.");

    internal List<SqlRequest> Requests { get; } = [];

    internal SqlQuery? LastQuery { get; private set; }

    internal ReadConsistency LastConsistency { get; private set; }

    public int RequestBytesMax => group.CommandBytesMax;

    public async ValueTask<SqlWritten> ExecuteAsync(
        SqlRequest request,
        WriteOptions options,
        CancellationToken cancellation
    )
    {
        await EnterAsync();
        ThrowNext();
        lock (Requests)
        {
            Requests.Add(request);
        }

        string command = string.Join('\n', request.Statements.Select(static statement => statement.Sql));
        WriteResult written = await group.WriteAsync(Encoding.UTF8.GetBytes(command), options, cancellation);
        if (Loss is { } loss)
        {
            (Loss, Next) = (null, AfterLoss);
            throw loss;
        }

        return new SqlWritten(Answer(request.Statements, request.AllOrNothing, isWriting: true), written.Index);
    }

    public async ValueTask<SqlRead> QueryAsync(
        SqlQuery query,
        Func<int> answerBytesMax,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        ThrowNext();
        if (consistency.Kind != ReadConsistencyKind.Local)
        {
            LastConsistency = consistency;
            Waiting.Release();
            await Quorum.WaitAsync(cancellation);
        }

        LastQuery = query = query with { AnswerBytesMax = answerBytesMax() };
        await Running(query);
        QueryResult read = await group.QueryAsync(default, consistency, timeout, cancellation);
        return new SqlRead(Answer(query.Statements, isAllOrNothing: false, isWriting: false), read.Applied);
    }

    public ValueTask<AccountList> AccountsAsync(TimeSpan timeout, CancellationToken cancellation) =>
        throw new NotSupportedException("It's scripted.");

    public async ValueTask<SqlStream> StreamAsync(
        SqlQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        SqlRead read = await QueryAsync(query, () => query.AnswerBytesMax, consistency, timeout, cancellation);
        return new SqlStream(new[] { read.Answer }.ToAsyncEnumerable(), read.Applied);
    }

    public ValueTask<SqlWritten> LoadAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    ) => throw new NotSupportedException("It's scripted.");

    public async ValueTask<SqlWritten> RunAsync(
        CommandSender? sender,
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long> progress,
        CancellationToken cancellation
    )
    {
        progress.Report(1000);
        await EnterAsync();
        ThrowNext();
        return new SqlWritten(new SqlAnswer([new SqlChange(0, 1, 1)], 0, null), default);
    }

    public ValueTask BackupAsync(Stream target, bool vacuum, CancellationToken cancellation) =>
        throw new NotSupportedException("It's scripted.");

    public ValueTask DumpAsync(Stream target, IReadOnlyCollection<string> tables, CancellationToken cancellation) =>
        Dump(target);

    private SqlAnswer Answer(IReadOnlyList<SqlStatement> statements, bool isAllOrNothing, bool isWriting)
    {
        List<SqlResult> results = [];
        for (int item = 0; item < statements.Count; item++)
        {
            string sql = statements[item].Sql;
            SqlResult result = sql switch
            {
                _ when sql.StartsWith("SELECT", StringComparison.Ordinal) => new SqlRows(
                    item,
                    [new SqlColumn(sql[6..].Trim(), "INTEGER", "")],
                    new[] { SqlValue.FromInteger(1) },
                    0,
                    0
                ),
                _ when !isWriting
                        && (
                            sql.StartsWith("INSERT", StringComparison.Ordinal)
                            || (Refuses is { } word && sql.StartsWith(word, StringComparison.Ordinal))
                        ) => new SqlFailure(item, ReadOnly, "attempt to write a readonly database"),
                _ when sql.StartsWith("INSERT", StringComparison.Ordinal) => new SqlChange(item, 1, item + 1),
                _ when sql.StartsWith("CREATE", StringComparison.Ordinal) => new SqlChange(item, 0, 0),
                _ when sql.StartsWith("POISON", StringComparison.Ordinal) && statements.Count == 1 => new SqlFailure(
                    item,
                    Constraint,
                    "poison"
                ),
                _ when sql.StartsWith("POISON", StringComparison.Ordinal) => null!,
                _ => new SqlFailure(item, 1, $"near \"{sql}\": syntax error"),
            };
            if (result is null)
            {
                return new SqlAnswer([], 0, new SqlFailure(item, Constraint, "FOREIGN KEY constraint failed"));
            }

            results.Add(result);
            if (isAllOrNothing && result is SqlFailure)
            {
                break;
            }
        }

        return new SqlAnswer(results, 0, null);
    }

    // A test may replace the gate as soon as a write has entered.
    private Task EnterAsync()
    {
        Task gate = Gate;
        Entered.TrySetResult();
        return gate;
    }

    private void ThrowNext()
    {
        if (Next is { } next)
        {
            Next = null;
            throw next;
        }
    }
}
