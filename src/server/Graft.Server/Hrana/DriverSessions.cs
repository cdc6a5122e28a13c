namespace Graft.Server;

/// <summary>Opens the sessions of drivers, and looks up the outcomes of their keys.</summary>
internal sealed class DriverSessions(ClusterView cluster, ISqlDatabase database)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private readonly OutcomeApi _outcomes = new(cluster, database);

    /// <summary>Returns a new session, or null if the caller can't write to the database.</summary>
    internal async ValueTask<ulong?> OpenAsync(RequestContext exchange)
    {
        if (exchange.Caller.Lacks(RequiredPermission.Writing) is not null)
        {
            return null;
        }

        try
        {
            await database.EnsureWritableAsync(default, exchange.Aborted);
        }
        catch (RequestRefusedException refusal) when (refusal.IsReadOnly)
        {
            return null;
        }

        return await cluster.Group.Sessions.OpenForAsync(exchange.Caller.AccountName, Lifetime);
    }

    /// <inheritdoc cref="GroupSessions.Demand"/>
    internal void Demand(WriteKey key, Caller caller) => cluster.Group.Sessions.Demand(key.Session, caller.AccountName);

    /// <summary>Fences all attempts of a key, which makes its outcome final.</summary>
    /// <returns>The outcome. An applied write has its statements' results or error, and a commit has none.</returns>
    /// <exception cref="UnknownOutcomeException">The lookup failed, and can be repeated.</exception>
    internal async Task<WriteOutcome> ResolveAsync(RequestContext exchange, WriteKey key)
    {
        exchange.Demand(RequiredPermission.Writing);
        WriteOutcome[] attempts = await Task.WhenAll(key.Attempts.Select(each => ResolveAsync(exchange, key, each)));
        return Array.Find(attempts, static each => each.Answer is { Refusal: null }) is { } applied
                ? applied with
                {
                    Name = "applied",
                }
            : Array.Find(attempts, static each => each.Name != "rejected") is { } other
                ? WriteOutcome.Unknown(other.Message ?? "The key was used for a write that isn't SQL.")
            : WriteOutcome.Rejected("The request had no effect, and never will.");
    }

    private async Task<WriteOutcome> ResolveAsync(RequestContext exchange, WriteKey key, WriteId attempt)
    {
        try
        {
            Demand(key, exchange.Caller);
            WriteOutcome outcome = await _outcomes.ResolveAsync(exchange, attempt, exchange.Timeout);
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
