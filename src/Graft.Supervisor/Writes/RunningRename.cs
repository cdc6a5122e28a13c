namespace Graft.Supervisor;

/// <summary>A directory's rename that the node knows about, and whose outcome seccomp doesn't report.</summary>
/// <param name="Source">The real path before the rename.</param>
/// <param name="Target">The real path afterwards; empty if the directory leaves the replicated ones.</param>
/// <param name="Identity">The entry at the source.</param>
/// <param name="OnFailed">Called if the entry is still there when the call has ended.</param>
internal sealed record RunningRename(byte[] Source, byte[] Target, FileIdentity Identity, Action OnFailed)
{
    internal bool HasMoved() =>
        !Linux.TryExamine([.. Source, 0], isLink: true, out FileStatus status) || status.Identity != Identity;

    /// <summary>Returns whether a path is at, above or below the source or the target.</summary>
    internal bool Overlaps(ReadOnlySpan<byte> path) =>
        Contains(Source, path) || Contains(path, Source) || Contains(Target, path) || Contains(path, Target);

    private static bool Contains(ReadOnlySpan<byte> directory, ReadOnlySpan<byte> path) =>
        !directory.IsEmpty && path.StartsWith(directory) && path[directory.Length..] is [] or [(byte)'/', ..];
}
