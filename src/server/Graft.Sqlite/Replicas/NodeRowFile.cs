using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Holds the node's rows of an <see cref="EmptyReplica"/> in memory, and writes them to a file at a checkpoint. The log
/// of a witness, which never applies a command, could not be compacted otherwise. Use on the writer thread.
/// </summary>
/// <remarks>
/// The file has a CRC-32C of the rest (4 bytes), the term and the index of the last entry (8 bytes each), all
/// little-endian, and then the key and the value of each row as blobs (docs/internals/sql-format.md).
/// </remarks>
internal sealed class NodeRowFile(Generations files)
{
    /// <summary>The last commit, with all rows.</summary>
    internal StateCommit Last { get; private set; } = new(EntryId.Zero, [], ReplacesRows: true);

    /// <summary>The applied index in the file.</summary>
    internal LogIndex Durable { get; private set; }

    /// <summary>Reads the file. A damaged file is ignored, because a snapshot and the log have the same rows.</summary>
    internal IReadOnlyList<StateRow> Load()
    {
        byte[] bytes = files.ReadNodeRows();
        if (
            bytes.Length < sizeof(uint) + (2 * sizeof(long))
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Crc32C.Of(bytes.AsSpan(sizeof(uint)))
        )
        {
            return [];
        }

        var reader = new SqlByteReader(bytes.AsMemory(sizeof(uint)));
        var applied = EntryId.Of((ulong)reader.ReadInt64("a term"), (ulong)reader.ReadInt64("an index"));
        var rows = new List<StateRow>();
        while (reader.Remaining > 0)
        {
            rows.Add(new StateRow(reader.ReadBlob("a key"), reader.ReadBlob("a value")));
        }

        (Last, Durable) = (new StateCommit(applied, rows, ReplacesRows: true), applied.Index);
        return rows;
    }

    /// <summary>Applies a commit in memory. The commit's bytes are copied.</summary>
    internal void Add(StateCommit commit)
    {
        StateRow[] copies =
        [
            .. commit.Rows.Select(static row => new StateRow(
                row.Key.ToArray(),
                row.Value is { } value ? value.ToArray() : default(ReadOnlyMemory<byte>?)
            )),
        ];
        Last = Merge(commit with { Rows = copies });
    }

    /// <summary>Returns a commit that replaces all rows: these rows with the given commit's changes.</summary>
    internal StateCommit Merge(StateCommit commit) => NodeRows.Merge(commit.ReplacesRows ? [] : Last.Rows, commit);

    /// <summary>Makes the last commit durable.</summary>
    internal void Save()
    {
        LogIndex applied = Last.Applied.Index;
        if (applied <= Durable)
        {
            return;
        }

        using var writer = new SqlByteWriter();
        writer.Take(sizeof(uint));
        writer.WriteInt64((long)Last.Applied.Term.Value);
        writer.WriteInt64((long)applied.Value);
        foreach (StateRow row in Last.Rows)
        {
            writer.WriteBlob(row.Key.Span);
            writer.WriteBlob(row.Value!.Value.Span);
        }

        byte[] bytes = writer.Written.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Crc32C.Of(bytes.AsSpan(sizeof(uint))));
        files.WriteNodeRows(bytes);
        Durable = applied;
    }
}
