using System.Collections.Immutable;

namespace Graft.Storage;

/// <summary>The result of recovering a log when it is opened.</summary>
public sealed record RecoveryReport
{
    internal static RecoveryReport Empty { get; } = new();

    /// <summary>The groups in the log, sorted by ID.</summary>
    public ImmutableArray<RecoveredGroup> Groups { get; init; } = [];

    /// <summary>Messages for the operator, such as a dropped torn write, or corruption and its consequences.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>Whether the log was shut down cleanly.</summary>
    public bool WasClean { get; init; }

    /// <summary>
    /// Whether data that may have been acknowledged is missing. See <see cref="RecoveredGroup.Lost"/> for the affected
    /// groups.
    /// </summary>
    public bool IsDamaged { get; init; }

    /// <summary>
    /// Whether entire groups may be missing from <see cref="Groups"/>, because they were created in a corrupt part of
    /// the log and no later batch lists all groups. The host must treat an expected group that is absent as lost, with
    /// an unknown state.
    /// </summary>
    public bool MayLackGroups { get; init; }

    /// <summary>The number of bytes scanned, valid or not.</summary>
    public long BytesScanned { get; init; }
}
