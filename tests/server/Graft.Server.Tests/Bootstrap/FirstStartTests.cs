using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that after an interrupted first start, the next start keeps the same decision to bootstrap or join.
/// </summary>
public sealed class FirstStartTests
{
    private static readonly NodeAddress Own = new("a", 1);
    private static readonly NodeAddress Member = new("b", 1);

    [Fact]
    public void An_interrupted_join_resumes_despite_the_bootstrap_option() => WorldContext.Run(1, async world =>
        {
            var disk = new MemoryDisk();
            var network = new MemoryNetwork();
            await using Endpoint member = await KnownMember.ListenAsync(
                network.At("b"),
                Member,
                world.Time,
                new KnownMember(new ClusterId(5))
            );
            NodeOptions joining = await DecideAsync(disk, network, world, isToFound: true, Own, Member);
            Assert.Equal((false, "b:1 a:1"), (joining.Found, string.Join(' ', joining.Join)));

            BeBorn(disk);
            NodeOptions again = await DecideAsync(disk, network, world, isToFound: true);

            Assert.Equal((false, "b:1 a:1"), (again.Found, string.Join(' ', again.Join)));
        });

    [Fact]
    public void An_interrupted_bootstrap_resumes_until_it_has_completed() => WorldContext.Run(1, async world =>
        {
            var disk = new MemoryDisk();
            var network = new MemoryNetwork();
            Assert.True((await DecideAsync(disk, network, world, isToFound: true, Own)).Found);

            BeBorn(disk);
            NodeOptions again = await DecideAsync(disk, network, world, isToFound: false, Own, Member);
            Assert.Equal((true, 0), (again.Found, again.Join.Count));

            new FirstStart(disk).End();
            NodeOptions later = await DecideAsync(disk, network, world, isToFound: true, Own, Member);
            Assert.Equal((false, 2), (later.Found, later.Join.Count));
        });

    [Fact]
    public void A_refused_bootstrap_is_remembered_across_restarts()
    {
        var disk = new MemoryDisk();
        Assert.False(new FirstStart(disk).WasRefused);

        new FirstStart(disk).Refuse();

        Assert.True(new FirstStart(disk).WasRefused);
    }

    private static void BeBorn(MemoryDisk disk) => disk.Open("identity", DiskAccess.Create).Dispose();

    private static async Task<NodeOptions> DecideAsync(
        MemoryDisk disk,
        MemoryNetwork network,
        WorldContext world,
        bool isToFound,
        params NodeAddress[] named
    )
    {
        var node = new NodeOptions { Found = isToFound };
        Array.ForEach(named, node.Join.Add);
        var room = new BootstrapCoordinator(
            network.At("a"),
            new NodeAuthenticator(null, static () => AccountList.Empty, world.Time),
            world.Time,
            static _ => { }
        )
        {
            Address = Own,
            Join = named,
            ShouldBootstrap = isToFound,
            InstanceId = 1,
        };
        await new FirstStart(disk).DecideAsync(room, node, beforeJoin: null, TestContext.Current.CancellationToken);
        return node;
    }
}
