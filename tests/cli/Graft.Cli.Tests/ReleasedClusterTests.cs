using Graft.Consensus;
using Graft.Network;
using Graft.Run;
using Graft.Run.Files;
using Graft.Sqlite;
using Graft.Storage;
using Graft.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Cli.Tests;

/// <summary>
/// Starts the three members of a cluster that a release left with unapplied entries (<c>tests/Releases/clusters</c>).
/// The network is in memory, because the members know each other by the addresses of the recording.
/// </summary>
[Trait("Tier", "All")]
public sealed class ReleasedClusterTests : IAsyncDisposable
{
    private const string People = "SELECT group_concat(concat_ws(',', id, name, drawn, since), char(10)) FROM people";

    private readonly string _root = Directory.CreateTempSubdirectory("graft-released-").FullName;
    private readonly MemoryNetwork _network = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _loops = [];
    private readonly List<Member> _members = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_loops);
        foreach (Member member in _members)
        {
            await member.Node.DisposeAsync();
            await member.Pages.DisposeAsync();
        }

        _stop.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    /// <summary>Without their database files, the members replay their whole logs.</summary>
    [Theory]
    [InlineData("clusters/statements", true)]
    [InlineData("clusters/statements", false)]
    [InlineData("clusters/rules-3", true)]
    [InlineData("clusters/rules-3", false)]
    [InlineData("clusters/rules-6", true)]
    [InlineData("clusters/rules-6", false)]
    public async Task A_cluster_applies_its_pending_entries_and_converts(string fixture, bool keepsDatabaseFiles)
    {
        await ExtractAsync(fixture, keepsDatabaseFiles ? null : "sqlite");
        string expected = await ReleasedFixtures.ReadAsync(fixture, "cluster-people.csv");

        await StartAsync(0, "");
        await StartAsync(1, "");
        Assert.Equal(expected, await ReleasedFixtures.QueryAsync(_members[0].Database, People));
        await StartAsync(2, "");

        await Task.WhenAll(_members.Select(static each => ReleasedFixtures.UntilConvertedAsync(each.Database.Machine)));
        await ReleasedFixtures.AssertConvertsAsync(_members[2].Database);
        foreach (Member member in _members)
        {
            const string Note = "SELECT body FROM notes('unapplied')";
            Assert.Equal(expected, await ReleasedFixtures.QueryAsync(member.Database, People));
            Assert.Equal("added Unapplied", await ReleasedFixtures.QueryAsync(member.Database, Note));
            Assert.Equal("ok", await ReleasedFixtures.QueryAsync(member.Database, "PRAGMA integrity_check"));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cluster_of_graft_run_applies_its_pending_commit_and_converts(bool keepsPageFiles)
    {
        const string Fixture = "clusters/run-rules-1";
        await ExtractAsync(Fixture, keepsPageFiles ? null : "data/pages");
        string expected = await ReleasedFixtures.ReadAsync(Fixture, "cluster-visits.csv");
        for (int at = 0; at < 3; at++)
        {
            await StartAsync(at, "data");
        }

        foreach (Member member in _members)
        {
            GraftGroup pages = await member.Node.CreateGroupAsync(ProgramNode.Pages, cancellation: Token);
            await pages.WaitAsync(cancellation: Token);
            Assert.Equal(1, member.Pages.Rules);
        }

        await Poll.UntilAsync(TrySwitchAsync);

        await ReleasedFixtures.AssertConvertsAsync(_members[0].Database);
        foreach (Member member in _members)
        {
            await Poll.UntilAsync(() => member.Pages.Rules == PageStateMachine.RulesMax);
            Assert.Equal(expected, await ReadVisitsAsync(member.Pages));
        }
    }

    // The leader does this before it starts the application.
    private async Task<bool> TrySwitchAsync()
    {
        if (_members.Find(static each => each.Node.Group(ProgramNode.Pages).IsLeader) is not { } leader)
        {
            return false;
        }

        GraftGroup pages = leader.Node.Group(ProgramNode.Pages);
        await new TreeSwitch(leader.Node, pages, leader.Pages, NullLogger.Instance).EnsureAsync(Token);
        return true;
    }

    private async Task ExtractAsync(string fixture, string? omitted)
    {
        await ReleasedFixtures.ExtractAsync(fixture, "cluster", _root);
        foreach (string member in omitted is null ? [] : Directory.GetDirectories(_root))
        {
            Directory.Delete(Path.Join(member, omitted), recursive: true);
        }
    }

    private async Task StartAsync(int at, string subdirectory)
    {
        string data = Path.Join(_root, $"n{at + 1}", subdirectory);
        string[] addresses = await File.ReadAllLinesAsync(Path.Join(_root, "addresses"), Token);
        var options = new NodeOptions
        {
            Listen = NodeAddress.Parse(addresses[at]),
            DefaultTimeout = HangLimit.Duration,
        };
        var seams = new NodeSeams
        {
            Disk = new FileDisk(data),
            Time = TimeProvider.System,
            Seed = (ulong)at + 1,
            Network = _network.At(options.Listen.Host),
        };
        var machine = new SqliteStateMachine(new SqliteOptions { Directory = Path.Join(data, "sqlite") });
        var pages = new PageStateMachine(new PageOptions { Directory = ProgramNode.PagesIn(data) }, seams.Time);
        GraftNode node = await GraftNode.StartAsync(options, seams, MachineOf, Token);
        var database = new SqliteDatabase(node.Group(), machine);
        _members.Add(new Member(node, database, pages));
        _loops.Add(database.KeepAgreedAsync(_stop.Token));

        IStateMachine MachineOf(GroupId group) => group == ProgramNode.Pages ? pages : machine;
    }

    private async Task<string?> ReadVisitsAsync(PageStateMachine pages)
    {
        string path = Path.Join(_root, "copy.db");
        using (ITreeContent content = pages.Tree.Open(TreePath.Of("shop.db"))!)
        {
            byte[] bytes = new byte[content.Entry.Size];
            Assert.Equal(bytes.Length, content.Read(0, bytes));
            await File.WriteAllBytesAsync(path, bytes, Token);
        }

        using SqliteConnection copy = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            path,
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );
        Assert.Equal("ok", copy.Scalar("PRAGMA integrity_check"));
        return copy.Scalar("SELECT group_concat(id || ',' || page, char(10) ORDER BY id) FROM visits");
    }

    private sealed record Member(GraftNode Node, SqliteDatabase Database, PageStateMachine Pages);
}
