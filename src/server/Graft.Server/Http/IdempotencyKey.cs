using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Graft.Server;

/// <summary>Parses and authorizes the <c>Idempotency-Key</c> header.</summary>
internal static class IdempotencyKey
{
    internal const string Header = "Idempotency-Key";

    internal static bool IsIn(RequestContext exchange) => exchange.Request.Headers.ContainsKey(Header);

    /// <summary>Removes the key of a SQL request that only reads, and returns whether a key remains.</summary>
    internal static bool KeepForWrite(RequestContext exchange, Func<bool> mayWrite)
    {
        if (IsIn(exchange) && (exchange.Caller.Lacks(RequiredPermission.Writing) is not null || !mayWrite()))
        {
            exchange.Request.Headers.Remove(Header);
        }

        return IsIn(exchange);
    }

    /// <summary>Returns the options for a request's write: its timeout, and its key if it has one.</summary>
    /// <exception cref="RequestRefusedException">The key is malformed.</exception>
    /// <exception cref="RejectedException">The key belongs to another account or cluster.</exception>
    internal static WriteOptions OptionsOf(RequestContext exchange, GraftGroup group)
    {
        var options = new WriteOptions { Timeout = exchange.Timeout };
        if (!exchange.Request.Headers.TryGetValue(Header, out StringValues key))
        {
            return options;
        }

        // Reject an empty key too, because the client believes that retrying is safe.
        if (
            key.ToString().Trim('"').Split('/') is not [var first, var second]
            || !ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out ulong session)
            || session == 0
            || !ulong.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out ulong sequence)
        )
        {
            throw new RequestRefusedException(
                $"{Header} must have the form <session>/<number>. Open a session with POST /api/v1/sessions, and "
                    + "give each write in the session a unique number"
            );
        }

        group.Sessions.Demand(session, exchange.Caller.AccountName);
        return options with { Session = session, Sequence = sequence };
    }

    /// <summary>Returns the error for a repeated request whose first response wasn't stored.</summary>
    internal static RequestRefusedException RefuseRepetition(RequestContext exchange, string advice)
    {
        Failures.SetUnknown(exchange.Http);
        return new RequestRefusedException(
            StatusCodes.Status409Conflict,
            $"the request wasn't run, because its {Header} was already used. {advice}"
        )
        {
            IsRepetition = true,
        };
    }
}
