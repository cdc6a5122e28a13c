using System.Globalization;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Resolves writes whose outcome is unknown, for HTTP and gRPC. The lookup makes the outcome final: a write that is
/// reported as rejected can't be applied later.
/// </summary>
internal sealed class OutcomeApi(ClusterView cluster, ISqlDatabase database)
{
    /// <summary>Serves <c>/api/v1/outcome</c>.</summary>
    internal async Task RespondAsync(RequestContext exchange)
    {
        WriteId write = ReadWrite(exchange.Parameters);
        WriteOutcome outcome;
        try
        {
            outcome = await ResolveAsync(exchange, write, exchange.Timeout);
        }
        catch (UnknownOutcomeException unknown)
        {
            outcome = WriteOutcome.Unknown(unknown.IsAnswerLost ? ResultLost(write).Message : unknown.Message);
        }
        catch (SessionExpiredException)
        {
            outcome = WriteOutcome.Unknown(UnknownOutcomeException.OfExpiredSession(write).Message);
        }
        catch (RejectedException rejected)
        {
            outcome = WriteOutcome.Rejected(rejected.Message);
        }

        AnswerForm form = exchange.FormOf(isOfQuery: false);
        await exchange.RespondLargeAsync(output => new AnswerWriter(output, form).Write(outcome));
    }

    /// <summary>Returns the outcome of an executed write, if the caller may see it.</summary>
    /// <inheritdoc cref="GraftGroup.ResolveAsync" path="/exception"/>
    internal Task<WriteOutcome> ResolveAsync(RequestContext exchange, WriteId write, TimeSpan timeout)
    {
        bool isCommitOnly = exchange.Parameters.FindIfDeclared(Failures.CommitOnly) is not null;
        return ResolveAsync(cluster.Group, database, exchange.Caller, write, timeout, isCommitOnly);
    }

    /// <inheritdoc cref="ResolveAsync(RequestContext, WriteId, TimeSpan)"/>
    internal static async Task<WriteOutcome> ResolveAsync(
        GraftGroup group,
        ISqlDatabase database,
        Caller caller,
        WriteId write,
        TimeSpan timeout = default,
        bool isCommitOnly = false
    )
    {
        // Check first, because the lookup would cancel a write that the session's owner has yet to send.
        if (caller.UserOfWrites is not null && !group.Sessions.Origin.MayResolve(write.Session, caller.Name))
        {
            throw OfOtherUser(write);
        }

        ResolvedWrite resolved = await group.LookUpAsync(write, timeout);
        if (database.Machine is null || resolved is { HasResult: true, Result.IsEmpty: true })
        {
            // Not a SQL command, but for example a membership change.
            return WriteOutcome.Applied(resolved.Index.Value);
        }

        ReadOnlyMemory<byte> result = resolved.HasResult ? resolved.Result : resolved.BriefResult;
        if (result.IsEmpty)
        {
            throw ResultLost(write);
        }

        // Write IDs are guessable, and even the failure of a write reveals something about the data.
        _ = SqlAnswerCodec.ReadOwner(result, out string? owner);
        owner = resolved.HasResult ? owner : SqlWire.UserOf(resolved.Command);
        if (caller.UserOfWrites is { } user && user != owner)
        {
            throw OfOtherUser(write);
        }

        SqlAnswer answer = SqlWire.DecodeAnswer(result);
        if (KeyClaims.IsClaim(answer))
        {
            throw new UnknownOutcomeException(KeyClaims.Explanation, write) { IsForgotten = true };
        }

        if (answer.FirstFailure is null && database.Unconfirmed?.Find(write) is { } confirmed)
        {
            return WriteOutcome.Of(resolved.Index.Value, confirmed, hasResults: true);
        }

        bool hasResults = resolved.HasResult && !isCommitOnly;
        return WriteOutcome.Of(resolved.Index.Value, answer, hasResults);
    }

    private static UnknownOutcomeException OfOtherUser(WriteId write) =>
        new(
            "The outcome is available only to the user who sent the write, and to users who may read and write "
                + "all tables.",
            write
        )
        {
            IsForgotten = true,
        };

    private static UnknownOutcomeException ResultLost(WriteId write) =>
        new(
            "The write was executed, but its result is no longer available on this node, so its statements may have "
                + "succeeded or failed. Check the data before you retry.",
            write
        )
        {
            IsAnswerLost = true,
        };

    private static WriteId ReadWrite(QueryParameters parameters)
    {
        const string Usage =
            "specify entry=<term>.<index>&origin=<number> or session=<id>&sequence=<number>, as returned in the "
            + "X-Graft-Write header";
        EntryId entry = default;
        if (parameters.Find("entry") is { } text)
        {
            string[] parts = text.Split('.');
            entry =
                parts.Length == 2
                    ? EntryId.Of(ReadNumber(parts[0]), ReadNumber(parts[1]))
                    : throw new RequestRefusedException(Usage);
        }

        // Don't default a missing sequence number to zero: resolving a write that hasn't arrived yet prevents that
        // write from ever being applied.
        (string? session, string? sequence) = (parameters.Find("session"), parameters.Find("sequence"));
        return (session is null) == (sequence is null) && (entry != default || session is not null)
            ? new WriteId(entry, ReadNumber(session ?? "0"), ReadNumber(sequence ?? parameters.Find("origin") ?? "0"))
            : throw new RequestRefusedException(Usage);

        static ulong ReadNumber(string text) =>
            ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
                ? number
                : throw new RequestRefusedException(Usage);
    }
}
