using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Graft.Run.Files;

/// <summary>Writes pages to a snapshot in batches.</summary>
internal sealed class PageSetWriter(Stream to)
{
    private const int PagesMax = 64;

    private readonly List<uint> _numbers = [];
    private byte[] _pages = [];
    private byte[] _set = [];
    private PageDatabase? _database;

    internal void Add(PageDatabase database, uint number, ReadOnlySpan<byte> page)
    {
        if (_numbers.Count == PagesMax || _database != database)
        {
            Flush();
            _database = database;
            _pages = _pages.Length < PagesMax * page.Length ? new byte[PagesMax * page.Length] : _pages;
        }

        // Omit all-zero pages, because missing pages are restored as zeros.
        if (page.ContainsAnyExcept((byte)0))
        {
            page.CopyTo(_pages.AsSpan(_numbers.Count * page.Length));
            _numbers.Add(number);
        }
    }

    /// <summary>Writes the remaining pages and the terminator.</summary>
    internal void End()
    {
        Flush();
        to.Write(stackalloc byte[2 * sizeof(int)]);
    }

    private void Flush()
    {
        if (_numbers.Count == 0)
        {
            return;
        }

        int size = PageSet.SizeMax(_numbers.Count, _database!.PageSize);
        _set = _set.Length < size ? new byte[size] : _set;
        int length = PageSet.Write(
            CollectionsMarshal.AsSpan(_numbers),
            _pages.AsSpan(0, _numbers.Count * _database.PageSize),
            _set
        );
        Span<byte> head = stackalloc byte[2 * sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(head, _database.Id);
        BinaryPrimitives.WriteInt32LittleEndian(head[sizeof(int)..], length);
        to.Write(head);
        to.Write(_set.AsSpan(0, length));
        _numbers.Clear();
    }
}
