using System.Globalization;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// This node's view of the cluster. A method contacts other nodes only if documented to do so, and then with a short
/// timeout.
/// </summary>
/// <remarks>Each database has its own view, whose <see cref="Group"/> replicates that database.</remarks>
internal sealed class ClusterView
{
    // A status page may take one second: half for the leader, and half for the other members if the leader doesn't
    // respond.
    internal static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);

    private string _otherCluster = "";
    private HostedDatabase? _named;

    internal ClusterView(GraftNode node, NodeAddress address, ServerOptions options, Timeline timeline)
    {
        (Node, Group, Address, Options, Root) = (node, node.Group(), address, options, this);
        node.Health.Supplement = facts =>
        {
            DateTimeOffset now = TimeProvider.System.GetUtcNow();
            return facts with
            {
                CommandSuffix = $" -c {address}",
                Age = now - timeline.Begin ?? facts.Age,
                RecentElections = timeline
                    .Read(long.MaxValue, 100)
                    .Where(each => each.Kind == "leader" && now - each.Time < TimeSpan.FromMinutes(10))
                    .DistinctBy(static each => each.Term)
                    .Count(),
            };
        };
    }

    internal GraftNode Node { get; }

    /// <summary>When the server started. The views of all databases share this value.</summary>
    internal DateTimeOffset StartedAt { get; } = TimeProvider.System.GetUtcNow();

    internal GraftGroup Group { get; private set; }

    /// <summary>The name of this view's database, or null for the default database.</summary>
    internal string? DatabaseName => _named?.Name;

    /// <summary>The view of the default database.</summary>
    internal ClusterView Root { get; }

    /// <summary>The group of a named database, or null for the default database.</summary>
    internal GroupId? NamedGroup => _named?.Id;

    /// <summary>This node's advertised address.</summary>
    internal NodeAddress Address { get; }

    internal ServerOptions Options { get; }

    internal NodeNameTable Names => Node.Runtime.Names;

    /// <summary>Connects to other nodes using this node's certificates.</summary>
    internal INetwork Network { get; init; } = new SocketNetwork();

    /// <summary>Returns the current cluster secret, or null if this node has none.</summary>
    internal Func<Credential?> Secret { get; init; } = static () => null;

    /// <summary>This node's databases, or null if its state machine isn't SQLite.</summary>
    internal DatabaseHost? Databases { get; init; }

    internal IEnumerable<HostedDatabase> NamedDatabases => Databases?.All.Where(static each => !each.IsDefault) ?? [];

    private string AddressText => field ??= Address.ToString();

    /// <summary>The archive for this node's writes, or null if archiving is off.</summary>
    internal NodeArchive? Archive { get; init; }

    /// <summary>Whether this node was started with <c>graft run</c>.</summary>
    internal bool HasApplication { get; init; }

    /// <summary>
    /// A warning that the nodes in this node's join list belong to another cluster. Empty if none of them does.
    /// </summary>
    internal string OtherCluster
    {
        get => Volatile.Read(ref Root._otherCluster);
        set => Volatile.Write(ref Root._otherCluster, value);
    }

    internal bool IsVoter => Group.Members.IsVoter(Node.Id);

    /// <summary>Creates the view of a named database.</summary>
    internal ClusterView For(HostedDatabase database)
    {
        var view = (ClusterView)MemberwiseClone();
        (view.Group, view._named) = (database.Group, database);
        return view;
    }

    internal void SetIndex(RequestContext exchange, LogIndex index) =>
        exchange.SetHeader(DatabaseIndex.Header, new DatabaseIndex(NamedGroup, index).ToString());

    internal void SetServedBy(RequestContext exchange) => exchange.SetHeader("X-RQLITE-SERVED-BY", AddressText);

    /// <summary>
    /// Redirects the client to the leader if the request asks for that and this node isn't the leader.
    /// </summary>
    /// <returns>Whether the client was redirected, in which case the response is complete.</returns>
    /// <exception cref="RequestRefusedException">
    /// A redirect was requested, but the leader's address is unknown.
    /// </exception>
    internal async Task<bool> TryRedirectAsync(RequestContext exchange)
    {
        if (!exchange.Parameters.Has("redirect") || Group.HasLeaderRole)
        {
            return false;
        }

        if (Group.Leader is not { } leader || Find(await Group.StatusAsync(), leader) is not { } address)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "leader not found");
        }

        // A client that drops the selecting header must not reach the default database.
        string selector = NamedGroup is { } id ? $"&{DatabaseSelector.IdParameter}={DatabaseSelector.Format(id)}" : "";
        exchange.Response.StatusCode = StatusCodes.Status301MovedPermanently;
        exchange.Response.Headers.Location =
            $"{exchange.Request.Scheme}://{address}{exchange.Request.Path}{exchange.Request.QueryString}{selector}";
        if (NamedGroup is not null)
        {
            // The same URL may select another database later, or with another header.
            exchange.Response.Headers.CacheControl = "no-store";
        }

        return true;
    }

    /// <summary>Returns a node's address, or null if unknown.</summary>
    internal NodeAddress? Find(GroupStatus status, NodeId node) =>
        node == Node.Id ? Address
        : status.Peers.FirstOrDefault(peer => peer.Node == node) is { } peer ? peer.Link?.Address ?? peer.Address
        : null;

    /// <summary>
    /// Queries the leader's view of the members. Returns null if no leader is known or the leader doesn't respond
    /// promptly.
    /// </summary>
    /// <remarks>
    /// Followers don't normally contact each other, so a follower doesn't know whether the others are up.
    /// </remarks>
    internal Task<MembersView?> QueryLeaderAsync(CancellationToken cancellation) =>
        QueryLeaderAsync(Group, cancellation);

    /// <inheritdoc cref="QueryLeaderAsync(CancellationToken)"/>
    internal static async Task<MembersView?> QueryLeaderAsync(GraftGroup? group, CancellationToken cancellation)
    {
        if (group?.Leader is null)
        {
            return null;
        }

        try
        {
            return await group.Roster.ListAsync(QueryTimeout, cancellation);
        }
        catch (GraftException)
        {
            return null;
        }
    }

    /// <summary>Queries each member directly, which works without a leader.</summary>
    internal Task<IReadOnlyList<MemberReport>> QueryMembersAsync(CancellationToken cancellation) =>
        Node.AskMembersAsync(Group.Id, QueryTimeout, cancellation);

    /// <summary>Resolves a node id, or a member's name or address, to a node id.</summary>
    /// <returns>The id, or null if the string is none of these.</returns>
    /// <exception cref="RequestRefusedException">
    /// Several members share the name or address, such as a lost node and the node that replaces it.
    /// </exception>
    internal NodeId? Parse(GroupStatus status, string text)
    {
        ReadOnlySpan<char> digits = text.StartsWith('n') ? text.AsSpan(1) : text;
        NodeId? id = ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value)
            ? new NodeId(value)
            : null;
        if (id is { } known && status.Membership.Contains(known))
        {
            return id;
        }

        // A name such as n1 also parses as an ID, so names take precedence over the IDs of non-members.
        NodeId? found = null;
        foreach (Member member in status.Membership.Members)
        {
            bool isName = Names.Find(member.Id) == text;
            if (isName || Find(status, member.Id)?.ToString() == text)
            {
                found = found is null
                    ? member.Id
                    : throw new RequestRefusedException(
                        $"{text} is the {(isName ? "name" : "address")} of both {found} and {member.Id}; "
                            + "specify the node ID instead"
                    );
            }
        }

        return found ?? id;
    }

    /// <summary>
    /// Whether a member is reachable from here. This node always is. Another node is reachable while the link is
    /// connected.
    /// </summary>
    internal bool IsReachable(GroupStatus status, NodeId node) =>
        node == Node.Id || status.Peers.FirstOrDefault(peer => peer.Node == node)?.Link is { IsConnected: true };
}
