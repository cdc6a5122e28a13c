using Graft.Consensus;
using Graft.Network;

namespace Graft.Run.Tests;

/// <summary>Tests which machine's file is adopted for a database that the cluster doesn't have yet.</summary>
/// <remarks>Machine n last ran the application in run n. "?" is an unreachable machine.</remarks>
public sealed class DatabaseAdoptionTests
{
    [Theory]
    [InlineData("m1", "+new.db", "-new.db", "+a.db/-new.db")]
    [InlineData("m3", "+new.db", "-new.db", "+a.db/+new.db")]
    [InlineData("m3", "?", "-new.db", "+new.db")]
    [InlineData(null, "-new.db", "-new.db", "-new.db")]
    public void An_added_database_comes_from_where_it_was_used_last(string? expected, params string[] machines) =>
        Assert.Equal(expected, DatabaseAdoption.ChooseLater("new.db", Read(machines), lastRun: 3)?.Address);

    [Theory]
    [InlineData("m3, which may have the new database new.db and has not responded", "-new.db", "-new.db", "?")]
    [InlineData("m3, which may have the new database new.db and has not responded", "+new.db", "-new.db", "?")]
    [InlineData("Restart graft run on that machine with --database", "+new.db", "-new.db", "+a.db")]
    public void The_program_waits_for_a_machine_that_may_have_the_added_database(string why, params string[] machines)
    {
        IOException waits = Assert.Throws<IOException>(() =>
            DatabaseAdoption.ChooseLater("new.db", Read(machines), lastRun: 3)
        );

        Assert.Contains(why, waits.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void At_the_first_start_each_database_comes_from_the_machine_that_has_it()
    {
        MachineFiles[] machines = Read("+a.db/-b.db/-c.db", "-a.db/+b.db/-c.db", "-a.db/-b.db/-c.db");

        Assert.Equal("m1", DatabaseAdoption.ChooseAtFirstStart("a.db", machines)?.Address);
        Assert.Equal("m2", DatabaseAdoption.ChooseAtFirstStart("b.db", machines)?.Address);
        Assert.Null(DatabaseAdoption.ChooseAtFirstStart("c.db", machines));
    }

    [Fact]
    public void A_directory_is_adopted_by_the_same_rules()
    {
        MachineFiles[] machines = [Report("m1", "+site"), Report("m2", "+site/*site"), Report("m3", "+other")];

        IOException waits = Assert.Throws<IOException>(() =>
            DatabaseAdoption.ChooseLater("site", machines, lastRun: 0, isDirectory: true)
        );

        Assert.Equal("m2", DatabaseAdoption.ChooseLater("site", machines[..2], 0, isDirectory: true)?.Address);
        Assert.Throws<IOException>(() => DatabaseAdoption.ChooseAtFirstStart("site", machines, isDirectory: true));
        Assert.EndsWith(
            "Restart graft run on that machine with --files for site.",
            waits.Message,
            StringComparison.Ordinal
        );

        static MachineFiles Report(string address, string roots) =>
            new(address, default, new NodeVitals { HasProgramFile = false, ProgramRoots = roots });
    }

    [Theory]
    [InlineData("m2", "+a.db", "+a.db", "+a.db/+site")]
    [InlineData(null, "+a.db/-site", "?", "+a.db/+site")]
    [InlineData(null, "+b.db", "+a.db/+site", "+a.db/+site")]
    public void The_application_keeps_running_while_a_directory_is_being_added(
        string? expected,
        params string[] machines
    ) => Assert.Equal(expected, DatabaseAdoption.FindUnchanged(["site"], ["a.db"], Read(machines))?.Address);

    private static MachineFiles[] Read(params string[] machines) =>
        [
            .. machines.Select(
                static (databases, at) =>
                    new MachineFiles(
                        $"m{at + 1}",
                        new NodeId((ulong)at + 1),
                        databases == "?"
                            ? null
                            : NodeVitals.TryRead(
                                new NodeVitals
                                {
                                    HasProgramFile = true,
                                    ProgramDatabases = databases,
                                    ProgramLastRun = at + 1,
                                }.Encode()
                            )
                    )
            ),
        ];
}
