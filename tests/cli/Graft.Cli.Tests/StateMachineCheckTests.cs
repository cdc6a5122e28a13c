using Graft.Network;
using Graft.Run;
using Graft.Server;

namespace Graft.Cli.Tests;

/// <summary>Tests that nodes of <c>graft start</c> and <c>graft run</c> don't join each other's clusters.</summary>
[Trait("Tier", "All")]
public sealed class StateMachineCheckTests : IAsyncDisposable
{
    private static readonly ProgramOptions Application = new()
    {
        Command = ["site"],
        Databases = [],
        Machines = [],
        Supervisor = [],
        Home = "unused",
    };

    private readonly ReportingCluster _cluster = new();
    private Terminal _terminal = new TestTerminal().ForRealCluster;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_node_that_stores_data_joins_only_a_cluster_with_a_member_of_its_kind()
    {
        await _cluster.StartAsync();
        await CheckAsync(Application);
        await CheckAsync(application: null, MemberKind.Witness);
        await AssertRefusedAsync("a node of graft start can't join", application: null);
        await AssertRefusedAsync("a node of graft start can't join", application: null, MemberKind.Learner);

        // The contacted member is a witness, and then a node of graft start that has already joined.
        _cluster.Report = static vitals =>
            vitals.Name == "node0" ? vitals with { IsWitness = true } : vitals with { Program = "site" };
        await CheckAsync(Application);
        await AssertRefusedAsync("a node of graft start can't join", application: null);
        _cluster.Report = static vitals => vitals.Name == "node0" ? vitals : vitals with { Program = "site" };
        await CheckAsync(Application);

        _cluster.Report = static vitals => vitals;
        await CheckAsync(application: null);
        await AssertRefusedAsync("a node of graft run can't join", Application);
    }

    [Fact]
    public async Task The_check_is_repeated_until_a_member_that_stores_data_reports()
    {
        await _cluster.StartAsync();
        _cluster.Report = static vitals => vitals with { IsWitness = true };
        int rounds = 0;
        _terminal = _terminal with
        {
            // Each round opens a new connection to every member.
            Opened = opened =>
            {
                if (((CallConnection)opened).Address == _cluster.Servers[2].Address && ++rounds == 2)
                {
                    _cluster.Report = static vitals => vitals with { Program = "site" };
                }
            },
        };

        await AssertRefusedAsync("a node of graft start can't join", application: null);
    }

    private async Task AssertRefusedAsync(
        string reason,
        ProgramOptions? application,
        MemberKind kind = MemberKind.Voter
    )
    {
        FailureException refusal = await Assert.ThrowsAsync<FailureException>(() => CheckAsync(application, kind));

        Assert.Equal(FailureCode.Refused, refusal.Failure.Code);
        Assert.EndsWith(reason, refusal.Failure.Message, StringComparison.Ordinal);
    }

    private Task CheckAsync(ProgramOptions? application, MemberKind kind = MemberKind.Voter)
    {
        NodeAddress member = _cluster.Servers[0].Address;
        return StateMachineCheck.EnsureSameKindAsync(
            GraftProgram.Read(["start", "-c", $"{member}"], _terminal),
            new NodeStart(new ServerOptions { JoinAs = kind }, Program: null) { Unchanged = application },
            member,
            TestContext.Current.CancellationToken
        );
    }
}
