using System.Security.Cryptography;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Runs a request at most once per idempotency key, if the session can't store the request's response: the request
/// makes several writes, writes to another group, or returns a secret.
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

    private const string Column = "_graft_claim";

    internal static bool IsClaim(SqlAnswer answer) => ValueOf(answer) is not null;

    /// <summary>Adds the claim to the handlers of a route that needs one.</summary>
    internal Route Protect(Route route) =>
        route is { Keys: KeyHandling.Claimed, PostReads: false }
            ? route with
            {
                Post = Protect(route.Post, route.HasDryRun),
                Delete = Protect(route.Delete, hasDryRun: false),
            }
            : route;

    /// <summary>Uses up the key of an authenticated request, if it has one.</summary>
    /// <exception cref="RequestRefusedException">The key was already used.</exception>
    internal async ValueTask ClaimAsync(RequestContext exchange)
    {
        if (!IdempotencyKey.IsIn(exchange))
        {
            return;
        }

        exchange.Demand(RequiredPermission.Writing);
        WriteOptions options = IdempotencyKey.OptionsOf(exchange, cluster.Group);

        // graft command --resolve prints the row, so the row explains itself.
        string value = $"{Explanation} ({RandomNumberGenerator.GetHexString(32)})";
        ReadOnlyMemory<byte> command = SqlWire.Encode(
            new SqlRequest([new SqlStatement($"SELECT '{value}' AS {Column}")]) { User = exchange.Caller.UserOfWrites }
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

        if (ValueOf(answer) != value)
        {
            throw IdempotencyKey.RefuseRepetition(exchange, Explanation);
        }

        // A write of the handler with the same key would be taken for a repetition of the claim.
        exchange.Request.Headers.Remove(IdempotencyKey.Header);
    }

    private static string? ValueOf(SqlAnswer answer) =>
        answer.Results is [SqlRows { Columns: [{ Name: Column }], Count: 1 } rows]
        && rows[0][0] is { Kind: SqlValueKind.Text } value
            ? value.Text
            : null;

    private Func<RequestContext, Task>? Protect(Func<RequestContext, Task>? handler, bool hasDryRun) =>
        handler is null
            ? null
            : exchange =>
                IdempotencyKey.IsIn(exchange) && !(hasDryRun && exchange.Parameters.Has("dry_run"))
                    ? RunOnceAsync(exchange, handler)
                    : handler(exchange);

    private async Task RunOnceAsync(RequestContext exchange, Func<RequestContext, Task> handler)
    {
        // Redirect first, because the client sends the same key to the leader.
        if (!await cluster.TryRedirectAsync(exchange))
        {
            await ClaimAsync(exchange);
            await handler(exchange);
        }
    }
}
