namespace Graft.Simulation.Core;

/// <summary>
/// When a host passes a fully received snapshot to the core. A real host verifies and fsyncs the snapshot first, and
/// the log keeps growing meanwhile.
/// </summary>
internal enum SnapshotDeliveryTiming
{
    AtOnce,

    /// <summary>Once the log extends past the snapshot.</summary>
    OnceOutgrown,

    /// <summary>
    /// Once entries past the snapshot are durable and thus acknowledged, so that the node must not lose them.
    /// </summary>
    OnceAcknowledged,

    /// <summary>Once the state machine has passed the snapshot and taken a newer one.</summary>
    OnceApplied,
}
