using System.Globalization;
using Graft.Archive;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The state of a cluster that decides which metadata it receives from an archive.</summary>
/// <param name="Cluster">The cluster's ID.</param>
/// <param name="Leader">The leader's report, which contains the settings.</param>
/// <param name="Accounts">The accounts; null if this client can't read them.</param>
/// <param name="HasSecret">Whether the nodes have a cluster secret, without which they accept no accounts.</param>
/// <param name="HasTables">Whether the database has tables; null under <c>graft run</c>.</param>
internal sealed record RestoreTarget(
    ClusterId? Cluster,
    NodeVitals Leader,
    AccountList? Accounts,
    bool HasSecret,
    bool? HasTables
)
{
    internal const string KeepsOwn = "the cluster keeps its own";

    private const string MarkerPrefix = "unfinished-restore-";
    private const string ReplacementSuffix = "-replace";
    private const long MarkerLifetimeSeconds = 24 * 60 * 60;

    /// <summary>The time of the query, by the command's clock.</summary>
    internal DateTimeOffset Time { get; init; }

    /// <summary>The group of the database that the restore writes to.</summary>
    internal GroupId Group { get; init; } = GraftNode.DefaultGroup;

    /// <summary>Whether the restore has created the database, so that nobody has chosen its settings.</summary>
    internal bool IsCreated { get; init; }

    /// <summary>Whether foreign keys are enforced; null if that is unknown.</summary>
    internal bool? ForeignKeys { get; init; }

    /// <summary>The enabled extensions; null if the database can't have any.</summary>
    internal ExtensionList? Extensions => ClusterExtensions.Read(Leader);

    /// <summary>
    /// Whether the cluster isn't in use yet. An application creates data as soon as it starts, so under
    /// <c>graft run</c> only the accounts count. False for a client that can't read the accounts, because only an
    /// administrator may change the settings and webhooks.
    /// </summary>
    internal bool IsNew => Accounts is not null && (HasTables is { } hasTables ? !hasTables : HasNoUsers);

    /// <summary>Whether the cluster is known to have no users, except for markers.</summary>
    internal bool HasNoUsers => Accounts is { } list && MarkersIn(list).Length == list.Accounts.Count;

    /// <summary>
    /// Returns the name of the user that exists while accounts are being restored. Without it, a repeated restore
    /// couldn't distinguish a token that is still missing from one that was revoked since.
    /// </summary>
    /// <remarks>
    /// The marker of a replacement lets no other restore add accounts, because that would mix them with the target's
    /// own, and revive revoked tokens without being asked to.
    /// </remarks>
    internal static string MarkerOf(ClusterId source, DateTimeOffset time, bool replacesUsers = false) =>
        string.Create(CultureInfo.InvariantCulture, $"{MarkerPrefix}{source}-{time.ToUnixTimeSeconds()}")
        + (replacesUsers ? ReplacementSuffix : "");

    internal static string[] MarkersIn(AccountList list) =>
        [.. list.Accounts.Keys.Where(static name => name.StartsWith(MarkerPrefix, StringComparison.Ordinal))];

    internal static async Task<RestoreTarget> QueryAsync(
        Invocation run,
        Connection connection,
        bool? hasTables,
        bool isDamaged,
        CancellationToken cancellation
    )
    {
        NodeVitals leader = await QuerySettingsAsync(run, connection, cancellation);
        AccountList? accounts = null;
        try
        {
            accounts =
                isDamaged || leader.Damage.Length > 0 ? null : await AccountEdit.ListAsync(connection, cancellation);
        }
        catch (FailureException denied) when (denied.Failure.Code == FailureCode.Auth)
        {
            // The client is one of the cluster's users, but not an administrator.
        }

        // The report on a named database doesn't show whether the node has a secret.
        bool hasSecret = AccessRules.Authentication.Text(leader) is { } mode
            ? mode != AccessRules.NoSecret
            : run.Credential is not null;
        return new(connection.Client.Cluster, leader, accounts, hasSecret, hasTables)
        {
            Time = run.Terminal.Time.GetUtcNow(),
            Group = connection.Client.Group,
        };
    }

    /// <summary>Identifies a source. The result equals <see cref="Cluster"/> only for the target itself.</summary>
    /// <remarks>Another database of the same cluster is as foreign to the target as another cluster is.</remarks>
    internal ClusterId OriginOf(GroupSource source) => OriginOf(source.Cluster, source.Group);

    /// <inheritdoc cref="OriginOf(GroupSource)"/>
    internal ClusterId OriginOf(ClusterId cluster, GroupId group) =>
        GroupNames.IsAssigned(Group) || GroupNames.IsAssigned(group)
            ? new(cluster.Value ^ group.Value ^ Group.Value)
            : cluster;

    /// <summary>Returns whether a restore of a cluster's accounts was interrupted, and its marker is recent.</summary>
    internal bool IsRestoring(ClusterId source) => FindRecentMarkers(source).Length > 0;

    /// <summary>Returns why a cluster's archived accounts aren't restored; null if they are.</summary>
    internal string? WhyNoAccounts(ClusterId source, AccountSource choice) =>
        choice == AccountSource.None ? "--accounts is none"
        : Array.Exists(FindRecentMarkers(source), static name =>
            !name.EndsWith(ReplacementSuffix, StringComparison.Ordinal)
        )
            ? null
        : choice != AccountSource.Replace && (!HasNoUsers || (source == Cluster && choice == AccountSource.Newest))
            ? KeepsOwn
        : HasSecret ? null
        : "the nodes have no --secret-file, so anyone can connect";

    private string[] FindRecentMarkers(ClusterId source) =>
        Array.FindAll(MarkersIn(Accounts ?? AccountList.Empty), name =>
            name[MarkerPrefix.Length..].Split('-') is [var cluster, var time, ..]
            && cluster == source.ToString()
            && long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out long seconds)
            && Math.Abs(Time.ToUnixTimeSeconds() - seconds) < MarkerLifetimeSeconds
        );

    // Behind a tunnel or a load balancer, the leader's own address is unreachable. Other nodes have the settings too.
    private static async Task<NodeVitals> QuerySettingsAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        try
        {
            if (await ClusterTimeZone.QueryLeaderVitalsAsync(run, connection, cancellation) is { } leader)
            {
                return leader;
            }
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Unreachable)
        {
            // The next call reports the error if the seed is unreachable too.
        }

        return (await NodeReport.QueryAsync(run, run.Seeds.Addresses[0], run.Timeout, false, cancellation)).Vitals;
    }
}
