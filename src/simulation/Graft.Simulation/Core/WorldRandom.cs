using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// A simulation's random streams, one per subsystem, so that adding a random choice to one stream doesn't shift the
/// others. The declaration order determines each stream's seed, so reordering changes every run.
/// </summary>
internal sealed class WorldRandom(SeededRandom seed)
{
    internal SeededRandom Hosts { get; } = seed.Fork();

    internal SeededRandom Disks { get; } = seed.Fork();

    internal SeededRandom Clients { get; } = seed.Fork();

    internal SeededRandom Nemesis { get; } = seed.Fork();

    internal SeededRandom Acts { get; } = seed.Fork();

    internal SeededRandom Watches { get; } = seed.Fork();

    internal SeededRandom FullDisks { get; } = seed.Fork();

    internal SeededRandom Losses { get; } = seed.Fork();
}
