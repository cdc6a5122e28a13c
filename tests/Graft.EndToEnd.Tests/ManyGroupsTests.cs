using System.Text;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Replaces and recovers the nodes of an embedded cluster with many groups, using real processes.</summary>
[Trait("Tier", "All")]
public sealed class ManyGroupsTests : IAsyncDisposable
{
    private readonly GraftNodes _commands = new();
    private readonly NodeAddress[] _addresses =
    [
        .. Enumerable.Range(0, 6).Select(static _ => NodeAddress.Parse($"{FreePorts.Reserve()}")),
    ];
    private readonly SortedDictionary<int, NodeChild> _nodes = [];
    private readonly List<GraftClient> _clients = [];

    private CancellationToken Token => _commands.Bound;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));
        await Task.WhenAll(_nodes.Values.Select(static node => node.DisposeAsync().AsTask()));
        await _commands.DisposeAsync();
    }

    [Fact]
    public async Task All_nodes_are_replaced_under_load_while_the_caller_and_leaders_are_killed()
    {
        GraftClient[] groups = await StartClusterAsync(3);
        using var load = CancellationTokenSource.CreateLinkedTokenSource(Token);
        using var inFlight = new SemaphoreSlim(4);
        Task<List<ulong>>[] writers = [.. groups.Select(group => WriteUntilAsync(group, inFlight, load.Token))];

        int interrupted = 0;
        for (int old = 0; old < 3; old++)
        {
            await StartAsync(old + 3);
            string id = _nodes[old].Node;
            int leader = await BeginRemovalAsync(groups[0], id);
            await KillAsync(leader);
            int unfinished = await CountGroupsAsync(groups, view => Lists(view, id));
            TestContext.Current.TestOutputHelper?.WriteLine($"{unfinished} groups still listed node {old}");
            interrupted += unfinished;
            await StartAsync(leader);

            leader = await Poll.UntilAsync(async () => LeaderOf(await TryListAsync(groups[^1])), static at => at >= 0);
            await KillAsync(leader);
            await StartAsync(leader);
            await UntilAllAsync(groups, view => !Lists(view, id) && view.Membership.IncomingVoters.Length == 3);
            await KillAsync(old);
        }

        await load.CancelAsync();
        List<ulong>[] acknowledged = await Task.WhenAll(writers);

        TestContext.Current.TestOutputHelper?.WriteLine($"{acknowledged.Sum(static each => each.Count)} writes");
        await Task.WhenAll(groups.Select((group, i) => AssertAppliedAsync(group, acknowledged[i])));
        await _commands.UntilAsync(0, "status", "--check", "-c", $"{_addresses[5]}");
        Assert.SkipWhen(interrupted == 0, "Every change was complete before its caller was killed.");
    }

    [Fact]
    public async Task One_recovery_makes_every_group_writable_after_three_of_five_nodes_are_lost()
    {
        GraftClient[] groups = await StartClusterAsync(5);
        await Task.WhenAll(groups.Select(group => WriteAsync(group, 1, Token)));
        await UntilAllAsync(groups, static view => view.Members.All(static member => member.Lag == 0));
        string[] lost = [_nodes[0].Node, _nodes[1].Node, _nodes[2].Node];
        for (int node = 0; node < 5; node++)
        {
            await KillAsync(node);
        }

        await _commands.ExpectAsync(
            0,
            ["member", "force-remove", .. lost, "--data", DataOf(3), "--data", DataOf(4), "--yes"]
        );
        await StartAsync(3);
        await StartAsync(4);

        groups = Connect();
        await Task.WhenAll(groups.Select(group => WriteAsync(group, 2, Token)));
        await Task.WhenAll(groups.Select(group => AssertAppliedAsync(group, [1, 2])));
        await UntilAllAsync(groups, static view => view.Membership.IncomingVoters.Length == 2);
    }

    // Kills the command as soon as the default group has committed the removal. Returns that group's leader.
    private async Task<int> BeginRemovalAsync(GraftClient first, string id)
    {
        using var caller = CancellationTokenSource.CreateLinkedTokenSource(Token);
        string[] typed = ["member", "remove", id, "--keep-running", "--yes", "-c", $"{_nodes.Values.Last().Address}"];
        Task command = Task.CompletedTask;
        MembersView? view;
        while ((view = await TryListAsync(first)) is null || Lists(view, id))
        {
            command = command.IsCompleted ? GraftCommand.RunAsync("", typed, caller.Token) : command;
        }

        _nodes[LeaderOf(view)].Suspend();
        await caller.CancelAsync();
        await command.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return LeaderOf(view);
    }

    private async Task<GraftClient[]> StartClusterAsync(int size)
    {
        Assert.SkipWhen(Settings.Groups == 0, "Runs under ./test --long, or with GRAFT_GROUPS=50.");
        for (int node = 0; node < size; node++)
        {
            await StartAsync(node);
        }

        GraftClient[] groups = Connect();
        await UntilAllAsync(groups, view => view.Membership.IncomingVoters.Length == size);
        return groups;
    }

    private GraftClient[] Connect()
    {
        GraftClient[] groups =
        [
            .. Enumerable
                .Range(1, Settings.Groups)
                .Select(id => new GraftClient(
                    new ClientOptions { Seeds = [.. _addresses], Group = new GroupId((ulong)id) }
                )),
        ];
        _clients.AddRange(groups);
        return groups;
    }

    private async Task StartAsync(int node)
    {
        var options = new NodeChildOptions
        {
            Data = DataOf(node),
            Listen = _addresses[node],
            Join = [.. _nodes.Values.Select(static each => each.Address)],
            Extra = ["--groups", $"{Settings.Groups}", "--election", "1000"],
        };
        _nodes[node] = await NodeChild.StartAsync(options, Token);
    }

    private async Task KillAsync(int node)
    {
        await _nodes[node].DisposeAsync();
        _nodes.Remove(node);
    }

    private string DataOf(int node) => _commands.PathOf($"node{node}");

    private int LeaderOf(MembersView? view) =>
        _nodes.Keys.FirstOrDefault(node => _nodes[node].Node == $"{view?.Leader}", -1);

    private static bool Lists(MembersView view, string id) => view.Members.Any(member => $"{member.Node}" == id);

    private Task UntilAllAsync(GraftClient[] groups, Func<MembersView, bool> holds) =>
        Poll.UntilAsync(async () =>
            await CountGroupsAsync(groups, view => !view.IsChanging && holds(view)) == groups.Length
        );

    private async Task<int> CountGroupsAsync(GraftClient[] groups, Func<MembersView, bool> holds) =>
        (await Task.WhenAll(groups.Select(TryListAsync))).OfType<MembersView>().Count(holds);

    private async Task<MembersView?> TryListAsync(GraftClient group)
    {
        try
        {
            return await group.Roster.ListAsync(cancellation: Token);
        }
        catch (RejectedException)
        {
            return null;
        }
    }

    private static async Task WriteAsync(GraftClient group, ulong number, CancellationToken cancellation) =>
        await group.WriteAsync(LedgerCommand.Encode(1, number, 1, 64), HangLimit.Duration, cancellation);

    private static async Task<List<ulong>> WriteUntilAsync(
        GraftClient group,
        SemaphoreSlim inFlight,
        CancellationToken stop
    )
    {
        List<ulong> acknowledged = [];
        for (ulong number = 1; !stop.IsCancellationRequested; number++)
        {
            await inFlight.WaitAsync(CancellationToken.None);
            try
            {
                await WriteAsync(group, number, stop);
                acknowledged.Add(number);
            }
            catch (Exception failure) when (failure is GraftException or OperationCanceledException)
            {
                // The write may or may not have been applied.
            }
            finally
            {
                inFlight.Release();
            }
        }

        return acknowledged;
    }

    private async Task AssertAppliedAsync(GraftClient group, List<ulong> acknowledged)
    {
        QueryResult report = await group.QueryAsync(
            LedgerQuery.Report,
            ReadConsistency.Linearizable,
            HangLimit.Duration,
            Token
        );
        var applied = NumberRuns.Parse(Encoding.UTF8.GetString(report.Answer.Span).Split('\n')[1]["1 ".Length..]);
        Assert.NotEmpty(acknowledged);
        Assert.DoesNotContain(acknowledged, number => !applied.Contains(number));
        Assert.Equal(0UL, applied.Repeats);
    }
}
