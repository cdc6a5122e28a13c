using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>An archive in a directory, which several nodes may share.</summary>
/// <remarks>
/// <para>
/// An object is written under a temporary name, fsynced and renamed, and then its directory is fsynced. A lock keeps
/// other writers from writing the same name meanwhile. Files that a crash leaves in <see cref="Writing"/> are
/// overwritten later.
/// </para>
/// <para>
/// The directory must already exist. Creating it would make an archive on an unmounted disk fill a different disk. It
/// also must not suddenly become empty, which would mean that only the mount point is left.
/// </para>
/// </remarks>
internal sealed class FolderStore : IArchiveStore
{
    /// <summary>The subdirectory for objects being written. It is hidden, so listings skip it.</summary>
    internal const string Writing = ".writing";

    private const uint LockSlots = 256;
    private const int PageObjects = 1000;

    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(20);

    private readonly Func<IDisk> _open;
    private readonly FolderCalls _calls;
    private readonly TimeProvider _time;
    private volatile bool _isKnown;

    /// <summary>Creates the store without accessing the directory.</summary>
    internal FolderStore(string path, TimeProvider time)
        : this(path, () => OpenFolder(path), time) { }

    /// <summary>Creates a store on a custom disk, which is opened anew for each call.</summary>
    internal FolderStore(string place, Func<IDisk> open, TimeProvider time)
    {
        (Location, _open, _time) = (place, open, time);
        _calls = new(place, time);
    }

    public string Location { get; }

    public async Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        long begun = _time.GetTimestamp();
        while (true)
        {
            PutOutcome? outcome = await _calls.RunAsync(name, () => TryPut(name, content.Span), cancellation);
            if (outcome is { } known)
            {
                return known;
            }

            if (_time.GetElapsedTime(begun) > FolderCalls.CallTimeout)
            {
                throw new ArchiveException(
                    ArchiveError.Slow,
                    $"Another process has been writing to {Location} for too long."
                )
                {
                    Object = name,
                };
            }

            await Task.Delay(LockRetry, _time, cancellation);
        }
    }

    public Task<ReadOnlyMemory<byte>> ReadAsync(string name, long offset, int count, CancellationToken cancellation) =>
        _calls.RunAsync(
            name,
            () =>
            {
                using IDiskFile file = Open().Open(name, DiskAccess.Read);
                return ReadFrom(file, offset, count);
            },
            cancellation
        );

    public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation) =>
        _calls.RunAsync(
            prefix,
            () =>
            {
                IDisk disk = Open();
                var found = new List<StoredObject>();
                bool isLast = FolderWalk.Add(disk, "", prefix, after, PageObjects, found);
                return new ObjectPage(found, isLast);
            },
            cancellation
        );

    public Task DeleteAsync(string name, CancellationToken cancellation) =>
        _calls.RunAsync(
            name,
            () =>
            {
                IDisk disk = Open();
                if (disk.FileExists(name))
                {
                    disk.Delete(name);
                    disk.FlushDirectory(DirectoryOf(name));
                }

                return true;
            },
            cancellation
        );

    public void Dispose() => _calls.Dispose();

    private static FileDisk OpenFolder(string path) =>
        Directory.Exists(path)
            ? new FileDisk(path)
            : throw new ArchiveException(
                ArchiveError.Away,
                $"There is no folder {path}. Create it, or mount the disk that has it."
            );

    private IDisk Open()
    {
        bool wasKnown = _isKnown;
        IDisk disk = _open();
        bool isKnown = disk.ListDirectories("").Contains(Writing, StringComparer.Ordinal);
        if (wasKnown && !isKnown)
        {
            throw new ArchiveException(
                ArchiveError.Away,
                $"{Location} had an archive, and is empty now. Mount the disk that has it. If the archive is to begin "
                    + "anew there, restart all nodes, one after the other."
            );
        }

        _isKnown = isKnown;
        return disk;
    }

    // Returns null if another writer holds the lock for this name's slot.
    private PutOutcome? TryPut(string name, ReadOnlySpan<byte> content)
    {
        IDisk disk = Open();
        disk.CreateDirectory(Writing);
        string place = $"{Writing}/{Crc32C.Of(System.Text.Encoding.ASCII.GetBytes(name)) % LockSlots:x2}";
        try
        {
            using IDisposable held = disk.Lock($"{place}.lock", name);
            return Put(disk, name, content, $"{place}.part");
        }
        catch (DiskException taken) when (taken.Error == DiskError.Locked)
        {
            return null;
        }
    }

    private static PutOutcome Put(IDisk disk, string name, ReadOnlySpan<byte> content, string part)
    {
        bool isThere = disk.FileExists(name);
        if (isThere && !IsSame(disk, name, content))
        {
            return PutOutcome.Other;
        }

        // Rewrite the object even if it is identical, because the first attempt may have failed in fsync.
        disk.WriteNewFile(part, content);
        string directory = DirectoryOf(name);
        disk.CreateDirectory(directory);
        disk.Rename(part, name);

        // Fsync the ancestors too: another process may have created them and died before fsyncing them.
        for (; directory.Length > 0; directory = DirectoryOf(directory))
        {
            disk.FlushDirectory(directory);
        }

        disk.FlushDirectory("");
        return isThere ? PutOutcome.Same : PutOutcome.Stored;
    }

    private static bool IsSame(IDisk disk, string name, ReadOnlySpan<byte> content)
    {
        using IDiskFile file = disk.Open(name, DiskAccess.Read);
        return file.Length == content.Length && ReadFrom(file, 0, content.Length).Span.SequenceEqual(content);
    }

    private static ReadOnlyMemory<byte> ReadFrom(IDiskFile file, long offset, int count)
    {
        byte[] bytes = new byte[(int)Math.Clamp(file.Length - offset, 0, count)];
        return bytes.AsMemory(0, file.ReadAll(bytes, offset));
    }

    private static string DirectoryOf(string path) => path.LastIndexOf('/') is >= 0 and int end ? path[..end] : "";
}
