using System.Text.Json;

namespace Graft.Guide.Tests;

class CappedCounter : IStateMachine<Add, long>, IVersionedStateMachine
{
    public int SupportedVersion => 1;

    public long Total { get; private set; }

    public long Apply(Add command, AppliedAt at)
    {
        // Version 1 stops the total at zero. Commands from before the upgrade keep the old behavior.
        Total += command.Amount;
        return Total = at.Version >= 1 ? Math.Max(0, Total) : Total;
    }

    public void Save(Stream snapshot) => JsonSerializer.Serialize(snapshot, Total);

    public void Load(Stream snapshot) => Total = JsonSerializer.Deserialize<long>(snapshot);
}

static class Upgrades
{
    public static async Task ResetAsync(IRaftNode<CappedCounter, Add, long> node)
    {
        if (node.ActiveVersion >= 1)
        {
            await node.ProposeAsync(new Add(-1_000_000));
        }
    }

    public static InMemoryRaftNode<CappedCounter, Add, long> BeforeUpgrade()
    {
        var node = new InMemoryRaftNode<CappedCounter, Add, long>(new CappedCounter()) { ActiveVersion = 0 };
        return node;
    }
}
