namespace Graft.Run.Files;

/// <summary>The parts that the active machine's replication and the standby's mirror share.</summary>
/// <param name="Roots">The names of the replicated directories.</param>
/// <param name="Local">The directories on this machine.</param>
/// <param name="Tree">This node's replica.</param>
/// <param name="Manifest">The local files that are known to be replicated.</param>
/// <param name="IsExcluded">
/// Returns whether a path is neither replicated nor changed locally, given whether the path is a directory.
/// </param>
/// <param name="Time">The clock, which must agree with the file system's timestamps.</param>
internal sealed record SyncContext(
    IReadOnlyList<TreePath> Roots,
    ILocalTree Local,
    ITreeReader Tree,
    FileManifest Manifest,
    Func<TreePath, bool, bool> IsExcluded,
    TimeProvider Time
)
{
    internal const long NsPerSecond = 1_000_000_000;

    /// <summary>How far a file's timestamps can lag behind the clock. Some file systems store whole seconds.</summary>
    internal const long TimestampErrorNs = 2 * NsPerSecond;

    /// <summary>The size above which a file is compared in slices, and patched in place by the mirror.</summary>
    internal int SmallFileBytes { get; init; } = 1 << 20;

    /// <summary>
    /// Deletes a local file that was a database, with its sidecars, if the contents were replicated. The manifest
    /// doesn't know such files.
    /// </summary>
    internal Action<TreePath>? DeleteFormerDatabase { get; init; }

    /// <summary>Returns whether a recovery from quorum loss has discarded the log entry with an index.</summary>
    internal Func<ulong, bool> IsLostEntry { get; init; } = static _ => false;

    /// <summary>What the trash keeps.</summary>
    internal TrashPolicy Trash { get; init; } = new();

    /// <summary>The databases of the tree that an import replaces with this machine's files.</summary>
    internal IReadOnlyList<TreePath> NewerDatabases { get; init; } = [];

    /// <summary>Whether a round publishes as it reads, so that a repeated import can skip those files.</summary>
    internal bool PublishesInParts { get; init; }

    /// <summary>Called between a capture and its publication. An exception must end the run.</summary>
    internal Action? CheckCapture { get; init; }

    /// <summary>The limits that the tree enforces.</summary>
    internal TreeLimits Limits { get; init; } = new();

    /// <summary>The time in nanoseconds since the Unix epoch.</summary>
    internal long NowNs => (Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    /// <summary>Lists the roots of the tree that aren't among <see cref="Roots"/>.</summary>
    internal IEnumerable<TreePath> ListOtherRoots() =>
        Tree.List(default).Select(static root => new TreePath(root.Name)).Except(Roots);

    /// <summary>Returns whether the replica has a local file's contents and mode, judging by metadata alone.</summary>
    internal bool IsUnchanged(TreePath path, in LocalStatus status) =>
        Tree.TryFind(path, out TreeEntry entry) && IsUnchanged(path, status, entry);

    /// <summary>Returns whether an entry has a local file's contents and mode, judging by metadata alone.</summary>
    internal bool IsUnchanged(TreePath path, in LocalStatus status, in TreeEntry entry) =>
        Manifest.IsCurrent(path, status, entry)
        && (status.Kind == LocalKind.Link || entry.Attributes.Mode == status.Attributes.Mode);
}
