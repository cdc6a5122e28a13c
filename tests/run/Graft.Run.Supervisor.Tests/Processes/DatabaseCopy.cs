using System.Buffers.Binary;

namespace Graft.Run.Supervisor.Tests;

/// <summary>A database as a node stores it, built only from committed pages.</summary>
internal sealed class DatabaseCopy
{
    private readonly List<byte[]> _pages = [];

    /// <summary>The page size of the supervisor's messages.</summary>
    internal int PageSize { get; set; }

    internal bool Exists => _pages.Count > 0;

    /// <summary>Returns whether the parts of an audit match.</summary>
    internal bool Matches(List<byte[]> parts) =>
        parts.TrueForAll(part =>
            BinaryPrimitives.ReadInt32LittleEndian(part) == _pages.Count
            && Read(part).All(page => page.Bytes.AsSpan().SequenceEqual(_pages[page.Number - 1]))
        );

    internal void Apply(List<byte[]> parts)
    {
        int size = BinaryPrimitives.ReadInt32LittleEndian(parts[0]);
        _pages.RemoveAll(page => page.Length != PageSize);
        _pages.RemoveRange(Math.Min(size, _pages.Count), Math.Max(0, _pages.Count - size));
        while (_pages.Count < size)
        {
            _pages.Add(new byte[PageSize]);
        }

        foreach (byte[] part in parts)
        {
            Assert.Equal(size, BinaryPrimitives.ReadInt32LittleEndian(part));
            foreach ((int number, byte[] bytes) in Read(part))
            {
                _pages[number - 1] = bytes;
            }
        }
    }

    /// <summary>Recreates the file from the copy and discards the old files, as each application start does.</summary>
    internal void WriteTo(string path)
    {
        File.Delete(path + "-wal");
        File.Delete(path + "-shm");
        File.Delete(path + "-journal");
        File.Delete(path);
        using FileStream file = File.Create(path);
        _pages.ForEach(page => file.Write(page));
    }

    internal void AssertIs(string path)
    {
        byte[] file = File.Exists(path) ? File.ReadAllBytes(path) : [];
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

    private IEnumerable<(int Number, byte[] Bytes)> Read(byte[] part)
    {
        int count = BinaryPrimitives.ReadInt32LittleEndian(part.AsSpan(4));
        for (int place = 0; place < count; place++)
        {
            int number = BinaryPrimitives.ReadInt32LittleEndian(part.AsSpan(8 + (4 * place)));
            yield return (number, PagesMessage.Page(part, place, count, PageSize).ToArray());
        }
    }
}
