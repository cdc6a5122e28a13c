using Graft.Archive;
using Graft.Consensus;
using Graft.Run;
using Graft.Storage;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Recovers two survivors of four nodes that have both groups of <c>graft run</c>.</summary>
[Trait("Tier", "All")]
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
    public async Task The_plan_shows_each_node_by_its_name_or_else_its_address()
    {
        string[] lost = CreateSurvivors();
        (NodeId a, NodeId b) = (Inspect("a")[0].Node, Inspect("b")[0].Node);

        string plan = (await new TestTerminal().ExpectAsync(0, [.. Command([]), "--dry-run"])).Out;

        Assert.StartsWith($"plan: make node-a ({a}) the only voter", plan, StringComparison.Ordinal);
        Assert.Contains($"recovered from node-b ({b})", plan, StringComparison.Ordinal);
        Assert.Contains($"lost: d:4001 ({lost[1]}), node-c ({lost[0]})\n", plan, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Doctor_reports_an_outdated_directory_until_it_is_recovered()
    {
        string[] lost = CreateSurvivors();
        string[] doctor = ["doctor", "--json", "--data", PathOf("a")];
        OutdatedMarker.Write(new FileDisk(PathOf("a")), OutdatedDirectoryException.Stale(new NodeId(7), "Evidence."));

        TestTerminal marked = await new TestTerminal().ExpectAsync(8, doctor);
        await new TestTerminal().ExpectAsync(0, Command(lost));
        TestTerminal recovered = await new TestTerminal().ExpectAsync(0, doctor);

        Assert.Contains("outdated: Evidence.", marked.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("outdated", recovered.Out, StringComparison.Ordinal);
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

        Assert.Contains(
            $"group g2: recovered from {plan.LabelOf(plan.Sources[1].Node)}",
            graft.Out,
            StringComparison.Ordinal
        );
        Assert.Single(Inspect("a").Concat(Inspect("b")).Select(static state => state.Epoch).Distinct());
    }

    [Theory]
    [InlineData(0, 0, true, "covered")]
    [InlineData(1, 0, true, "ahead")]
    [InlineData(0, 1, true, "ahead")]
    [InlineData(1, 1, false, "covered")]
    public async Task The_archive_is_ahead_if_it_has_a_write_at_a_later_index_or_term(
        uint entries,
        uint terms,
        bool isWrite,
        string state
    )
    {
        string[] command = [.. Command(CreateSurvivors()), "--archive", PathOf("archive")];
        await ArchiveAsync(entries, terms, isWrite);

        TestTerminal plan = await new TestTerminal().ExpectAsync(0, [.. command, "--dry-run", "--json"]);
        TestTerminal done = await new TestTerminal().ExpectAsync(0, command);

        Assert.Contains($"\"{state}\"", plan.Out, StringComparison.Ordinal);
        Assert.Equal(state == "ahead", done.Out.Contains("the archive has writes", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_archive_directory_that_a_survivor_has_verified_is_checked_without_a_flag()
    {
        string[] lost = CreateSurvivors();
        await ArchiveAsync(entries: 1, terms: 0, isWrite: true);
        new ArchiveNotesFile(PathOf("b"), "archive-verified", $"0 {PathOf("archive")}").Write(ProgramNode.Pages, []);

        TestTerminal graft = await new TestTerminal().ExpectAsync(0, Command(lost));

        Assert.Contains($"restore {PathOf("archive")} --cluster-id", graft.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_empty_archive_or_a_missing_key_is_reported_and_does_not_prevent_the_recovery(bool needsKey)
    {
        string[] command = [.. Command(CreateSurvivors()), "--archive", PathOf("archive")];
        Directory.CreateDirectory(PathOf("archive"));

        TestTerminal graft = await new TestTerminal().ExpectAsync(
            0,
            needsKey ? [.. command, "--archive-key", PathOf("key")] : command
        );

        Assert.Contains("the archive couldn't be checked", graft.Out, StringComparison.Ordinal);
    }

    // Archives one entry of the application's group, at a position relative to the survivor's last entry.
    private async Task ArchiveAsync(uint entries, uint terms, bool isWrite)
    {
        SurvivorState survivor = Inspect("b")[1];
        var id = new EntryId(new Term(survivor.Last.Term.Value + terms), survivor.Last.Index + entries);
        byte[] payload = new byte[64];
        payload[0] = (byte)(isWrite ? WriteForm.Command : WriteForm.Announce);
        var entry = StoredEntry.Born(id, EntryKind.Command, payload);
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(
            survivor.Cluster,
            ArchiveKeys.None,
            new LogPart(survivor.Group, survivor.Epoch, default, [entry])
        );
        using var store = new FolderStore(Directory.CreateDirectory(PathOf("archive")).FullName, TimeProvider.System);
        await store.PutAsync($"{name}", content, TestContext.Current.CancellationToken);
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
            world.Configure = static (name, options) =>
            {
                options.Groups.Add(ProgramNode.Pages);
                options.Name = name == "d" ? null : $"node-{name}";
            };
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
