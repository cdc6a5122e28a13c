namespace Graft.Simulation.Disks;

/// <summary>Thrown when the simulated process dies during a call. See <see cref="SimulatedDisk.DieAtCall"/>.</summary>
/// <remarks>
/// This is not a <see cref="Graft.Storage.DiskException"/>, because a dead process handles no errors.
/// </remarks>
internal sealed class ProcessDiedException : Exception
{
    /// <summary>Creates the exception. Called by the simulated disk.</summary>
    public ProcessDiedException()
        : base("The simulated process has died. Call Crash or Kill on the disk before using it again.") { }
}
