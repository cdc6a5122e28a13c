using System.Text.RegularExpressions;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>What a cluster reveals about its setup and its clients, for <see cref="UpgradeSteps"/>.</summary>
/// <param name="Cluster">The cluster's facts.</param>
/// <param name="Older">The members that run an earlier release than this command.</param>
internal sealed partial record UpgradeEvidence(ClusterFacts Cluster, IReadOnlyList<ClusterFacts.Report> Older)
{
    /// <summary>Those of <see cref="Older"/> whose address isn't a loopback address.</summary>
    internal IReadOnlyList<ClusterFacts.Report> Exposed { get; init; } = [];

    /// <summary>Whether the nodes accept this command without credentials.</summary>
    internal bool IsAnonymous { get; init; }

    /// <summary>The HTTP routes that any node has served since it started.</summary>
    internal IReadOnlyList<string> Routes { get; init; } = [];

    /// <summary>The accounts of the default database.</summary>
    internal AccountList Accounts { get; init; } = AccountList.Empty;

    /// <summary>What couldn't be read, as noun phrases.</summary>
    internal IReadOnlyList<string> Unread { get; init; } = [];

    /// <summary>Whether applications embed the nodes. Only the server reports how it authenticates.</summary>
    internal bool IsEmbedded => Older.Any(static each => AccessRules.Authentication.Text(each.Vitals) is null);

    /// <summary>Returns null if no member runs an earlier release.</summary>
    internal static async Task<UpgradeEvidence?> CollectAsync(
        Invocation run,
        Connection connection,
        MembersView view,
        ClusterFacts cluster,
        CancellationToken cancellation
    )
    {
        if (VersionRules.FindOlder(cluster, cluster.OfferedVersion) is not [_, ..] older)
        {
            return null;
        }

        var evidence = new UpgradeEvidence(cluster, older)
        {
            Exposed = older.FindAll(each => AddressOf(each) is { IsLoopback: false }),
            IsAnonymous = run.Credential is null,
        };
        if (evidence.IsEmbedded)
        {
            return evidence;
        }

        List<string> unread = [];
        string?[] pages = await Task.WhenAll(cluster.Reports.Select(each => TryReadMetricsAsync(AddressOf(each))));
        if (pages.Contains(null))
        {
            unread.Add($"the metrics of {MemberText.Names(cluster.Reports.Where((_, at) => pages[at] is null))}");
        }

        AccountList accounts = AccountList.Empty;
        try
        {
            accounts = await AccountEdit.ListAsync(connection, cancellation);
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            unread.Add("the accounts");
        }

        return evidence with
        {
            Routes = [.. Route().Matches(string.Concat(pages)).Select(static each => each.Value)],
            Accounts = accounts,
            Unread = unread,
        };

        NodeAddress? AddressOf(ClusterFacts.Report report) =>
            view.Find(report.Member.Id)?.Address is [_, ..] text ? NodeAddress.Parse(text) : null;

        async Task<string?> TryReadMetricsAsync(NodeAddress? address)
        {
            try
            {
                return address is { } node ? await NodeHttp.ReadTextAsync(run, node, "metrics", cancellation) : null;
            }
            catch (FailureException) when (!cancellation.IsCancellationRequested)
            {
                return null;
            }
        }
    }

    [GeneratedRegex("(?<=http_route=\")[^\"]+", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Route();
}
