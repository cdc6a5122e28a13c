using System.Buffers;

namespace Graft.Sqlite;

/// <summary>
/// Joins the parts of an execution that contain a large commit, whose final entry has only a
/// <see cref="CommitHandle"/>. Pass the parts and the commands in log order.
/// </summary>
internal sealed class LoggedCommit
{
    private ArrayBufferWriter<byte>? _bytes;

    /// <summary>Adds a part of any execution. Accepts any bytes.</summary>
    internal void Add(int number, ReadOnlySpan<byte> part)
    {
        _bytes = number == 0 ? null : _bytes;
        if (part is [SqlEffects.Version, (byte)PageChange.None, .. var piece])
        {
            (_bytes ??= new()).Write(piece);
        }
    }

    /// <summary>Returns the commit if a command is its handle and no part is missing, and else the command.</summary>
    internal ReadOnlyMemory<byte> Expand(ReadOnlyMemory<byte> command)
    {
        (ArrayBufferWriter<byte>? bytes, _bytes) = (_bytes, null);
        return bytes is not null && command.Span.SequenceEqual(CommitHandle.Of(bytes.WrittenMemory))
            ? bytes.WrittenMemory
            : command;
    }
}
