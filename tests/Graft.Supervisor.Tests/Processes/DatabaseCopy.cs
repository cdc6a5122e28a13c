using System.Buffers.Binary;

namespace Graft.Supervisor.Tests;

/// <summary>A database as a node stores it, built only from committed pages.</summary>
internal sealed class DatabaseCopy
{
    private readonly List<byte[]> _pages = [];

    internal int PageSize { get; set; }

    internal void Apply(List<byte[]> parts)
    {
        int size = BinaryPrimitives.ReadInt32LittleEndian(parts[0]);
        _pages.RemoveRange(Math.Min(size, _pages.Count), Math.Max(0, _pages.Count - size));
        while (_pages.Count < size)
        {
            _pages.Add(new byte[PageSize]);
        }

        foreach (byte[] part in parts)
        {
            Assert.Equal(size, BinaryPrimitives.ReadInt32LittleEndian(part));
            int count = BinaryPrimitives.ReadInt32LittleEndian(part.AsSpan(4));
            for (int place = 0; place < count; place++)
            {
                int page = BinaryPrimitives.ReadInt32LittleEndian(part.AsSpan(8 + (4 * place)));
                _pages[page - 1] = [.. PagesMessage.Page(part, place, count, PageSize)];
            }
        }
    }

    /// <summary>Recreates the file from the copy and discards the old files, as each application start does.</summary>
    internal void WriteTo(string path)
    {
        File.Delete(path + "-wal");
        File.Delete(path + "-shm");
        File.Delete(path);
        using FileStream file = File.Create(path);
        _pages.ForEach(page => file.Write(page));
    }

    internal void AssertIs(string path)
    {
        byte[] file = File.ReadAllBytes(path);
        Assert.Equal(_pages.Count * (long)PageSize, file.Length);
        int[] different =
        [
            .. Enumerable
                .Range(0, _pages.Count)
                .Where(page => !_pages[page].AsSpan().SequenceEqual(file.AsSpan(page * PageSize, PageSize)))
                .Select(page => page + 1),
        ];
        Assert.Empty(different);
    }
}
