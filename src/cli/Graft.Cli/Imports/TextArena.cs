using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// Stores short texts side by side in shared arrays. With an array for each cell, the garbage collector would copy
/// every cell of the batches that are being built or sent.
/// </summary>
internal sealed class TextArena
{
    private const int BlockBytes = 64 << 10;
    private const int SharedLengthMax = 1 << 10;

    private byte[] _block = [];
    private int _used;

    internal SqlValue Add(string text) =>
        text.Length > SharedLengthMax
            ? SqlValue.FromText(text)
            : Take(Encoding.UTF8.GetBytes(text, Reserve(Encoding.UTF8.GetMaxByteCount(text.Length))));

    internal SqlValue Add(ReadOnlySpan<byte> text)
    {
        if (text.Length > SharedLengthMax)
        {
            return SqlValue.FromText(text.ToArray());
        }

        text.CopyTo(Reserve(text.Length));
        return Take(text.Length);
    }

    private Span<byte> Reserve(int bytes)
    {
        if (_block.Length - _used < bytes)
        {
            (_block, _used) = (GC.AllocateUninitializedArray<byte>(BlockBytes), 0);
        }

        return _block.AsSpan(_used);
    }

    private SqlValue Take(int bytes)
    {
        _used += bytes;
        return SqlValue.FromText(_block.AsMemory(_used - bytes, bytes));
    }
}
