using Graft.Consensus;
using Graft.Network;
using Graft.Run.Files;
using Graft.Run.Files.Tests;

namespace Graft.Run.Tests;

/// <summary>A machine that doesn't run the application can back up the application's database.</summary>
public sealed class FollowerBackupTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-backup-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_followers_backup_contains_the_latest_acknowledged_commit()
    {
        await using GraftNode leader = await StartAsync("leader", join: null);
        await using GraftNode follower = await StartAsync("follower", leader);
        byte[] page = Transaction.DrawFirstPage(new SeededRandom(1), 1);
        ulong run = (await leader.Group().WriteAsync(PageCommand.BeginRun, default, Token)).Index.Value;
        byte[] commit = Transaction.Encode(PageCommandKind.Commit, run, "shop.db", 1, 0, 1, [(1, page)]);
        await leader.Group().WriteAsync(commit, default, Token);
        PageStateMachine? machine = null;
        await follower
            .Group()
            .VisitAsync(each => machine = (PageStateMachine)each, ReadConsistency.Local, default, Token);
        var backup = new ProgramData(
            new ProgramOptions
            {
                Command = ["site"],
                Databases = [new ProgramDatabase("shop.db", "shop.db")],
                Machines = [],
                Supervisor = [],
                Home = _folder.FullName,
            },
            machine!,
            follower.Group
        );
        using var copy = new MemoryStream();

        bool isComplete = await backup.CopyAsync(name: null, isLocal: false, copy, isBackup: true, Token);

        Assert.True(isComplete);
        Assert.Equal(page, copy.ToArray());
    }

    private Task<GraftNode> StartAsync(string name, GraftNode? join)
    {
        var options = new NodeOptions
        {
            DataDirectory = Path.Join(_folder.FullName, name),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = join is null,
            ElectionTimeout = TimeSpan.FromMilliseconds(100),
            SegmentBytes = 5 << 20,
            LogCacheBytes = 9 << 20,
        };
        if (join is not null)
        {
            options.Join.Add(join.Address);
            options.JoinAs = MemberKind.Learner;
        }

        var pages = new PageOptions { Directory = Path.Join(_folder.FullName, $"{name}-pages") };
        return GraftNode.StartAsync(options, () => new PageStateMachine(pages, TimeProvider.System), Token);
    }
}
