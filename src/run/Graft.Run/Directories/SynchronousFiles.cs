using System.Collections.Concurrent;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Recognizes the files and directories whose every change the kernel syncs. Thread-safe.</summary>
/// <remarks>An application may rely on that instead of a sync, so none of its calls waits for replication.</remarks>
internal sealed class SynchronousFiles
{
    // The devices without the option dirsync, which a remount can't add (MS_RMT_MASK in linux/mount.h).
    private readonly ConcurrentDictionary<ulong, bool> _checked = [];

    /// <summary>Returns why an open file or directory can't be replicated, or null.</summary>
    internal string? Check(int descriptor, Func<string> describe)
    {
        const string Reason =
            "Graft can't replicate it, because its changes would seem durable before other machines have them.";
        return SyncAttributes.AreSet(descriptor)
                ? $"{describe()} has the attribute S or D. {Reason} Remove the attribute with chattr -R -S -D."
            : SyncAttributes.IsMountedSync(descriptor) || HasDirectorySync(descriptor)
                ? $"{describe()} is on a file system with the option sync or dirsync. {Reason} Mount it without them."
            : null;
    }

    private bool HasDirectorySync(int descriptor)
    {
        FileCalls.Stat(descriptor, out FileCalls.RawStatus status);
        bool hasOption = !_checked.ContainsKey(status.Device) && SyncAttributes.IsMountedDirectorySync(descriptor);
        if (!hasOption)
        {
            _checked.TryAdd(status.Device, true);
        }

        return hasOption;
    }
}
