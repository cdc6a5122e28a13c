namespace Graft.Run.Supervisor;

/// <summary>A rename that the node knows about, and whose outcome seccomp doesn't report.</summary>
/// <param name="Source">The real path before the rename.</param>
/// <param name="Target">The real path afterwards; empty if the entry leaves the replicated directories.</param>
/// <param name="Identity">The entry at the source.</param>
/// <param name="OnFailed">Called if the entry hasn't moved when the call has ended.</param>
internal sealed record RunningRename(byte[] Source, byte[] Target, FileIdentity Identity, Action OnFailed)
{
    /// <summary>The entry at the target, which shows a failure even if another process deletes the source.</summary>
    internal FileIdentity? Replaced { get; init; }

    internal bool HasMoved() => !IsAt(Source, Identity) && !(Replaced is { } replaced && IsAt(Target, replaced));

    /// <summary>Whether other calls may use the target, so that threads which save one file don't wait.</summary>
    internal bool SharesTarget { get; init; }

    /// <summary>Returns whether a path is at, above or below the source, or a target that isn't shared.</summary>
    internal bool Overlaps(ReadOnlySpan<byte> path) =>
        Contains(Source, path)
        || Contains(path, Source)
        || (!SharesTarget && (Contains(Target, path) || Contains(path, Target)));

    private static bool IsAt(byte[] path, FileIdentity identity) =>
        Linux.TryExamine([.. path, 0], isLink: true, out FileStatus status) && status.Identity == identity;

    private static bool Contains(ReadOnlySpan<byte> directory, ReadOnlySpan<byte> path) =>
        !directory.IsEmpty && path.StartsWith(directory) && path[directory.Length..] is [] or [(byte)'/', ..];
}
