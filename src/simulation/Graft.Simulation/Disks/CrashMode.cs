namespace Graft.Simulation.Disks;

/// <summary>Determines which unflushed changes survive a power loss.</summary>
internal enum CrashMode
{
    /// <summary>
    /// One of the other three modes, chosen at random. The extremes find bugs that the random mode misses.
    /// </summary>
    Drawn,

    /// <summary>No change survives.</summary>
    LoseAll,

    /// <summary>All changes survive, as if they had been flushed.</summary>
    KeepAll,

    /// <summary>Each change survives or is lost independently, and writes can be torn.</summary>
    Random,
}
