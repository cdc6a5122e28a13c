using System.Globalization;
using Graft.Client;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Resolves a write whose outcome is unknown, for <c>graft command --resolve</c>.</summary>
internal static class WriteLookup
{
    /// <summary>Returns the result of an executed write.</summary>
    /// <exception cref="FailureException">The write was never executed, or its result is not available.</exception>
    internal static Task<WriteResult> ResolveAsync(Connection connection, string id, CancellationToken cancellation)
    {
        WriteId write = Parse(id);

        // Not CallKind.Write, because a failed lookup would then be reported as "NOT applied".
        return connection.CallAsync(CallKind.Read, (client, cancel) => FenceAsync(client, write, cancel), cancellation);
    }

    /// <summary>Describes a SQL error of a request that may or may not have been a transaction.</summary>
    internal static Failure Describe(SqlAnswer response, SqlFailure failure)
    {
        Failure error = FailureMap.OfStatements(response, failure, "");

        // A transaction ends at its first error.
        return
            error.Outcome != Outcome.Partial
            || response.RolledBackFrom is not null
            || response.Results.SkipLast(1).Any(static result => result is SqlFailure)
            ? error
            : FailureMap.OfSql(failure, "", Outcome.None) with
            {
                Facts =
                [
                    "the earlier statements were rolled back, unless the write was sent with --continue-on-error, "
                        + "or over HTTP without the transaction option",
                ],
            };
    }

    private static async Task<WriteResult> FenceAsync(GraftClient client, WriteId write, CancellationToken cancellation)
    {
        try
        {
            return await client.ResolveAsync(write, default, cancellation);
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the write was not applied and never will be")
                {
                    Outcome = Outcome.NotApplied,
                }
            );
        }
        catch (UnknownOutcomeException unknown)
        {
            string message =
                unknown.IsAnswerLost ? "the write was executed, but its result was too large to keep"
                : unknown.IsForgotten ? "this cluster can't determine the outcome of the write"
                : "the outcome of the write is still unknown";
            throw new FailureException(
                new Failure(FailureCode.UnknownOutcome, message)
                {
                    Facts = [unknown.IsAnswerLost ? "check the data before you send the write again" : unknown.Message],
                    Outcome = Outcome.Unknown,
                }
            );
        }
    }

    private static WriteId Parse(string id) =>
        id.Split('/') is [var first, var second]
        && ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out ulong session)
        && ulong.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
        && session != 0
            ? new WriteId(default, session, number)
            : throw Failure.Usage($"--resolve: expected SESSION/NUMBER, found '{id}'", "graft help outcomes");
}
