using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>Serializes entries into tails and sealed segments.</summary>
internal static class LogObjectWriter
{
    /// <summary>Creates a tail with the entries of several groups.</summary>
    /// <param name="name">The tail's name.</param>
    /// <param name="keys">The encryption keys, if any.</param>
    /// <param name="parts">The entries. Must not be empty. A group may appear more than once.</param>
    internal static ReadOnlyMemory<byte> WriteTail(TailName name, ArchiveKeys keys, IReadOnlyList<LogPart> parts) =>
        Write(name, keys, parts);

    /// <summary>Creates a sealed segment of a group's log.</summary>
    /// <returns>The segment's name, which is derived from the entries, and the serialized object.</returns>
    internal static (LogName Name, ReadOnlyMemory<byte> Content) Seal(ClusterId cluster, ArchiveKeys keys, LogPart part)
    {
        LogRun run = part.Run;
        var name = new LogName(cluster, run.Group, run.Epoch, run.First, run.Last, run.Time);
        return (name, Write(name, keys, [part]));
    }

    private static ReadOnlyMemory<byte> Write(ObjectName name, ArchiveKeys keys, IReadOnlyList<LogPart> parts)
    {
        using var writer = new ObjectWriter(name, keys);
        byte[] table = new byte[LogFormat.TableHeadBytes + (parts.Count * LogFormat.RunBytes)];
        BinaryPrimitives.WriteUInt32LittleEndian(table, (uint)parts.Count);
        foreach ((int i, LogPart part) in parts.Index())
        {
            LogFormat.WriteRun(part.Run, table.AsSpan(LogFormat.TableHeadBytes + (i * LogFormat.RunBytes)));
        }

        writer.Write(table);
        writer.EndBlock();

        Span<byte> head = stackalloc byte[LogFormat.EntryHeadBytes];
        foreach (StoredEntry entry in parts.SelectMany(static part => part.Entries))
        {
            LogFormat.WriteEntryHead(entry, head);
            writer.Write(head);
            writer.Write(entry.Payload.Span);
        }

        return writer.Complete();
    }
}
