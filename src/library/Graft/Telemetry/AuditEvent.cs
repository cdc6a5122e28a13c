using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft;

/// <summary>An administrative request, which the node that received it logs without a rate limit.</summary>
/// <param name="User">The authenticated caller.</param>
/// <param name="Address">The remote address of the caller's connection.</param>
/// <param name="Action">The request. Must contain no secret, and must quote the caller's text.</param>
internal sealed partial record AuditEvent(string User, string Address, string Action)
{
    internal const string Backup = "download a backup";

    internal const string Started = "started";
    internal const string Succeeded = "succeeded";
    internal const string Rejected = "rejected";
    internal const string Unknown = "unknown";

    /// <summary>Describes a call from the application that embeds the node.</summary>
    internal static AuditEvent InProcess(string action) => new("the application", "this process", action);

    /// <param name="login">The authenticated login, or null.</param>
    /// <param name="account">The account that the login belongs to, if known.</param>
    internal static string UserOf(Login? login, string? account = null) =>
        login?.Kind switch
        {
            null => "anonymous",
            LoginKind.Secret => "cluster secret",
            LoginKind.Token when account is null => $"token {LogText.Quote(login.Name)}",
            LoginKind.Token => $"{LogText.Quote(account)} (token {LogText.Quote(login.Name)})",
            _ => LogText.Quote(login.Name),
        };

    internal static string Describe(GroupId group, MembersRequest request)
    {
        IEnumerable<string> edits = request
            .Change.Edits.Select(static edit => edit.ToString())
            .Concat(
                request.Addresses.Select(static each => $"{each.Node} at {LogText.Quote(each.Address.ToString())}")
            );
        return $"change the members of {group} ({string.Join(", ", edits)}{(request.Force ? ", forced" : "")})";
    }

    internal static string DescribeTransfer(GroupId group, NodeId? target) =>
        $"transfer the leadership of {group}{(target is null ? "" : $" to {target}")}";

    internal static string DescribeCancel(string id, string? owner = null) =>
        $"cancel activity {LogText.Quote(id)}{(string.IsNullOrEmpty(owner) ? "" : $" of user {LogText.Quote(owner)}")}";

    internal static string OutcomeOf(Exception failure) =>
        failure is RejectedException or ReadFailedException ? Rejected : Unknown;

    internal void Write(NodeEvents? events, string outcome)
    {
        events?.Write(logger => Log.Audit(logger, Action, User, Address, outcome));
    }

    /// <summary>Runs the request, and logs its outcome.</summary>
    internal async Task<T> RunAsync<T>(NodeEvents? events, Func<Task<T>> request)
    {
        try
        {
            T result = await request();
            Write(events, Succeeded);
            return result;
        }
        catch (Exception failure)
        {
            Write(events, OutcomeOf(failure));
            throw;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            1501,
            LogLevel.Information,
            "Audit: {Action}; user: {User}; address: {Address}; outcome: {Outcome}."
        )]
        internal static partial void Audit(ILogger logger, string action, string user, string address, string outcome);
    }
}
