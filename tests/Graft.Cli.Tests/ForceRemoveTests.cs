using Graft.Programs;
using Graft.Storage;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Recovers two survivors of four nodes that have both groups of <c>graft run</c>.</summary>
public sealed class ForceRemoveTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Each_group_of_graft_run_is_recovered_from_its_most_complete_survivor()
    {
        string[] lost = CreateSurvivors();

        await new TestTerminal().ExpectAsync(0, Command(lost));

        SurvivorState[] states = [.. Inspect("a"), .. Inspect("b")];
        Assert.Equal(2U, Assert.Single(states.Select(static state => state.Epoch).Distinct()).Number);
        Assert.Equal([true, false, false, true], states.Select(static state => state.Membership.IsVoter(state.Node)));
    }

    [Fact]
    public async Task An_incomplete_recovery_is_reported_and_can_be_run_again()
    {
        string[] lost = CreateSurvivors();

        var graft = new TestTerminal();

        // The prompt follows the inspection, so only the second step of the recovery finds the directory missing.
        using var input = new Reply(Inspect("a")[0].Cluster.ToString(), () =>
            Directory.Move(PathOf("b"), PathOf("away"))
        );
        int code = await GraftProgram.RunAsync(
            Command(lost)[..^1],
            graft.Terminal with
            {
                In = input,
                IsInputTerminal = true,
            }
        );

        Assert.True(code == 1, graft.Error);
        Assert.Contains("the recovery is incomplete", graft.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("NOT applied", graft.Talk, StringComparison.Ordinal);
        if (Directory.Exists(PathOf("b")))
        {
            Directory.Delete(PathOf("b"), recursive: true);
        }

        Directory.Move(PathOf("away"), PathOf("b"));
        await new TestTerminal().ExpectAsync(0, Command(lost));
        Assert.Single(Inspect("a").Concat(Inspect("b")).Select(static state => state.Epoch).Distinct());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task The_same_command_finishes_the_recovery_of_an_embedded_cluster_after_any_step(int done)
    {
        string[] lost = CreateSurvivors();
        Directory.Delete(ProgramNode.PagesIn(PathOf("a")));
        Directory.Delete(ProgramNode.PagesIn(PathOf("b")));
        RecoveryPlan plan = ClusterRecovery.Plan([new FileDisk(PathOf("a")), new FileDisk(PathOf("b"))]);
        plan.ListSteps(acceptsLoss: false)[..done].ForEach(static step => step.Write());

        TestTerminal graft = await new TestTerminal().ExpectAsync(0, Command(lost));

        Assert.Contains($"group g2: recovered from {plan.Sources[1].Node}", graft.Out, StringComparison.Ordinal);
        Assert.Single(Inspect("a").Concat(Inspect("b")).Select(static state => state.Epoch).Distinct());
    }

    private string PathOf(string name) => Path.Join(_directory, name);

    private string[] Command(string[] lost) =>
        ["member", "force-remove", .. lost, "--data", PathOf("a"), "--data", PathOf("b"), "--yes"];

    private SurvivorState[] Inspect(string name) => [.. ClusterRecovery.Inspect(new FileDisk(PathOf(name)))];

    // "a" is ahead in the default group, and "b" in the application's. Returns the IDs of the other nodes.
    private string[] CreateSurvivors()
    {
        string[] lost = [];
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine();
            world.Configure = static (_, options) => options.Groups.Add(ProgramNode.Pages);
            await world.StartThreeAsync();
            await world.StartAsync("d", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            lost = [world.Nodes["c"].Id.ToString(), world.Nodes["d"].Id.ToString()];
            GraftGroup pages = world.Nodes["b"].Group(ProgramNode.Pages);
            await pages.TransferLeadershipAsync(world.Nodes["b"].Id, cancellation: CancellationToken.None);
            await world.World.UntilAsync(() => pages.IsLeader, "b leads the application's group");
            world.Silence("a");
            world.Silence("b");
            var brief = new WriteOptions { Timeout = TimeSpan.FromMilliseconds(100), IsLocalOnly = true };
            await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                MemoryCluster.WriteAsync(world.Nodes["a"], "a", brief)
            );
            await Assert.ThrowsAsync<UnknownOutcomeException>(async () =>
                await pages.WriteAsync("b"u8.ToArray(), brief, CancellationToken.None)
            );
            await world.StopAsync("a");
            await world.StopAsync("b");
            Copy(world.Disks["b"], "", PathOf("b"));
            Copy(world.Disks["a"], "", PathOf("a"));
        });
        Directory.CreateDirectory(ProgramNode.PagesIn(PathOf("a")));
        Directory.CreateDirectory(ProgramNode.PagesIn(PathOf("b")));
        return lost;
    }

    private static void Copy(MemoryDisk disk, string folder, string root)
    {
        Directory.CreateDirectory(Path.Join(root, folder));
        foreach (string name in disk.ListFiles(folder))
        {
            using IDiskFile file = disk.Open(Path.Join(folder, name), DiskAccess.Read);
            byte[] bytes = new byte[file.Length];
            Assert.Equal(bytes.Length, file.Read(bytes, 0));
            File.WriteAllBytes(Path.Join(root, folder, name), bytes);
        }

        foreach (string name in disk.ListDirectories(folder))
        {
            Copy(disk, Path.Join(folder, name), root);
        }
    }

    private sealed class Reply(string answer, Action before) : StringReader(answer)
    {
        public override ValueTask<string?> ReadLineAsync(CancellationToken cancellationToken)
        {
            before();
            return base.ReadLineAsync(cancellationToken);
        }
    }
}
