using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>
/// A fake connection that records its calls. Statements that contain FAIL fail; all others change one row.
/// </summary>
internal sealed class ScriptedConnection : ISqlConnection
{
    private const int Unique = 2067;

    /// <summary>The statements of each call, prefixed with "as one" if they were sent as a transaction.</summary>
    internal List<string> Calls { get; } = [];

    /// <summary>If set, the failure with which a transaction is rejected as a whole.</summary>
    internal SqlFailure? Refusal { get; set; }

    internal bool IsDisposed { get; private set; }

    public bool IsAborted => false;

    public bool IsClosing { get; set; }

    public bool MayClose { get; set; }

    public bool IsAutocommit { get; private set; } = true;

    public ValueTask<SqlAnswer> ExecuteAsync(IReadOnlyList<SqlStatement> statements, CancellationToken cancellation)
    {
        string sql = string.Join("; ", statements.Select(static statement => statement.Sql));
        Calls.Add(sql);
        IsAutocommit = sql.StartsWith("BEGIN", StringComparison.Ordinal)
            ? false
            : IsAutocommit || sql is "COMMIT" or "ROLLBACK";
        return ValueTask.FromResult(Answer(statements));
    }

    public ValueTask<SqlAnswer> ExecuteAsOneAsync(
        IReadOnlyList<SqlStatement> statements,
        TransactionMode mode,
        CancellationToken cancellation
    )
    {
        Calls.Add($"as one: {string.Join("; ", statements.Select(static statement => statement.Sql))}");
        return ValueTask.FromResult(Answer(statements) with { Refusal = Refusal });
    }

    public async IAsyncEnumerable<SqlResult> StreamAsync(
        SqlStatement statement,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        yield return (await ExecuteAsync([statement], cancellation)).Results[0];
    }

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return ValueTask.CompletedTask;
    }

    private static SqlAnswer Answer(IReadOnlyList<SqlStatement> statements)
    {
        List<SqlResult> results = [];
        for (int item = 0; item < statements.Count && results.LastOrDefault() is not SqlFailure; item++)
        {
            results.Add(
                statements[item].Sql.Contains("FAIL", StringComparison.Ordinal)
                    ? new SqlFailure(item, Unique, "UNIQUE constraint failed: t.a")
                    : new SqlChange(item, 1, item + 1)
            );
        }

        return new SqlAnswer(results, 0, null);
    }
}
