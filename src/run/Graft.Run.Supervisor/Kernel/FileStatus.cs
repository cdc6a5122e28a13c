using System.Runtime.InteropServices;

namespace Graft.Run.Supervisor;

/// <summary>File metadata, in the layout of the kernel's struct stat.</summary>
[StructLayout(LayoutKind.Explicit, Size = 144)]
internal readonly struct FileStatus
{
    [FieldOffset(0)]
    internal readonly FileIdentity Identity;

    /// <summary>The number of hard links, which is zero for a deleted file.</summary>
    [FieldOffset(16)]
    internal readonly ulong LinkCount;

    [FieldOffset(24)]
    private readonly uint _mode;

    /// <summary>The owner's user id.</summary>
    [FieldOffset(28)]
    internal readonly uint User;

    [FieldOffset(32)]
    private readonly uint _group;

    /// <summary>The size, in bytes.</summary>
    [FieldOffset(48)]
    internal readonly long Length;

    [FieldOffset(88)]
    private readonly long _modifiedSeconds;

    [FieldOffset(96)]
    private readonly long _modifiedNanoseconds;

    [FieldOffset(104)]
    private readonly long _changedSeconds;

    [FieldOffset(112)]
    private readonly long _changedNanoseconds;

    internal long ModifiedNs => unchecked((_modifiedSeconds * 1_000_000_000) + _modifiedNanoseconds);

    internal long ChangedNs => unchecked((_changedSeconds * 1_000_000_000) + _changedNanoseconds);

    /// <summary>
    /// When the file's contents or name last changed (ctime). Unlike mtime, an application can't set this time.
    /// </summary>
    internal DateTimeOffset Changed => DateTimeOffset.FromUnixTimeSeconds(_changedSeconds);

    internal FileStamp Stamp => new(Identity, Length, ModifiedNs);

    internal FileOwnership Ownership => new(_mode & 0xFFF, User, _group);

    internal FileKind Kind => (FileKind)(_mode >> 12);

    /// <summary>For a link in /proc/PID/fd, whether the file was opened for writing.</summary>
    internal bool IsOwnerWritable => (_mode & 0x80) != 0;
}

/// <summary>The file types that the supervisor distinguishes, with the kernel's values.</summary>
internal enum FileKind
{
    Other = 0,
    Pipe = 1,
    Directory = 4,
    Regular = 8,
    Link = 10,
}
