using Graft.Consensus;
using Graft.Network;
using Graft.Run.Tests.Directories;
using Graft.Swarm;

namespace Graft.Run.Tests;

/// <summary>Tests whose files a new cluster adopts, from each machine's files to the leader's choice.</summary>
/// <remarks>
/// A machine is a list of words: <c>a=1</c> is the database <c>a</c> with the contents 1, <c>!</c> is <c>--adopt</c>,
/// and any other word is an ordinary file. "?" is an unreachable machine.
/// </remarks>
public sealed class FirstStartAdoptionTests
{
    [Theory]
    [InlineData(null, "", "", "")]
    [InlineData("m2", "", "a=1", "")]
    [InlineData("m1", "a=1", "a=1", "")]
    [InlineData("m2", "a=text", "a=1", "a=text")]
    [InlineData("m2", "a=1", "a=2 !", "?")]
    [InlineData("m1", "a=1 !", "a=1 !", "a=2")]
    [InlineData("m3", "!", "?", "a=1")]
    [InlineData(null, "!", "", "?")]
    public async Task Missing_or_identical_databases_need_no_choice(string? expected, params string[] machines)
    {
        Assert.Equal(expected, await ChooseAsync(machines, isDirectory: false));
        Assert.Equal(expected, await ChooseAsync(machines, isDirectory: true));
    }

    [Theory]
    [InlineData("m2", "readme", "a=1 upload", "readme")]
    [InlineData("m3", "a=1", "deep/b=2", "a=1 deep/b=2")]
    [InlineData("m1", "a=1 a.log=1", "a=1 a.log=2", "")]
    [InlineData("m2", "", "one", "two")]
    public async Task A_directory_comes_from_the_machine_with_all_databases(
        string expected,
        params string[] machines
    ) => Assert.Equal(expected, await ChooseAsync(machines, isDirectory: true));

    [Theory]
    [InlineData("Waiting for m3", "a=1", "a=1", "?")]
    [InlineData("UTC); m3 has no database. Restart graft run with --adopt on the machine", "a=1", "a=2", "")]
    [InlineData("The machines have different databases", "a=1", "a=1 a-wal", "a=1")]
    [InlineData("The machines have different databases", "!", "a=1", "a=2")]
    [InlineData("Remove --adopt from all machines but the one", "a=1 !", "a=2 !", "")]
    public async Task The_application_waits_for_a_choice(string expected, params string[] machines)
    {
        foreach (bool isDirectory in (bool[])[false, true])
        {
            IOException waits = await Assert.ThrowsAsync<IOException>(() => ChooseAsync(machines, isDirectory));

            Assert.Contains(expected, waits.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Directories_with_other_databases_are_not_merged()
    {
        IOException waits = await Assert.ThrowsAsync<IOException>(() => ChooseAsync(["a=1", "b=1"], isDirectory: true));

        Assert.Matches(@"--files data: m1 has data/a \(512 B, modified .*; m2 has data/b \(", waits.Message);
    }

    [Fact]
    public async Task More_databases_than_a_report_holds_are_compared_as_a_whole()
    {
        string many = string.Join(' ', Enumerable.Range(0, 300).Select(static number => $"{number}=1"));

        Assert.Equal("m1", await ChooseAsync([$"{many} z=1", $"{many} z=1"], isDirectory: true));
        await Assert.ThrowsAsync<IOException>(() => ChooseAsync([$"{many} z=1", $"{many} z=2"], isDirectory: true));
    }

    [Fact]
    public void A_directory_without_databases_comes_from_the_machine_with_the_database()
    {
        var none = new DatabaseInventory([], "no database");
        MachineFiles[] machines = [Report("m1", "-a.db"), Report("m2", "+a.db")];

        Assert.Equal("m2", DatabaseAdoption.ChooseAtFirstStart("media", machines, isDirectory: true)?.Address);

        MachineFiles Report(string address, string databases) =>
            new(
                address,
                default,
                none.AddTo(
                    new NodeVitals
                    {
                        HasProgramFile = true,
                        ProgramDatabases = databases,
                        ProgramRoots = "+media",
                    },
                    "media"
                )
            );
    }

    [Fact]
    public void A_leader_that_lists_only_itself_hears_from_the_other_members_too()
    {
        var has = new NodeVitals { HasProgramFile = true, ProgramDatabases = "+a.db" };
        MachineFiles[] members = [new("m2", default, has with { ProgramDatabases = "-a.db" }), new("m1", default, has)];

        MachineFiles[] asked = ProgramMachines.ArrangeAtFirstStart(["m2"], members);

        Assert.Equal("m1", DatabaseAdoption.ChooseAtFirstStart("a.db", asked)?.Address);
    }

    [Fact]
    public void The_choice_holds_after_another_machine_has_provided_a_file()
    {
        var has = new NodeVitals { HasProgramFile = true, ProgramDatabases = "+a.db" };
        MachineFiles[] machines = [new("m1", default, has), new("m2", default, MachineFiles.WithAdopt(has, true))];

        Assert.Equal("m2", DatabaseAdoption.ChooseLater("a.db", machines, lastRun: 3)?.Address);
    }

    private static async Task<string?> ChooseAsync(string[] machines, bool isDirectory)
    {
        await using LocalPageLog log = await LocalPageLog.OpenAsync(TimeProvider.System);
        List<MachineFiles> reports = [];
        foreach ((int at, string words) in machines.Index())
        {
            NodeVitals? vitals = words == "?" ? null : await ReportAsync(log, words.Split(' '), isDirectory);
            reports.Add(new MachineFiles($"m{at + 1}", new NodeId((ulong)at + 1), vitals));
        }

        return DatabaseAdoption.ChooseAtFirstStart(isDirectory ? "data" : "a", reports, isDirectory)?.Address;
    }

    private static async Task<NodeVitals?> ReportAsync(LocalPageLog log, string[] words, bool isDirectory)
    {
        await using var machine = new DirectoryMachine(log, "*.log");
        foreach (
            string[] file in words.Except(["", "!"], StringComparer.Ordinal).Select(static word => word.Split('='))
        )
        {
            if (file is [_, "text"])
            {
                StandbyFile.Create(machine[file[0]]);
                continue;
            }

            machine.Write(file[0], file is [_, var contents] ? $"SQLite format 3\0{contents}".PadRight(512) : "file");
        }

        var database = new ProgramDatabase("a", machine["a"]);
        var options = new ProgramOptions
        {
            Command = [],
            Databases = isDirectory ? [] : [database],
            Roots = isDirectory ? [machine.Root] : [],
            Machines = [],
            Supervisor = [],
            Home = machine.Home,
        };
        var initial = new InitialDatabases(options, log.Machine.Tree, machine.Directories);
        initial.Refresh(TestContext.Current.CancellationToken);
        NodeVitals vitals = initial.AddTo(new NodeVitals()) with
        {
            HasProgramFile = true,
            ProgramDatabases = isDirectory ? "" : MachineFiles.Format([("a", database.Exists)]),
            ProgramRoots = MachineFiles.Format([("data", machine.Directories.HasContents(machine.Root))]),
        };
        return NodeVitals.TryRead(MachineFiles.WithAdopt(vitals, words.Contains("!", StringComparer.Ordinal)).Encode());
    }
}
