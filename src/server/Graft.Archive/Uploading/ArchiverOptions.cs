using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The options of a <see cref="ClusterArchiver"/>.</summary>
internal sealed record ArchiverOptions
{
    /// <summary>The default window for point-in-time recovery.</summary>
    internal static readonly TimeSpan RetentionDefault = TimeSpan.FromDays(30);

    internal TimeSpan Retention { get; init; } = RetentionDefault;

    /// <summary>The guard that the archive's store goes through. The archiver pauses while it blocks uploads.</summary>
    internal EncryptionGuard? Encryption { get; init; }

    /// <summary>The accounts and settings to upload separately; null if an archived group contains them.</summary>
    internal MetadataSource? Metadata { get; init; }

    /// <summary>The named databases; null if the cluster can't have any.</summary>
    internal DatabaseSource? Databases { get; init; }

    /// <summary>
    /// A conflict that an earlier run of this node detected: another cluster writes to the archive. If set, the
    /// archiver neither reads nor writes.
    /// </summary>
    internal Refusal? Refused { get; init; }

    /// <summary>Called once when such a conflict is detected.</summary>
    internal Action<Refusal>? OnRefused { get; init; }

    /// <summary>Stores, across restarts, which of a group's objects this node has verified.</summary>
    internal Action<GroupId, IReadOnlyList<string>>? SaveChecks { get; init; }

    /// <summary>Returns the lines last passed to <see cref="SaveChecks"/> for the same archive and key.</summary>
    internal Func<GroupId, IReadOnlyList<string>>? LoadChecks { get; init; }

    /// <summary>Stores, across restarts, how far back a group's history must reach.</summary>
    internal Action<GroupId, IReadOnlyList<string>>? SavePromise { get; init; }

    /// <summary>Returns the lines last passed to <see cref="SavePromise"/> for the same archive.</summary>
    internal Func<GroupId, IReadOnlyList<string>>? LoadPromise { get; init; }

    /// <summary>Stores, across restarts, the sizes, versions and keys of a group's older objects.</summary>
    internal Action<GroupId, IReadOnlyList<string>>? SaveProbes { get; init; }

    /// <summary>Returns the lines last passed to <see cref="SaveProbes"/> for the same archive, with any key.</summary>
    internal Func<GroupId, IReadOnlyList<string>>? LoadProbes { get; init; }

    /// <summary>Returns the keys that a restore would use now, which may differ from those read at startup.</summary>
    internal Func<ArchiveKeys>? ReadKeys { get; init; }
}

/// <summary>Records that this node must not write to the archive.</summary>
/// <param name="Why">A description of the cause and the remedy.</param>
/// <param name="Since">When the cause was detected.</param>
internal sealed record Refusal(string Why, DateTimeOffset Since);
