using System.Buffers.Binary;
using System.IO.Hashing;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>
/// The hash of each page in a base file, with a bounded cache. One thread may write while others read. A reader takes a
/// lock only after a cache miss.
/// </summary>
/// <remarks>
/// The checksum of each chunk stays in memory. Otherwise an outdated page would pass for intact if the write of its
/// hash had been lost too.
/// </remarks>
internal sealed class HashFile(IDiskFile file, string path, PageStoreOptions options) : IDisposable
{
    private readonly int _chunkBytes = options.ChunkPages * sizeof(ulong);
    private readonly Lock _gate = new();
    private readonly Queue<Chunk> _cached = new();
    private volatile Chunk?[] _chunks = [];
    private SharedPageBudget? _shared = options.Shared;

    internal IDiskFile File => file;

    /// <summary>A page's hash. A changed hash stays in memory until <see cref="Save"/>.</summary>
    /// <exception cref="DiskException">The file is unreadable or damaged.</exception>
    internal ulong this[uint page]
    {
        get
        {
            (long index, long offset) = Math.DivRem((page - 1L) * sizeof(ulong), _chunkBytes);
            Chunk?[] chunks = _chunks;
            return index < chunks.Length && Volatile.Read(ref chunks[index]) is { } chunk
                ? BinaryPrimitives.ReadUInt64LittleEndian((chunk.Bytes ?? Load(chunk)).AsSpan((int)offset))
                : 0;
        }
        set
        {
            (long index, long offset) = Math.DivRem((page - 1L) * sizeof(ulong), _chunkBytes);
            BinaryPrimitives.WriteUInt64LittleEndian(Change(GetOrAdd((int)index)).AsSpan((int)offset), value);
        }
    }

    private bool IsCacheFull =>
        (long)_cached.Count * _chunkBytes is var bytes
        && (
            bytes > options.HashCacheBytes
            || (bytes > SharedPageBudget.OwnBytes && _shared is { HasTooManyHashes: true })
        );

    public void Dispose()
    {
        lock (_gate)
        {
            _shared?.CountHashes((long)-_cached.Count * _chunkBytes);
            _shared = null;
        }

        file.Dispose();
    }

    /// <summary>Reads an existing file. It may be shorter, if the journal holds the last pages.</summary>
    internal void Scan(uint pageCount)
    {
        for (int index = 0; LengthOf(index, pageCount) is > 0 and var length; index++)
        {
            Chunk chunk = GetOrAdd(index);
            MarkSaved(chunk, file.ReadAll(Change(chunk).AsSpan(0, length), OffsetOf(index)));
        }
    }

    /// <summary>Writes the changed hashes. The file may then be truncated after the last page.</summary>
    internal void Save(uint pageCount)
    {
        foreach (Chunk chunk in _chunks.OfType<Chunk>())
        {
            int length = LengthOf(chunk.Index, pageCount);
            if (length == 0)
            {
                lock (_gate)
                {
                    (chunk.Bytes, chunk.Length, chunk.IsChanged) = (null, 0, false);
                }
            }
            else if (chunk.IsChanged || chunk.Length > length)
            {
                file.Write(Change(chunk).AsSpan(0, length), OffsetOf(chunk.Index));
                MarkSaved(chunk, length);
            }
        }
    }

    private long OffsetOf(int index) => (long)index * _chunkBytes;

    private int LengthOf(int index, uint pageCount) =>
        (int)Math.Clamp(((long)pageCount * sizeof(ulong)) - OffsetOf(index), 0, _chunkBytes);

    private Chunk GetOrAdd(int index)
    {
        Chunk?[] chunks = _chunks;
        if (index >= chunks.Length)
        {
            Array.Resize(ref chunks, (2 * index) + 1);
            _chunks = chunks;
        }

        if (chunks[index] is not { } chunk)
        {
            Volatile.Write(ref chunks[index], chunk = new Chunk(index));
        }

        return chunk;
    }

    private byte[] Change(Chunk chunk)
    {
        lock (_gate)
        {
            chunk.IsChanged = true;
            return chunk.Bytes ?? Load(chunk);
        }
    }

    private void MarkSaved(Chunk chunk, int length)
    {
        lock (_gate)
        {
            chunk.Checksum = XxHash3.HashToUInt64(chunk.Bytes.AsSpan(0, length));
            (chunk.Length, chunk.IsChanged) = (length, false);
            Cache(chunk);
        }
    }

    private byte[] Load(Chunk chunk)
    {
        lock (_gate)
        {
            if (chunk.Bytes is { } loaded)
            {
                return loaded;
            }

            byte[] bytes = new byte[_chunkBytes];
            Span<byte> saved = bytes.AsSpan(0, chunk.Length);
            if (
                !saved.IsEmpty
                && (!file.TryReadFully(saved, OffsetOf(chunk.Index)) || XxHash3.HashToUInt64(saved) != chunk.Checksum)
            )
            {
                throw new DiskException(DiskError.Failed, "read", path, "The file does not match its checksum.");
            }

            chunk.Bytes = bytes;
            Cache(chunk);
            return bytes;
        }
    }

    // Evicts in order of arrival, so that a hit writes nothing. Buffers aren't reused, as a reader may still hold one.
    private void Cache(Chunk chunk)
    {
        if (!chunk.IsQueued)
        {
            chunk.IsQueued = true;
            _cached.Enqueue(chunk);
            _shared?.CountHashes(_chunkBytes);
        }

        while (IsCacheFull)
        {
            Chunk oldest = _cached.Dequeue();
            _shared?.CountHashes(-_chunkBytes);
            oldest.IsQueued = false;
            oldest.Bytes = oldest.IsChanged ? oldest.Bytes : null;
        }
    }

    private sealed class Chunk(int index)
    {
        internal int Index => index;

        internal byte[]? Bytes
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }

        /// <summary>The number of bytes that are in the file, and that <see cref="Checksum"/> covers.</summary>
        internal int Length { get; set; }

        internal ulong Checksum { get; set; }

        internal bool IsChanged { get; set; }

        internal bool IsQueued { get; set; }
    }
}
