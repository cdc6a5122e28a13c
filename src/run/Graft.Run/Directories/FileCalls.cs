using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Microsoft.Win32.SafeHandles;

namespace Graft.Run;

/// <summary>
/// The Linux x64 system calls on names in a directory. .NET has no API for them, and can't represent names that aren't
/// UTF-8. Each returns a negative number on failure, with the reason in <see cref="Linux.Error"/>.
/// </summary>
internal static unsafe class FileCalls
{
    internal const int WorkingDirectory = -100;

    // Flags of open(2).
    internal const int ReadOnly = 0;
    internal const int DirectoryOnly = 0x10000;
    internal const int DoNotFollow = 0x20000;

    // Values of errno(3).
    internal const int AlreadyExists = 17;
    internal const int OtherDevice = 18;
    internal const int NoSpace = 28;
    internal const int NotEmpty = 39;

    // F_GETFL and F_SETFL.
    private const int GetFlags = 3;
    private const int SetFlags = 4;

    private const int NotDirectory = 20;
    private const int LinkLoop = 40;
    private const int SymbolicLinkItself = 0x100;
    private const int EmptyPath = 0x1000;

    // OpenZFS without its fix for issue 15526 can report a hole in data that was just written.
    private const long Zfs = 0x2FC12FC1;

    private const long NsPerSecond = 1_000_000_000;

    /// <summary>Whether the last call failed because its path leads nowhere, or through a symbolic link.</summary>
    internal static bool IsMissing => Linux.Error is Linux.NoEntry or NotDirectory or LinkLoop;

    internal static int Open(int directory, ReadOnlySpan<byte> name, int flags, int mode = 0) =>
        At(Number.OpenAt, directory, name, flags | Linux.CloseOnExecute, mode);

