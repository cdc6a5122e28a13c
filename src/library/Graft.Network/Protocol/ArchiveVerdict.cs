namespace Graft.Network;

/// <summary>
/// The state of a cluster's archive, derived from the members' vitals. Nodes and the CLI share this definition.
/// </summary>
/// <param name="State">The state.</param>
/// <param name="Location">The archive's location, or empty if no node has one.</param>
internal sealed record ArchiveVerdict(ArchiveState State, string Location)
{
    /// <summary>Why the archive isn't verified, and what to do. Empty if it is.</summary>
    internal string Why { get; init; } = "";

    /// <summary>The newest verified restore point.</summary>
    internal long? Entry { get; init; }

    /// <summary>The start of the verified, unbroken range of restore points.</summary>
    internal DateTimeOffset? Since { get; init; }

    /// <summary>The time of the newest verified restore point.</summary>
    internal DateTimeOffset? Until { get; init; }

    /// <summary>The age of the oldest write that isn't verified. Zero if there is none, null if unknown.</summary>
    internal TimeSpan? Lag { get; init; }

    /// <summary>The state as it appears in JSON.</summary>
    internal string Key =>
        State switch
        {
            ArchiveState.Off => "off",
            ArchiveState.Verified => "verified",
            ArchiveState.Failing => "failing",
            _ => "unverified",
        };

    /// <summary>
    /// Whether a node archives the <c>graft run</c> application's data. Nodes of <c>graft start</c> archive only
    /// their own SQL database, which the application doesn't use.
    /// </summary>
    internal static bool ArchivesProgram(NodeVitals node) => node.Program.Length > 0;

    /// <param name="nodes">The vitals of the members that responded.</param>
    internal static ArchiveVerdict Of(IReadOnlyList<NodeVitals> nodes)
    {
        if (nodes.FirstOrDefault(static node => node.Archive.Length > 0) is not { } first)
        {
            return new(ArchiveState.Off, "");
        }

        bool hasProgram = nodes.Any(static node => node.Program.Length > 0);
        if (hasProgram && nodes.Any(static node => node.Archive.Length > 0 && !ArchivesProgram(node)))
        {
            return new(ArchiveState.Failing, first.Archive)
            {
                Why =
                    "Some nodes archive only their own SQL database, and not the application's data. Start them with "
                    + "graft run, or remove their archive setting.",
            };
        }

        // Each object has one writer. So if two nodes have read everything from storage that is evidently shared, each
        // object was read by a node other than its writer.
        NodeVitals[] readers = [.. nodes.Where(static node => node.ArchiveReadBack > ArchiveReadBack.None)];
        bool isVerified =
            readers.Any(static node => node.ArchiveReadBack == ArchiveReadBack.Sufficient)
            || (readers.Length > 1 && readers.Any(static node => node.ArchiveReadBack == ArchiveReadBack.Mixed));
        NodeVitals? oldest = isVerified ? readers.MinBy(static node => node.ArchiveEntry ?? 0) : null;
        var verdict = new ArchiveVerdict(ArchiveState.Verified, first.Archive)
        {
            Entry = oldest?.ArchiveEntry,
            Since = isVerified ? readers.Max(static node => node.ArchiveSince) : null,
            Until = oldest?.ArchiveUntil,
            Lag = isVerified ? FindLag(nodes, readers, oldest?.ArchiveEntry) : null,
        };
        NodeVitals[] withData = [.. nodes.Where(node => !node.IsWitness && node.Program.Length > 0 == hasProgram)];
        (ArchiveState state, string why) =
            nodes.FirstOrDefault(static node => node.ArchiveTrouble.Length > 0) is { } failing
                ? (ArchiveState.Failing, failing.ArchiveTrouble)
            : withData.Any(static node => node.Archive.Length == 0 && node.Version.Length > 0)
                ? (
                    ArchiveState.Failing,
                    "Some nodes have no archive configured. Writes are not archived while such a node is the "
                        + "leader. Start all nodes with the same --archive."
                )
            : isVerified ? (ArchiveState.Verified, "")
            : (
                ArchiveState.Unverified,
                "The uploads haven't been read back yet. This takes a few seconds after startup, or longer for a "
                    + "large database. If this persists in a cluster with several nodes, check that a second node "
                    + "with data is up and uses the same storage."
            );
        return verdict with { State = state, Why = why };
    }

    // Only the leader is certain to know of the newest write.
    private static TimeSpan? FindLag(IReadOnlyList<NodeVitals> nodes, NodeVitals[] readers, long? entry)
    {
        TimeSpan? lag = readers.Max(static node => node.ArchiveLag);
        NodeVitals? leader = nodes.FirstOrDefault(static node => node.ArchiveBehind is not null);
        return leader?.ArchiveBehind > lag ? leader.ArchiveBehind
            : lag > TimeSpan.Zero || (leader?.ArchiveLag is not null && leader.ArchiveEntry <= entry) ? lag
            : null;
    }
}

/// <summary>The states of an <see cref="ArchiveVerdict"/>.</summary>
internal enum ArchiveState
{
    /// <summary>No node has an archive.</summary>
    Off,

    /// <summary>A node other than the writer, or the only node with data, has read a restore point back.</summary>
    Verified,

    /// <summary>No problem is known, but no restore point is verified.</summary>
    Unverified,

    /// <summary>The newest writes can't be restored, or a node can't use the archive.</summary>
    Failing,
}
