using System.Security.Cryptography;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Runs a request at most once per idempotency key, if the session can't store the request's response: the request
/// makes several writes, runs in an open transaction, writes to another group, or returns a secret.
/// </summary>
/// <remarks>
/// The claim is a write with the request's key that only selects a random value. The session returns the first value
/// to every later attempt, so only one attempt, on any node, gets its own value back.
/// </remarks>
internal sealed class KeyClaims(ClusterView cluster, ISqlDatabase database)
{
    internal const string Explanation =
        "A request with this key was received, but its endpoint stores no result. Check whether it took effect "
        + "before you send it with a new key.";

    internal static bool IsClaim(SqlAnswer answer) => ClaimStatement.ValueOf(answer) is not null;

    /// <summary>Throws if a write with a key got the result of a claim, which says nothing about that write.</summary>
    /// <exception cref="RequestRefusedException">The key was already used.</exception>
    internal static void ThrowIfClaimed(RequestContext exchange, SqlAnswer answer)
    {
        if (IsClaim(answer) && IdempotencyKey.IsIn(exchange))
        {
            throw IdempotencyKey.RefuseRepetition(exchange, Explanation);
        }
    }

    /// <summary>Adds the claim to the handlers of a route that needs one.</summary>
    internal Route Protect(Route route) =>
        route is { Keys: KeyHandling.Claimed, PostReads: false }
            ? route with
            {
                Post = Protect(route.Post),
                Delete = Protect(route.Delete),
            }
            : route;

    /// <summary>Uses up the key of an authenticated request, if it has one.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="digest">The request's <see cref="RequestDigest"/>.</param>
    /// <exception cref="RequestRefusedException">The key was already used, possibly by this request.</exception>
    /// <exception cref="RejectedException">A different request has used the key.</exception>
    internal async ValueTask ClaimAsync(RequestContext exchange, ulong digest = RequestDigest.Claim)
    {
        if (!await TryClaimAsync(exchange, digest))
        {
            throw IdempotencyKey.RefuseRepetition(exchange, Explanation);
        }
    }

    /// <summary>Like <see cref="ClaimAsync"/>, but returns false if this request may have used the key.</summary>
    internal async ValueTask<bool> TryClaimAsync(RequestContext exchange, ulong digest = RequestDigest.Claim)
    {
        if (!IdempotencyKey.IsIn(exchange))
        {
            return true;
        }

        exchange.Demand(RequiredPermission.Writing);
        WriteOptions options = IdempotencyKey.OptionsOf(exchange, cluster.Group) with { RequestDigest = digest };

        // graft command --resolve prints the row, so the row explains itself.
        string value = $"{Explanation} ({RandomNumberGenerator.GetHexString(32)})";
        ReadOnlyMemory<byte> command = SqlWire.Encode(
            new SqlRequest([ClaimStatement.Of(value)]) { User = exchange.Caller.UserOfWrites }
        );
        command = database.Machine?.WithSender(command, exchange.Caller.Sender) ?? command;
        WriteResult written = await cluster.Group.WriteOwnedAsync(command, options, exchange.Aborted);
        SqlAnswer answer = SqlWire.DecodeAnswer(written.Answer);
        if (answer.Refusal is { } refusal)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"the request wasn't run, because its key couldn't be recorded (SQLite result code {refusal.Code}). "
                    + "Send it with a new key"
            );
        }

        if (ClaimStatement.ValueOf(answer) != value)
        {
            return false;
        }

        // A write of the handler with the same key would be taken for a repetition of the claim.
        exchange.Request.Headers.Remove(IdempotencyKey.Header);
        return true;
    }

    private Func<RequestContext, Task>? Protect(Func<RequestContext, Task>? handler) =>
        handler is null
            ? null
            : exchange =>
                IdempotencyKey.IsIn(exchange) && !exchange.Parameters.IsDryRun
                    ? RunOnceAsync(exchange, handler)
                    : handler(exchange);

    private async Task RunOnceAsync(RequestContext exchange, Func<RequestContext, Task> handler)
    {
        // Redirect first, because the client sends the same key to the leader.
        if (exchange.Parameters.FindIfDeclared("redirect") is null || !await cluster.TryRedirectAsync(exchange))
        {
            await ClaimAsync(exchange);
            await handler(exchange);
        }
    }
}
