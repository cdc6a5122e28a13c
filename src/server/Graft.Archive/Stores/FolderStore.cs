using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>An archive in a directory, which several nodes may share.</summary>
/// <remarks>
/// <para>
/// An object is written under a temporary name, fsynced and renamed, and then the parent directory is fsynced. A lock
/// keeps other writers from writing the same name meanwhile. Files that a crash leaves in <see cref="Writing"/> are
/// overwritten later.
/// </para>
/// <para>
/// The store never creates the directory: if the archive's disk weren't mounted, the archive would fill a different
/// disk. For the same reason, a directory that suddenly becomes empty is an error, because only the mount point may be
/// left. <see cref="ReinitializeAsync"/> clears that error.
/// </para>
/// </remarks>
internal sealed class FolderStore : IArchiveStore
{
    /// <summary>The hidden subdirectory for objects that are being written. Excluded from listings.</summary>
    internal const string Writing = ".writing";

    private const uint LockSlots = 256;
    private const int PageObjects = 1000;

    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(20);

    private readonly Func<IDisk> _open;
    private readonly FolderCalls _calls;
    private readonly TimeProvider _time;
    private readonly string? _path;
    private volatile bool _isKnown;

    /// <summary>Creates the store without accessing the directory.</summary>
    internal FolderStore(string path, TimeProvider time)
        : this(path, () => OpenFolder(path), time) => _path = path;

    /// <summary>Creates a store on a custom disk, which is reopened for each call.</summary>
    internal FolderStore(string location, Func<IDisk> open, TimeProvider time)
    {
        (Location, _open, _time) = (location, open, time);
        _calls = new(location, time);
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
                    $"Timed out waiting for another process to finish writing to {Location}."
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
                return new ObjectPage(found.ConvertAll(WithVersion), isLast);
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

    // The subdirectory also satisfies the check on all other nodes that share the directory.
    public Task ReinitializeAsync(CancellationToken cancellation) =>
        _calls.RunAsync(
            Writing,
            () =>
            {
                _open().CreateDirectory(Writing);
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
                $"The archive directory {path} does not exist. Create the directory or mount its disk."
            );

    private StoredObject WithVersion(StoredObject file) =>
        _path is null
            ? file
            : file with
            {
#pragma warning disable RS0030 // This is a real file's modification time, not a reading of the clock.
                Version = NameText.Of((ulong)File.GetLastWriteTimeUtc(Path.Join(_path, file.Name)).Ticks),
#pragma warning restore RS0030
            };

    private IDisk Open()
    {
        bool wasKnown = _isKnown;
        IDisk disk = _open();
        bool isKnown = disk.ListDirectories("").Contains(Writing, StringComparer.Ordinal);
        if (wasKnown && !isKnown)
        {
            throw new ArchiveException(
                ArchiveError.Away,
                $"{Location} contained an archive but is now empty. Check that the disk is mounted. "
                    + "To start a new archive in this directory, run 'graft archive snapshot'."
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
        string slot = $"{Writing}/{Crc32C.Of(System.Text.Encoding.ASCII.GetBytes(name)) % LockSlots:x2}";
        try
        {
            using IDisposable held = disk.Lock($"{slot}.lock", name);
            return Put(disk, name, content, $"{slot}.part");
        }
        catch (DiskException exception) when (exception.Error == DiskError.Locked)
        {
            return null;
        }
    }

    private static PutOutcome Put(IDisk disk, string name, ReadOnlySpan<byte> content, string part)
    {
        bool exists = disk.FileExists(name);
        if (exists && !IsSame(disk, name, content))
        {
            return PutOutcome.Other;
        }

        // Rewrite even an identical object, because the first attempt may have failed in fsync.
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
        return exists ? PutOutcome.Same : PutOutcome.Stored;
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
