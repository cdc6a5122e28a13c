using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Runs statements outside a transaction: reads as a linearizable query on this node, and writes as a replicated
/// request.
/// </summary>
internal sealed class SingleStatements(
    ISqlDatabase database,
    Caller caller,
    (string User, string Address) asker,
    ConnectionCounters counters
)
{
    // SQLite's primary result codes.
    private const int ReadOnly = 8;
    private const int Authorization = 23;

    /// <summary>The memory lease for query results. If null, their memory isn't accounted for.</summary>
    internal ResponseMemoryLease? Room { get; set; }

    /// <summary>Runs a complete list of statements.</summary>
    /// <param name="statements">The statements. Must not be empty.</param>
    /// <param name="pragmas">The pragmas to apply if the statements write.</param>
    /// <param name="isOne">Whether to run them atomically.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <returns>
    /// Their results, up to the first error. A rejection of the whole request is returned as one of the results.
    /// </returns>
    internal async ValueTask<SqlAnswer> RunAsync(
        IReadOnlyList<SqlStatement> statements,
        IReadOnlyList<SqlStatement> pragmas,
        bool isOne,
        CancellationToken cancellation
    )
    {
        // Guessing from the first keyword is safe: the read-only connection rejects any statement that writes.
        if (statements.All(static statement => FirstWord.MayRead(statement.Sql)))
        {
            SqlAnswer read = await ReadAsync(statements, cancellation);
            if (!HasReadOnlyError(read))
            {
                return read;
            }
        }

        return await WriteAsync(statements, pragmas, isOne, cancellation);
    }

    /// <summary>Runs one statement and streams its rows in chunks as SQLite produces them.</summary>
    /// <param name="statement">The statement.</param>
    /// <param name="pragmas">The pragmas to apply if the statement writes.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    internal async IAsyncEnumerable<SqlAnswer> StreamAsync(
        SqlStatement statement,
        IReadOnlyList<SqlStatement> pragmas,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        bool isRead = FirstWord.MayRead(statement.Sql);
        if (isRead && Authorize(RequiredPermission.Reading) is { } denied)
        {
            yield return denied;
            yield break;
        }

        if (isRead)
        {
            SqlQuery query = QueryOf([statement]) with { AnswerBytesMax = int.MaxValue };
            SqlStream read = await database.StreamAsync(query, ReadConsistency.Linearizable, default, cancellation);
            await foreach (SqlAnswer piece in read.Pieces.WithCancellation(cancellation))
            {
                isRead = !HasReadOnlyError(piece);
                if (!isRead)
                {
                    break;
                }

                yield return piece;
            }
        }

        if (!isRead)
        {
            yield return await WriteAsync([statement], pragmas, isOne: false, cancellation);
        }
    }

    private static bool HasReadOnlyError(SqlAnswer answer) =>
        answer.Results.OfType<SqlFailure>().Any(static failure => (failure.Code & 0xFF) == ReadOnly);

    // Limit only the result's size, not its rows, because Hrana gives clients no way to raise a row limit.
    private SqlQuery QueryOf(IReadOnlyList<SqlStatement> statements) =>
        new(counters.ForReading(statements))
        {
            User = caller.AccountName,
            Asker = asker,
            RowsMax = int.MaxValue,
        };

    private async ValueTask<SqlAnswer> ReadAsync(IReadOnlyList<SqlStatement> statements, CancellationToken cancellation)
    {
        if (Authorize(RequiredPermission.Reading) is { } denied)
        {
            return denied;
        }

        SqlQuery query = QueryOf(statements);
        SqlRead read = Room is { } lease
            ? await lease.ReadAsync(database, query, cancellation)
            : await database.QueryAsync(
                query,
                () => query.AnswerBytesMax,
                ReadConsistency.Linearizable,
                default,
                cancellation
            );
        return UpToError(read.Answer.Results, read.Answer.Steps);
    }

    private async ValueTask<SqlAnswer> WriteAsync(
        IReadOnlyList<SqlStatement> statements,
        IReadOnlyList<SqlStatement> pragmas,
        bool isOne,
        CancellationToken cancellation
    )
    {
        if (Authorize(RequiredPermission.Writing) is { } denied)
        {
            return denied;
        }

        // VACUUM is handled as a special command only if it is alone in the request.
        bool isVacuum = FirstWord.Of(statements[0].Sql).Equals("VACUUM", StringComparison.OrdinalIgnoreCase);
        int before = isVacuum ? 0 : pragmas.Count;
        var request = new SqlRequest(isVacuum ? statements : counters.ForWriting([.. pragmas, .. statements]))
        {
            AllOrNothing = isOne,
            User = caller.UserOfWrites,
            Sender = caller.Sender,
            AnswerBytesMax = int.MaxValue,
        };
        (SqlAnswer answer, _) = await database.ExecuteOnceAsync(request, cancellation);
        IEnumerable<SqlResult> results = answer
            .Results.Where(result => result.Item >= before || result is SqlFailure)
            .Select(result => result with { Item = Math.Max(0, result.Item - before) });
        return answer.Refusal is { } refusal
            ? UpToError(results.Append(refusal with { Item = Math.Max(0, refusal.Item - before) }), answer.Steps)
            : UpToError(results, answer.Steps);
    }

    private SqlAnswer? Authorize(RequiredPermission needs) =>
        caller.Lacks(needs) is { } permission
            ? new SqlAnswer(
                [new SqlFailure(0, Authorization, $"{caller.Name} lacks the permission {permission}")],
                0,
                null
            )
            : null;

    private static SqlAnswer UpToError(IEnumerable<SqlResult> results, long steps)
    {
        var kept = new List<SqlResult>();
        foreach (SqlResult result in results)
        {
            kept.Add(result);
            if (result is SqlFailure)
            {
                break;
            }
        }

        return new SqlAnswer(kept, steps, null);
    }
}
