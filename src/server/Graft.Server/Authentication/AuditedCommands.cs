using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Describes the database's administrative commands for audit events, without their secrets.</summary>
internal static class AuditedCommands
{
    /// <returns>Null for an ordinary write, and for bytes that aren't a command.</returns>
    internal static string? Describe(ReadOnlyMemory<byte> command)
    {
        try
        {
            return SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body) switch
            {
                SqlCommandKind.Accounts => Describe(AccountCodec.ReadChange(body)),
                SqlCommandKind.Webhooks => Describe(WebhookCodec.ReadChange(body)),
                SqlCommandKind.TimeZone =>
                    $"set time zone to {LogText.Quote(SqlCommandCodec.ReadTimeZone(body, out _).Name)}",
                SqlCommandKind.LoadEnd or SqlCommandKind.LoadRun => "restore from an upload",
                _ => SqlWire.IsForAdministrators(command.Span) ? SqlWire.Describe(command) : null,
            };
        }
        catch (SqlFormatException)
        {
            return null;
        }
    }

    // Omits the URL, whose path or query often contains a token.
    internal static string Describe(WebhookChange change) =>
        change switch
        {
            WebhookChange.Put put => $"save webhook {LogText.Quote(put.Webhook.Name)}",
            WebhookChange.Remove remove => $"remove webhook {LogText.Quote(remove.Name)}",
            _ => "change the progress of webhooks",
        };

    internal static bool IsRejection(ReadOnlyMemory<byte> result)
    {
        try
        {
            return SqlWire.DecodeAnswer(result).FirstFailure is not null;
        }
        catch (SqlFormatException)
        {
            // The write was not a command for the database.
            return false;
        }
    }

    private static string Describe(AccountChange change) =>
        change switch
        {
            AccountChange.Put put => $"save user {LogText.Quote(put.Name)} with "
                + (put.Password is null ? "" : "a new password and ")
                + $"permissions [{string.Join(", ", put.Rights.Names.Select(LogText.Quote))}]",
            AccountChange.Remove remove => $"remove user {LogText.Quote(remove.Name)}",
            AccountChange.AddToken { Token: var token } =>
                $"create token {LogText.Quote(token.Id)} for user {LogText.Quote(token.User)}",
            AccountChange.RevokeToken revoke => $"revoke token {LogText.Quote(revoke.Id)}",
            _ => "change users or tokens",
        };
}
