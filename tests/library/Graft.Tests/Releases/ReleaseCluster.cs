using System.Text.Json;
using Graft.Consensus;

namespace Graft.Tests;

/// <summary>Three nodes, each of which runs one <see cref="AppRelease"/> in all of its groups.</summary>
internal sealed class ReleaseCluster(MemoryCluster world)
{
    internal static readonly string[] Names = ["a", "b", "c"];

    private readonly Dictionary<string, AppRelease> _releases = new(StringComparer.Ordinal);

    internal List<GroupId> Groups { get; } = [GraftNode.DefaultGroup];

    internal AppRelease ReleaseOf(string name) => _releases[name];

    internal async Task StartAsync(AppRelease release)
    {
        Array.ForEach(Names, name => _releases[name] = release);
        world.TrailingEntries = 2;
        world.Around = (name, _) => _releases[name].CreateMachine();
        world.Others = (name, _) => _releases[name].CreateMachine();
        await world.StartThreeAsync();
        foreach (string name in Names)
        {
            Assert.Null(await SettleAsync(name));
        }
    }

    /// <summary>Restarts a node, or starts a stopped one. Returns why it has halted, or null once it's ready.</summary>
    internal async Task<string?> DeployAsync(string name, AppRelease release)
    {
        await RestartAsync(name, release);
        return await SettleAsync(name);
    }

    internal async Task AddWitnessAsync(string name, AppRelease release)
    {
        _releases[name] = release;
        world.Configure = static (_, options) => options.JoinAs = MemberKind.Witness;
        await world.StartAsync(name, "a");
        world.Configure = null;
    }

    internal async Task RestartAsync(string name, AppRelease release)
    {
        if (world.Nodes.ContainsKey(name))
        {
            await world.StopAsync(name);
        }

        _releases[name] = release;
        await world.StartAsync(name);
    }

    internal async Task<GroupId> CreateGroupAsync(string name)
    {
        var id = new GroupId(1000 + (ulong)Groups.Count);
        await world.Nodes[name].CreateGroupAsync(id, TimeSpan.FromSeconds(30), CancellationToken.None);
        Groups.Add(id);
        return id;
    }

    internal async Task LeadAsync(string name)
    {
        GraftNode node = world.Nodes[name];
        await ReadAsync(name, GraftNode.DefaultGroup);
        if (!node.Group().IsLeader)
        {
            await node.Group().TransferLeadershipAsync(node.Id, default, CancellationToken.None);
            await world.World.UntilAsync(() => node.Group().IsLeader, "the node leads");
        }
    }

    /// <summary>Sends a command, and checks that the leader gave it the sender's meaning.</summary>
    internal async Task SendAsync(string name, SentCommand command, GroupId? group = null)
    {
        WriteResult result = await world
            .Nodes[name]
            .Group(group ?? GraftNode.DefaultGroup)
            .WriteCheckedAsync(command.Bytes, default, CancellationToken.None);
        Assert.Equal(command.Meaning, JsonSerializer.Deserialize<string>(result.Answer.Span));
    }

    /// <summary>Sends a command that must be rejected, and returns the message.</summary>
    internal async Task<string> RequireRejectedAsync(string name, SentCommand command, GroupId? group = null)
    {
        RejectedException rejected = await Assert.ThrowsAsync<RejectedException>(() => SendAsync(name, command, group));
        Assert.Equal(RejectReason.Malformed, rejected.Reason);
        return rejected.Message;
    }

    internal async Task TakeSnapshotsAsync(string name)
    {
        foreach (GroupId group in Groups)
        {
            await ReadAsync(name, group);
            await world.Nodes[name].Group(group).TakeSnapshotAsync();
        }
    }

    /// <summary>Checks that the nodes serve the same state, apart from commands that arrive meanwhile.</summary>
    internal async Task RequireEqualStatesAsync(IEnumerable<string> names)
    {
        foreach (GroupId group in Groups)
        {
            string earlier = "";
            foreach (string name in names)
            {
                string state = await ReadAsync(name, group);
                Assert.StartsWith(earlier, state, StringComparison.Ordinal);
                earlier = state;
            }
        }
    }

    internal async Task<string> ReadAsync(string name, GroupId group)
    {
        QueryResult read = await world
            .Nodes[name]
            .Group(group)
            .QueryAsync("0"u8.ToArray(), default, TimeSpan.FromSeconds(30), CancellationToken.None);
        return JsonSerializer.Deserialize<string>(read.Answer.Span)!;
    }

    private async Task<string?> SettleAsync(string name)
    {
        GraftNode node = world.Nodes[name];
        for (int polls = 0; node.Group().Halted is null && !(await node.StatusAsync()).IsReady; polls++)
        {
            Assert.InRange(polls, 0, 1000);
            await world.World.DelayAsync(TimeSpan.FromMilliseconds(30));
        }

        return node.Group().Halted?.Message;
    }
}
