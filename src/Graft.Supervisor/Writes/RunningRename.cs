namespace Graft.Supervisor;

/// <summary>A directory's rename that the node knows about, and whose outcome seccomp doesn't report.</summary>
/// <param name="Source">The real path before the rename.</param>
/// <param name="Identity">The entry at that path.</param>
/// <param name="OnFailed">Called if the entry is still there when the call has ended.</param>
internal sealed record RunningRename(byte[] Source, FileIdentity Identity, Action OnFailed)
{
    internal bool HasMoved() =>
        !Linux.TryExamine([.. Source, 0], isLink: true, out FileStatus status) || status.Identity != Identity;
}
