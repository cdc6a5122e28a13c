namespace Graft.Swarm;

/// <summary>When a simulated SQLite cluster begins to replicate effects.</summary>
internal enum EffectsStart
{
    /// <summary>Never, as if something blocked the conversion.</summary>
    Never,

    /// <summary>With its first entry.</summary>
    AtCreation,

    /// <summary>At a random command, while clients write and faults are injected.</summary>
    UnderLoad,
}
