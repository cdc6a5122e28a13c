using Graft.Sqlite;

namespace Graft.Data;

/// <summary>Executes statements atomically within a transaction, using a savepoint.</summary>
internal static class AtomicCall
{
    private const string Savepoint = "\"of a command\"";

    /// <summary>The statement that sets the savepoint.</summary>
    internal static SqlStatement Begin { get; } = new($"SAVEPOINT {Savepoint}");

    /// <summary>The statement that releases the savepoint.</summary>
    internal static SqlStatement End { get; } = new($"RELEASE {Savepoint}");

    /// <summary>Executes the statements and rolls all of them back if one fails.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="statements">The statements.</param>
    /// <param name="responseBytesMax">The maximum size of the response, in bytes.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    internal static async Task<SqlAnswer> RunAsync(
        SqlTransaction transaction,
        IReadOnlyList<SqlStatement> statements,
        int responseBytesMax,
        CancellationToken cancellation
    )
    {
        var request = new SqlRequest([Begin, .. statements, End]) { AllOrNothing = true };
        SqlAnswer response = await transaction.ExecuteAsync(request, responseBytesMax, cancellation);
        if (response is { Refusal: null, FirstFailure: not null })
        {
            await transaction.ExecuteAsync(
                new SqlRequest([new SqlStatement($"ROLLBACK TO {Savepoint}"), End]),
                cancellation
            );
        }

        return Part(response, 1, statements.Count);
    }

    /// <summary>Extracts the results for a range of a request's statements.</summary>
    /// <param name="response">The whole response.</param>
    /// <param name="first">The index of the first statement.</param>
    /// <param name="count">The number of statements.</param>
    internal static SqlAnswer Part(SqlAnswer response, int first, int count) =>
        first == 0
            ? response
            : response with
            {
                Results =
                [
                    .. response
                        .Results.Where(result =>
                            result.Item < 0 || (result.Item >= first && result.Item < first + count)
                        )
                        .Select(result => result.Item < 0 ? result : result with { Item = result.Item - first }),
                ],
            };
}
