using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;

namespace Graft.Tests;

/// <summary>
/// Tests typed state machines on full nodes, with mixed application versions and commands that throw.
/// </summary>
public sealed class TypedNodeTests
{
    [Fact]
    public void An_old_node_halts_on_a_new_command_until_upgraded() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, Bank> banks = [];
            HashSet<string> updated = new(StringComparer.Ordinal) { "a", "b" };
            await world.StartThreeAsync();
            world.Around = (name, _) =>
                updated.Contains(name)
                    ? Machine<NewOrder>(banks[name] = new Bank())
                    : Machine<OldOrder>(banks[name] = new Bank());

            // c is down before it has recorded a contract, so the leader can't know which commands it reads.
            await world.StopAsync("c");
            foreach (string name in (string[])["a", "b"])
            {
                await world.StopAsync(name);
                await world.StartAsync(name);
            }

            await LeadsAsync(world, "a");
            await ProposeAsync<NewOrder>(world.Nodes["a"], new NewDeposit(5));

            await ProposeAsync<NewOrder>(world.Nodes["a"], new Withdrawal(2));
            await ProposeAsync<NewOrder>(world.Nodes["a"], new NewDeposit(10));
            await world.StartAsync("c");

            await world.World.UntilAsync(
                () => world.Nodes["c"].Group().Halted is not null,
                "the old program has stopped"
            );
            await world.World.UntilAsync(
                () => (banks["a"].Total, banks["b"].Total) == (13, 13),
                "the upgraded nodes have applied every command"
            );
            Assert.Equal(5, banks["c"].Total);
            Assert.Contains(
                "upgrade the application on this node",
                world.Nodes["c"].Group().Halted!.Message,
                StringComparison.Ordinal
            );
            await world.StopAsync("c");
            updated.Add("c");
            await world.StartAsync("c");
            await world.World.UntilAsync(() => banks["c"].Total == 13, "the upgraded node resumes applying");
            Assert.Null(world.Nodes["c"].Group().Halted);
        });

    [Fact]
    public void A_leader_whose_program_does_not_know_a_command_refuses_it_before_it_is_proposed() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, Bank> banks = [];
            world.Around = (name, _) =>
                name == "b" ? Machine<NewOrder>(banks[name] = new Bank()) : Machine<OldOrder>(banks[name] = new Bank());
            await world.StartThreeAsync();
            await LeadsAsync(world, "a");

            RejectedException refused = await Assert.ThrowsAsync<RejectedException>(() =>
                ProposeAsync<NewOrder>(world.Nodes["b"], new Withdrawal(2))
            );
            await ProposeAsync<NewOrder>(world.Nodes["b"], new NewDeposit(5));

            Assert.Equal(RejectReason.Malformed, refused.Reason);
            Assert.Contains("update the leader first", refused.Message, StringComparison.Ordinal);
            await world.World.UntilAsync(() => banks.Values.All(static bank => bank.Total == 5), "all have the same");
        });

    [Fact]
    [Trait("Tier", "All")]
    public void All_nodes_resume_after_skipping_a_command_that_threw() =>
        MemoryCluster.Play(async world =>
        {
            Dictionary<string, Bank> banks = [];
            world.Around = (name, _) => Machine<OldOrder>(banks[name] = new Bank());
            await world.StartThreeAsync();
            await ProposeAsync<OldOrder>(world.Nodes["a"], new Deposit(5));

            // The command is partly applied when the state machine throws.
            await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
                ProposeAsync<OldOrder>(world.Leader, new Deposit(Bank.Cursed))
            );
            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is not null),
                "all have stopped"
            );
            LogIndex entry = world.Nodes["a"].Group().Halted!.Index;
            Assert.All(world.Nodes.Values, node =>
                Assert.Contains($"'graft log skip {entry}'", node.Group().Halted!.Message, StringComparison.Ordinal)
            );
            Assert.Contains(
                $"graft log skip {entry}",
                (await world.Nodes["b"].Group().StatusAsync()).Explain(),
                StringComparison.Ordinal
            );

            await world.Nodes["b"].Group().SkipAsync(entry, default, CancellationToken.None);

            await world.World.UntilAsync(
                () => world.Nodes.Values.All(static node => node.Group().Halted is null),
                "all go on"
            );
            await ProposeAsync<OldOrder>(world.Nodes["c"], new Deposit(1));
            await world.World.UntilAsync(
                () => banks.Values.All(static bank => bank.Total == 6),
                "all have the same, and nothing of the half"
            );
            foreach (string name in (string[])["a", "b", "c"])
            {
                await world.StopAsync(name);
                await world.StartAsync(name);
            }

            await world.World.UntilAsync(
                () => banks.Values.All(static bank => bank.Total == 6),
                "so they have after a start"
            );
        });

    private static TypedStateMachine<TOrder, long> Machine<TOrder>(Bank bank)
        where TOrder : IOrder => new(new BankOf<TOrder>(bank), Json<TOrder>(), Json<long>());

    private static JsonTypeInfo<T> Json<T>() => JsonSerializerOptions.Web.GetTypeInfo<T>();

    private static async Task ProposeAsync<TOrder>(GraftNode node, TOrder order) =>
        await node.Group()
            .WriteCheckedAsync(new CommandCodec<TOrder>(Json<TOrder>()).Write(order), default, CancellationToken.None);

    private static async Task LeadsAsync(MemoryCluster world, string name)
    {
        await world.World.UntilAsync(
            () => world.Nodes.Values.Any(static node => node.Group().IsLeader),
            "somebody leads"
        );
        if (!world.Nodes[name].Group().IsLeader)
        {
            await world.Leader.Group().TransferLeadershipAsync(world.Nodes[name].Id, default, CancellationToken.None);
            await world.World.UntilAsync(() => world.Nodes[name].Group().IsLeader, "it leads");
        }
    }

    internal interface IOrder
    {
        long Change { get; }
    }

    [JsonDerivedType(typeof(Deposit), "deposit")]
    internal abstract record OldOrder : IOrder
    {
        [JsonIgnore]
        public abstract long Change { get; }
    }

    internal sealed record Deposit(long Amount) : OldOrder
    {
        public override long Change => Amount;
    }

    [JsonDerivedType(typeof(NewDeposit), "deposit")]
    [JsonDerivedType(typeof(Withdrawal), "withdrawal")]
    internal abstract record NewOrder : IOrder
    {
        [JsonIgnore]
        public abstract long Change { get; }
    }

    internal sealed record NewDeposit(long Amount) : NewOrder
    {
        public override long Change => Amount;
    }

    internal sealed record Withdrawal(long Amount) : NewOrder
    {
        public override long Change => -Amount;
    }

    internal sealed class Bank
    {
        internal const long Cursed = 666;

        internal long Total { get; set; }
    }

    private sealed class BankOf<TOrder>(Bank bank) : IStateMachine<TOrder, long>
        where TOrder : IOrder
    {
        public long Apply(TOrder command, AppliedAt at)
        {
            bank.Total += command.Change;
            return command.Change == Bank.Cursed
                ? throw new InvalidOperationException("Nobody has that much.")
                : bank.Total;
        }

        public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, bank.Total);

        public void Load(Stream snapshot) => bank.Total = JsonSerializer.Deserialize<long>(snapshot);
    }
}
