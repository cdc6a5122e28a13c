using System.Net;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Logs an <see cref="AuditEvent"/> for each administrative HTTP request.</summary>
/// <remarks>The required permission selects the requests, so a new route is audited by default.</remarks>
internal sealed class RequestAudit(NodeEvents? events)
{
    internal static bool AppliesTo(RequestContext exchange, Route route) =>
        exchange.Request.Method is "POST" or "DELETE"
            ? (
                route.AuditsAllUsers
                || route.NeedsOf(exchange.Request.Method)
                    is RequiredPermission.Administrator
                        or RequiredPermission.Everything
            )
                && !route.PostReads
                && !exchange.Parameters.IsDryRun
            : route.IsBackup && exchange.Request.Method is "GET";

    /// <summary>Runs the request, and logs its outcome.</summary>
    internal async Task RunAsync(RequestContext exchange, Route route, Func<RequestContext, Task> handler)
    {
        try
        {
            await handler(exchange);
        }
        catch (Exception failure)
        {
            Write(
                exchange,
                route,
                exchange.Response.HasStarted || Failures.IsUnknown(exchange.Http) ? AuditEvent.Unknown
                    : failure is RequestRefusedException or BadHttpRequestException or DatabaseException
                        ? AuditEvent.Rejected
                    : AuditEvent.OutcomeOf(failure)
            );
            throw;
        }

        Write(
            exchange,
            route,
            Failures.IsUnknown(exchange.Http) ? AuditEvent.Unknown
                : exchange.Response.StatusCode < StatusCodes.Status300MultipleChoices ? AuditEvent.Succeeded
                : AuditEvent.Rejected
        );
    }

    // Uses the route's path, because the client's URL may contain anything, including credentials.
    internal void Write(RequestContext exchange, Route route, string outcome)
    {
        string request = $"{exchange.Request.Method} {route.Path}";
        request += exchange.Database is { } database ? $" in database {database.Name}" : "";
        string? action = route.IsBackup ? AuditEvent.Backup : exchange.AuditAction;
        Write(exchange, action is null ? request : $"{action} ({request})", outcome);
    }

    /// <summary>Logs an action, which may be one of several in the request.</summary>
    internal void Write(RequestContext exchange, string action, string outcome)
    {
        ConnectionInfo connection = exchange.Http.Connection;
        new AuditEvent(
            AuditEvent.UserOf(
                exchange.Caller.Login,
                exchange.Caller.IsExternal ? exchange.Caller.Name : exchange.Caller.AccountName
            ),
            connection.RemoteIpAddress is { } ip ? new IPEndPoint(ip, connection.RemotePort).ToString() : "unknown",
            action
        ).Write(events, outcome);
    }
}
