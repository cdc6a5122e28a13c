using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Opens the sessions of drivers, and looks up the outcomes of their keys.</summary>
internal sealed class DriverSessions(GraftGroup group, ISqlDatabase database)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    /// <summary>Returns the result that a request had, from its stored results. A commit has none.</summary>
    internal static SqlResult? Summarize(SqlAnswer stored) =>
        stored.Results switch
        {
            [] => stored.Refusal,
            [var only] => only,
            _ => Total(stored),
        };

    /// <summary>
    /// Returns the first error of several statements, or else the total of their changes. If all of them return the
    /// same columns, the result also has their rows, in the order of the statements.
    /// </summary>
    internal static SqlResult Total(SqlAnswer answer)
    {
        (long changes, long lastRowId) = (0, 0);
        foreach (SqlResult result in answer.Results)
        {
            if (result is SqlFailure)
            {
                return result;
            }

            (long affected, long? rowId) = HranaWriter.ChangesOf(result);
            (changes, lastRowId) = (changes + affected, rowId ?? lastRowId);
        }

        return answer.Refusal
            ?? (SqlResult?)JoinRows(answer.Results, changes, lastRowId)
            ?? new SqlChange(0, changes, lastRowId);
    }

    /// <summary>Returns a new session, or null if the caller can't write to the database.</summary>
    internal async ValueTask<ulong?> OpenAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Lacks(RequiredPermission.Writing) is not null)
        {
            return null;
        }

        try
        {
            await database.EnsureWritableAsync(default, cancellationToken);
        }
        catch (RequestRefusedException refusal) when (refusal.IsReadOnly)
        {
            return null;
        }

        return await group.Sessions.OpenForAsync(caller.AccountName, Lifetime);
    }

    /// <inheritdoc cref="GroupSessions.Demand"/>
    internal void Demand(WriteKey key, Caller caller) => group.Sessions.Demand(key.Session, caller.AccountName);

    /// <summary>Fences all attempts of a key, which makes its outcome final.</summary>
    /// <returns>The outcome. An applied write has its statements' results or error, and a commit has none.</returns>
    /// <exception cref="UnknownOutcomeException">The lookup failed, and can be repeated.</exception>
    internal async Task<WriteOutcome> ResolveAsync(WriteKey key, Caller caller)
    {
        if (caller.Lacks(RequiredPermission.Writing) is { } permission)
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                $"{caller.Name} lacks the permission {permission}"
            );
        }

        WriteOutcome[] attempts = await Task.WhenAll(key.Attempts.Select(each => ResolveAsync(key, caller, each)));
        return Array.Find(attempts, static each => each.Answer is { Refusal: null }) is { } applied
                ? applied with
                {
                    Name = "applied",
                }
            : Array.Find(attempts, static each => each.Name != "rejected") is { } other
                ? WriteOutcome.Unknown(other.Message ?? "The key was used for a write that isn't SQL.")
            : WriteOutcome.Rejected("The request had no effect, and never will.");
    }

    // The rows stay encoded, because decoded values can need many times the memory.
    private static SqlRows? JoinRows(IReadOnlyList<SqlResult> results, long changes, long lastRowId)
    {
        if (
            results is not [SqlRows { Encoded.Columns: { IsEmpty: false } columns } first, ..]
            || !results.All(each => each is SqlRows rows && rows.Encoded.Columns.Span.SequenceEqual(columns.Span))
        )
        {
            return null;
        }

        byte[] values = new byte[results.Cast<SqlRows>().Sum(static rows => rows.Encoded.Values.Length)];
        (int end, int count) = (0, 0);
        foreach (SqlRows rows in results.Cast<SqlRows>())
        {
            rows.Encoded.Values.CopyTo(values.AsMemory(end));
            (end, count) = (end + rows.Encoded.Values.Length, count + rows.Count);
        }

        var reader = new SqlByteReader(values);
        return new SqlRows(
            0,
            first.Columns,
            new EncodedRows(ref reader, first.Columns.Count, count),
            changes,
            lastRowId
        )
        {
            Encoded = (columns, values),
        };
    }

    private async Task<WriteOutcome> ResolveAsync(WriteKey key, Caller caller, WriteId attempt)
    {
        try
        {
            Demand(key, caller);
            WriteOutcome outcome = await OutcomeApi.ResolveAsync(group, database, caller, attempt);
            return WriteKey.IsCommit(attempt) && outcome.Answer is { FirstFailure: null } commit
                ? outcome with
                {
                    Answer = commit with { Results = [] },
                }
                : outcome;
        }
        catch (RejectedException fenced) when (fenced.Reason == RejectReason.Fenced)
        {
            return WriteOutcome.Rejected(fenced.Message);
        }
        catch (Exception expired)
            when (expired is SessionExpiredException or RejectedException { Reason: RejectReason.SessionExpired })
        {
            return WriteOutcome.Unknown(UnknownOutcomeException.OfExpiredSession(attempt).Message);
        }
        catch (UnknownOutcomeException final) when (final.IsForgotten || final.IsAnswerLost)
        {
            return WriteOutcome.Unknown(final.Message);
        }
    }
}