    /// <summary>Takes ownership of a descriptor, and prepares it for <see cref="RandomAccess"/>.</summary>
    /// <remarks>
    /// Files are opened with O_NONBLOCK, in case a FIFO has taken their place. With that flag, .NET 11 ignores the
    /// offset of a read or write, and uses the descriptor's position instead.
    /// </remarks>
    /// <exception cref="IOException">The flag couldn't be cleared. The descriptor has been closed.</exception>
    internal static SafeFileHandle ToHandle(int descriptor)
    {
        int flags = Call(Number.FileControl, descriptor, GetFlags);
        if (
            flags < 0
            || (
                (flags & Linux.DoNotWait) != 0
                && Call(Number.FileControl, descriptor, SetFlags, flags & ~Linux.DoNotWait) < 0
            )
        )
        {
            Close(descriptor);
            throw new IOException($"Could not set the flags of an open file: {Linux.Describe(Linux.Error)}.");
        }

        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>Closes a descriptor, and preserves the error of the previous call.</summary>
    internal static void Close(int descriptor)
    {
        int error = Linux.Error;
        Call(Number.Close, descriptor);
        Marshal.SetLastPInvokeError(error);
    }

    /// <summary>Makes a descriptor refer to another one's file, atomically.</summary>
    internal static int Replace(int descriptor, int with) =>
        Call(Number.Duplicate3, with, descriptor, Linux.CloseOnExecute);

    internal static int Stat(int directory, ReadOnlySpan<byte> name, bool follows, out RawStatus status) =>
        Stat(directory, name, follows ? 0 : SymbolicLinkItself, out status);

    internal static int Stat(int descriptor, out RawStatus status) => Stat(descriptor, [], EmptyPath, out status);

    /// <summary>Returns when a file was created, or null if that is unknown.</summary>
    internal static DateTime? ReadCreationTime(ReadOnlySpan<byte> path) =>
        Stat(WorkingDirectory, path, follows: true, out RawStatus status) == 0 && status.CreatedNs > 0
            ? DateTime.UnixEpoch.AddTicks(status.CreatedNs / TimeSpan.NanosecondsPerTick)
            : null;

    /// <summary>Returns the type of a descriptor's file system (statfs(2)), or 0.</summary>
    internal static long FileSystemType(int descriptor)
    {
        long* status = stackalloc long[16];
        return Call(Number.FileSystemStatus, descriptor, (nint)status) == 0 ? status[0] : 0;
    }

    /// <inheritdoc cref="ILocalFile.FindData"/>
    internal static long FindData(int descriptor, long offset) =>
        FindData(descriptor, offset, FileSystemType(descriptor));

    internal static long FindData(int descriptor, long offset, long fileSystemType)
    {
        if (fileSystemType == Zfs)
        {
            return offset;
        }

        // SEEK_DATA fails with ENXIO if only a hole follows (lseek(2)).
        const int SeekData = 3;
        const int NoData = 6;
        long found = Linux.Call((SystemCall)Number.Seek, descriptor, (nint)offset, SeekData);
        return found >= 0 ? found
            : Linux.Error == NoData ? long.MaxValue
            : offset;
    }

    /// <inheritdoc cref="ILocalFile.FindHole"/>
    internal static long FindHole(int descriptor, long offset)
    {
        const int SeekHole = 4;
        long found =
            FileSystemType(descriptor) == Zfs
                ? -1
                : Linux.Call((SystemCall)Number.Seek, descriptor, (nint)offset, SeekHole);
        return found >= 0 ? found : long.MaxValue;
    }

    /// <summary>Returns whether another descriptor has an exclusive lock of flock(2), which can't be queried.</summary>
    internal static bool HasExclusiveFlock(int descriptor)
    {
        const int SharedWithoutWaiting = 5;
        const int Unlock = 8;
        const int WouldBlock = 11;
        bool isLocked = Call(Number.Flock, descriptor, SharedWithoutWaiting) < 0 && Linux.Error == WouldBlock;
        Call(Number.Flock, descriptor, Unlock);
        return isLocked;
    }

    /// <summary>Returns whether a descriptor has a priority event, without waiting (poll(2)).</summary>
    internal static bool HasPriorityEvent(int descriptor)
    {
        const int Priority = 2;
        int* request = stackalloc int[] { descriptor, Priority };
        return Call(Number.Poll, (nint)request, 1) != 0;
    }

    internal static int ReadNames(int directory, List<byte[]> names)
    {
        // The layout of struct linux_dirent64 (getdents(2)).
        const int LengthOffset = 16;
        const int NameOffset = 19;
        const int Size = 16 << 10;
        byte* buffer = stackalloc byte[Size];
        int length;
        while ((length = Call(Number.ReadDirectory, directory, (nint)buffer, Size)) > 0)
        {
            for (var entries = new ReadOnlySpan<byte>(buffer, length); !entries.IsEmpty; )
            {
                int size = BinaryPrimitives.ReadUInt16LittleEndian(entries[LengthOffset..]);
                ReadOnlySpan<byte> name = entries[NameOffset..size];
                name = name[..name.IndexOf((byte)0)];
                if (!name.SequenceEqual("."u8) && !name.SequenceEqual(".."u8))
                {
                    names.Add(name.ToArray());
                }

                entries = entries[size..];
            }
        }

        return length;
    }

    internal static int ReadLink(int directory, ReadOnlySpan<byte> name, Span<byte> to)
    {
        fixed (byte* start = to)
        {
            return At(Number.ReadLinkAt, directory, name, (nint)start, to.Length);
        }
    }

    internal static int CreateDirectory(int directory, ReadOnlySpan<byte> name, int mode) =>
        At(Number.CreateDirectoryAt, directory, name, mode);

    internal static int CreateLink(int directory, ReadOnlySpan<byte> name, ReadOnlySpan<byte> target)
    {
        fixed (byte* targetText = Terminate(target))
        fixed (byte* nameText = Terminate(name))
        {
            return Call(Number.SymbolicLinkAt, (nint)targetText, directory, (nint)nameText);
        }
    }

    internal static int Rename(int directory, ReadOnlySpan<byte> name, int toDirectory, ReadOnlySpan<byte> toName)
    {
        fixed (byte* to = Terminate(toName))
        {
            return At(Number.RenameAt, directory, name, toDirectory, (nint)to);
        }
    }

    internal static int Delete(int directory, ReadOnlySpan<byte> name, bool isDirectory)
    {
        const int RemoveDirectory = 0x200;
        return At(Number.UnlinkAt, directory, name, isDirectory ? RemoveDirectory : 0);
    }

    internal static int SetOwner(int directory, ReadOnlySpan<byte> name, uint user, uint group) =>
        At(Number.ChangeOwnerAt, directory, name, (nint)user, (nint)group, SymbolicLinkItself);

    /// <summary>
    /// Sets the mode through /proc, because fchmodat would follow a link and fchmod needs read access.
    /// </summary>
    internal static int SetMode(int descriptor, int mode) =>
        At(Number.ChangeModeAt, WorkingDirectory, PathOf(descriptor), mode);

    internal static int SetModified(int directory, ReadOnlySpan<byte> name, long modifiedNs)
    {
        const long Omit = (1 << 30) - 2;
        long seconds = Math.DivRem(modifiedNs, NsPerSecond, out long rest);
        long* times = stackalloc long[]
        {
            0,
            Omit,
            rest < 0 ? seconds - 1 : seconds,
            rest < 0 ? rest + NsPerSecond : rest,
        };
        return At(Number.SetTimesAt, directory, name, (nint)times, SymbolicLinkItself);
    }

    internal static int FlushFileSystem(int descriptor) => Call(Number.FlushFileSystem, descriptor);

    internal static int CreateWatcher() => Call(Number.WatcherCreate, Linux.DoNotWait | Linux.CloseOnExecute);

    internal static int AddWatch(int watcher, int directory, int mask) =>
        At(Number.WatcherAdd, watcher, PathOf(directory), mask);

    internal static int RemoveWatch(int watcher, int watch) => Call(Number.WatcherRemove, watcher, watch);

    internal static int Read(int descriptor, Span<byte> to)
    {
        fixed (byte* start = to)
        {
            return Call(Number.Read, descriptor, (nint)start, to.Length);
        }
    }

    private static byte[] PathOf(int descriptor) => System.Text.Encoding.ASCII.GetBytes($"/proc/self/fd/{descriptor}");

    private static byte[] Terminate(ReadOnlySpan<byte> text) => [.. text, 0];

    private static int At(Number call, int directory, ReadOnlySpan<byte> name, nint c = 0, nint d = 0, nint e = 0)
    {
        Span<byte> text =
            name.Length <= TreePath.NameBytesMax ? stackalloc byte[name.Length + 1] : new byte[name.Length + 1];
        name.CopyTo(text);
        text[^1] = 0;
        fixed (byte* start = text)
        {
            return Call(call, directory, (nint)start, c, d, e);
        }
    }

    private static int Stat(int directory, ReadOnlySpan<byte> name, int flags, out RawStatus status)
    {
        // AT_NO_AUTOMOUNT, which stat(2) implies, and STATX_BASIC_STATS with STATX_BTIME.
        const int NoAutomount = 0x800;
        const int Fields = 0xFFF;
        fixed (RawStatus* to = &status)
        {
            return At(Number.ExtendedStatus, directory, name, flags | NoAutomount, Fields, (nint)to);
        }
    }

    private static int Call(Number call, nint a = 0, nint b = 0, nint c = 0, nint d = 0, nint e = 0)
    {
        int result;
        do
        {
            result = (int)Linux.Call((SystemCall)call, a, b, c, d, e);
        } while (result < 0 && Linux.Error == Linux.Interrupted && call != Number.Close);
        return result;
    }

    /// <summary>The kernel's struct statx.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    internal readonly struct RawStatus
    {
        private const uint HasBirthTime = 0x800;
        private const ulong MountRoot = 0x2000;

        [FieldOffset(28)]
        internal readonly ushort Mode;

        [FieldOffset(32)]
        internal readonly ulong Inode;

        [FieldOffset(0)]
        private readonly uint _fields;

        [FieldOffset(8)]
        private readonly ulong _attributes;

        [FieldOffset(16)]
        private readonly uint _links;

        [FieldOffset(20)]
        private readonly uint _user;

        [FieldOffset(24)]
        private readonly uint _group;

        [FieldOffset(40)]
        private readonly long _size;

        [FieldOffset(80)]
        private readonly long _createdSeconds;

        [FieldOffset(88)]
        private readonly uint _createdNs;

        [FieldOffset(96)]
        private readonly long _changedSeconds;

        [FieldOffset(104)]
        private readonly uint _changedNs;

        [FieldOffset(112)]
        private readonly long _modifiedSeconds;

        [FieldOffset(120)]
        private readonly uint _modifiedNs;

        [FieldOffset(136)]
        private readonly uint _major;

        [FieldOffset(140)]
        private readonly uint _minor;

        internal bool IsMountRoot => (_attributes & MountRoot) != 0;

        /// <summary>The device, encoded as in struct stat (new_encode_dev in linux/kdev_t.h).</summary>
        internal ulong Device => (_minor & 0xFF) | (_major << 8) | ((_minor & ~0xFFu) << 12);

        /// <inheritdoc cref="LocalStatus.CreatedNs"/>
        internal long CreatedNs =>
            (_fields & HasBirthTime) != 0 && _createdSeconds > 0 ? ToNs(_createdSeconds, _createdNs) : 0;

        internal LocalKind Kind =>
            (Mode >> 12) switch
            {
                4 => LocalKind.Directory,
                8 => LocalKind.File,
                10 => LocalKind.Link,
                _ => LocalKind.Special,
            };

        internal bool IsSameFile(in RawStatus other) => (Device, Inode) == (other.Device, other.Inode);

        /// <summary>Converts the metadata. A file on another device than its root's gets a distinct number.</summary>
        internal LocalStatus ToLocal(ulong rootDevice) =>
            new(
                Kind,
                Device == rootDevice ? Inode : Inode ^ ulong.RotateRight(Device, 32),
                _size,
                new EntryAttributes((ushort)(Mode & 0xFFF), _user, _group, ToNs(_modifiedSeconds, _modifiedNs)),
                ToNs(_changedSeconds, _changedNs),
                _links
            )
            {
                CreatedNs = CreatedNs,
            };

        // Archives can give a file a time beyond the years 1678 to 2262, which 64 bits of nanoseconds cover.
        private static long ToNs(long seconds, long ns) =>
            (Math.Clamp(seconds, long.MinValue / NsPerSecond, (long.MaxValue / NsPerSecond) - 1) * NsPerSecond) + ns;
    }

    private enum Number
    {
        Read = 0,
        Close = 3,
        Poll = 7,
        Seek = 8,
        FileControl = 72,
        Flock = 73,
        FileSystemStatus = 138,
        ReadDirectory = 217,
        WatcherAdd = 254,
        WatcherRemove = 255,
        OpenAt = 257,
        CreateDirectoryAt = 258,
        ChangeOwnerAt = 260,
        UnlinkAt = 263,
        RenameAt = 264,
        SymbolicLinkAt = 266,
        ReadLinkAt = 267,
        ChangeModeAt = 268,
        SetTimesAt = 280,
        Duplicate3 = 292,
        WatcherCreate = 294,
        FlushFileSystem = 306,
        ExtendedStatus = 332,
    }
}
