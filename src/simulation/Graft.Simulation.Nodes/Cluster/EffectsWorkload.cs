using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Decides what the commands of a run with effects replication do, for all of its nodes.</summary>
internal sealed class EffectsWorkload
{
    private const uint PartsMax = 12;

    // Slightly more than the size of effects without padding.
    private const int HeadBytes = 100;

    private readonly uint _switchEvery;
    private readonly uint _largePerMille;

    internal EffectsWorkload(SeededRandom random)
    {
        Random = random;
        _switchEvery = random.Chance(400) ? 1 : (uint)random.Next(2, 40);
        _largePerMille = (uint)(random.Chance(300) ? random.Next(100, 400) : random.Next(10, 60));
        FailuresPerMille = random.Chance(500) ? random.Next(1, 30) : 0;
        PoisonPerMille = random.Chance(250) ? random.Next(1, 20) : 0;
    }

    internal SeededRandom Random { get; }

    /// <summary>How many executions per thousand are rejected or fail, while faults are injected.</summary>
    internal int FailuresPerMille { get; }

    /// <summary>
    /// How many executions per thousand have effects that no node can apply, until the first node meets such effects.
    /// </summary>
    internal int PoisonPerMille { get; }

    /// <summary>Whether the next execution has effects that no node can apply.</summary>
    internal bool PoisonsNext { get; set; }

    /// <summary>Whether any node has failed to apply effects.</summary>
    internal bool HasPoisoned { get; set; }

    /// <summary>Returns whether a command switches the group to effects, besides being appended to the list.</summary>
    internal bool Switches(string command) => HashOf(command, 1) % _switchEvery == 0;

    /// <summary>Returns the number of bytes that are added to a command's effects.</summary>
    internal int PaddingOf(string command, int partBytesMax)
    {
        if (HashOf(command, 2) % 1000 < _largePerMille)
        {
            uint parts = 1 + (HashOf(command, 5) % PartsMax);
            return (int)(HashOf(command, 6) % (parts * (uint)partBytesMax));
        }

        // Effects that nearly fill a part overflow the final entry. That moves the entry to another index than the
        // executor assumed, so the leader must drop the execution.
        return NeedsIndex(command) && HashOf(command, 7) % 3 == 0 ? partBytesMax - HeadBytes : 0;
    }

    internal static bool NeedsIndex(string command) => HashOf(command, 3) % 12 == 0;

    /// <summary>Returns whether a command's effects replace the state, which ends the executor.</summary>
    internal static bool Replaces(string command) => HashOf(command, 4) % 50 == 0;

    public override string ToString() =>
        $"effects from one of {_switchEvery} commands, large {_largePerMille}‰, failing {FailuresPerMille}‰, "
        + $"poisoned {PoisonPerMille}‰";

    // Every node must classify a command alike, in every process.
    private static uint HashOf(string command, uint salt)
    {
        uint hash = salt;
        foreach (char letter in command)
        {
            hash = unchecked((hash ^ letter) * 16777619);
        }

        return hash >> 8;
    }
}
