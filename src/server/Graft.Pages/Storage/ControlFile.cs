using System.Buffers.Binary;
using System.IO.Hashing;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>The file that holds the format version and the <see cref="JournalExtent"/>. Not thread-safe.</summary>
/// <remarks>
/// The file is overwritten in place, so that a full disk doesn't prevent folding. It has two copies, which are written
/// and fsynced one after the other: a torn write or a flipped bit always leaves one intact.
/// </remarks>
internal sealed class ControlFile : IDisposable
{
    /// <summary>The newest format. Version 2 adds <see cref="PagePatch"/>.</summary>
    internal const int FormatVersion = 2;

    private const int CopyBytes = 512;
    private const int CopyDistance = 4096;
    private const int ChecksumOffset = CopyBytes - sizeof(ulong);

    private readonly IDiskFile _file;
    private ulong _sequence;
    private int _newestCopy;
    private volatile int _version = 1;

    private ControlFile(IDiskFile file) => _file = file;

    internal JournalExtent Extent { get; private set; }

    /// <summary>The store's format version. Thread-safe.</summary>
    internal int Version => _version;

    private static ReadOnlySpan<byte> Magic => "GRAFTPGS"u8;

    /// <summary>Creates the file atomically, which completes the creation of a store.</summary>
    internal static void Create(StoreDirectory directory, JournalExtent extent)
    {
        directory.Delete(StoreNames.NewControl);
        using (var control = new ControlFile(directory.CreateFile(StoreNames.NewControl)))
        {
            directory.Retry(() => control.Write(extent));
        }

        directory.Flush();
        directory.Retry(() => directory.Rename(StoreNames.NewControl, StoreNames.Control));
    }

    /// <summary>Opens the file. Call <see cref="TryRead"/> next.</summary>
    internal static ControlFile Open(StoreDirectory directory) => new(directory.Open(StoreNames.Control));

    public void Dispose() => _file.Dispose();

    /// <summary>Reads <see cref="Extent"/> from the newest intact copy.</summary>
    /// <returns>False if both copies are damaged.</returns>
    /// <exception cref="PageStoreException">The store has another format version.</exception>
    internal bool TryRead()
    {
        Span<byte> bytes = stackalloc byte[CopyBytes];
        for (int copy = 0; copy < 2; copy++)
        {
            if (!TryReadCopy(copy, bytes))
            {
                continue;
            }

            var reader = new FieldReader(bytes[Magic.Length..]);
            int version = reader.Int32();
            if (version is < 1 or > FormatVersion)
            {
                throw new PageStoreException(
                    $"The page store has format version {version}, but this release of Graft reads only versions "
                        + $"1 to {FormatVersion}. Run the release that wrote the data directory, or a newer one.",
                    isStateLost: false
                );
            }

            ulong sequence = reader.UInt64();
            if (sequence > _sequence)
            {
                (_sequence, _newestCopy, _version) = (sequence, copy, version);
                Extent = new JournalExtent(reader.UInt32(), reader.UInt32(), reader.Int64());
            }
        }

        return _sequence > 0;
    }

    /// <summary>Durably replaces <see cref="Extent"/>, and optionally raises <see cref="Version"/>.</summary>
    internal void Write(JournalExtent extent, bool upgrades = false)
    {
        int version = upgrades ? FormatVersion : _version;
        Span<byte> bytes = stackalloc byte[CopyBytes];
        bytes.Clear();
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], version);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[12..], ++_sequence);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[20..], extent.FirstSegment);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[24..], extent.LastSegment);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[28..], extent.LastLength);
        BinaryPrimitives.WriteUInt64LittleEndian(
            bytes[ChecksumOffset..],
            XxHash3.HashToUInt64(bytes[..ChecksumOffset])
        );
        for (int written = 0; written < 2; written++)
        {
            int copy = 1 - _newestCopy;
            _file.Write(bytes, copy * CopyDistance);
            _file.Flush();
            _newestCopy = copy;
        }

        (Extent, _version) = (extent, version);
    }

    private bool TryReadCopy(int copy, Span<byte> bytes)
    {
        try
        {
            return _file.TryReadFully(bytes, copy * CopyDistance)
                && bytes.StartsWith(Magic)
                && BinaryPrimitives.ReadUInt64LittleEndian(bytes[ChecksumOffset..])
                    == XxHash3.HashToUInt64(bytes[..ChecksumOffset]);
        }
        catch (DiskException)
        {
            // An unreadable copy is a damaged copy.
            return false;
        }
    }
}
