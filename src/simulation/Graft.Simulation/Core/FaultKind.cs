namespace Graft.Simulation.Core;

/// <summary>
/// The faults and operator requests of the first phase. Each seed selects which kinds occur and how often.
/// </summary>
internal enum FaultKind
{
    Loss,
    Duplication,
    Reordering,
    LateDelivery,
    Misdelivery,
    SlowLoad,
    LateTick,
    SlowDisk,
    Partition,
    Clog,
    Crash,
    Pause,
    DiskStall,
    StorageFailure,
    Rot,
    Wipe,
    SlowApply,
    Snapshot,
    FetchFailure,
    Membership,
    Transfer,
    Campaign,
    HostReport,
    Directed,
    DiskFull,
}
