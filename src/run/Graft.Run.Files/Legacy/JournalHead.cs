using Graft.Consensus;

namespace Graft.Run.Files;

/// <summary>
/// The first record of a journal: the initial state, including the node's own rows (see <see cref="NodeRows"/>).
/// </summary>
/// <param name="Generation">The generation of the database files. Restoring a snapshot starts a new generation.</param>
/// <param name="Applied">The last log entry included in the state.</param>
/// <param name="Run">The latest run.</param>
/// <param name="Databases">The databases at that point.</param>
/// <param name="Rows">The node's rows, ordered by key.</param>
/// <param name="Before">
/// The number, length and checksum of the previous journal, whose pages may not be in the database files yet. All zero
/// if there is none.
/// </param>
/// <param name="IsContinued">
/// Whether the initial state extends to the first commit record, without which the journal is invalid. True after
/// restoring a snapshot that contains incomplete transactions.
/// </param>
internal sealed record JournalHead(
    ulong Generation,
    EntryId Applied,
    LastRun Run,
    IReadOnlyList<PageDatabase> Databases,
    IReadOnlyList<StateRow> Rows,
    (ulong Number, long Length, uint Checksum) Before,
    bool IsContinued = false
)
{
    internal ReadOnlyMemory<byte> Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Generation);
        writer.Write(Applied.Term.Value);
        writer.Write(Applied.Index.Value);
        writer.Write(Before.Number);
        writer.Write(Before.Length);
        writer.Write(Before.Checksum);
        writer.Write(IsContinued);
        CatalogCodec.Write(writer, Run, Databases);
        WriteRows(writer, Rows);
        return bytes.ToArray();
    }

    internal static JournalHead Read(ReadOnlyMemory<byte> from)
    {
        using var reader = new BinaryReader(new MemoryStream(from.ToArray()));
        ulong generation = reader.ReadUInt64();
        var applied = new EntryId(new Term(reader.ReadUInt64()), new LogIndex(reader.ReadUInt64()));
        (ulong, long, uint) before = (reader.ReadUInt64(), reader.ReadInt64(), reader.ReadUInt32());
        bool isContinued = reader.ReadBoolean();
        (LastRun run, List<PageDatabase> databases) = CatalogCodec.Read(reader);
        return new JournalHead(generation, applied, run, databases, ReadRows(reader), before, isContinued);
    }

    /// <summary>Encodes a commit record: its log position and the rows that it changes.</summary>
    internal static ReadOnlyMemory<byte> EncodeCommit(StateCommit commit)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(commit.Applied.Term.Value);
        writer.Write(commit.Applied.Index.Value);
        writer.Write(commit.ReplacesRows);
        WriteRows(writer, commit.Rows);
        return bytes.ToArray();
    }

    internal static StateCommit ReadCommit(ReadOnlyMemory<byte> from)
    {
        using var reader = new BinaryReader(new MemoryStream(from.ToArray()));
        var applied = new EntryId(new Term(reader.ReadUInt64()), new LogIndex(reader.ReadUInt64()));
        bool replacesRows = reader.ReadBoolean();
        return new StateCommit(applied, ReadRows(reader), replacesRows);
    }

    private static void WriteRows(BinaryWriter writer, IReadOnlyList<StateRow> rows)
    {
        writer.Write(rows.Count);
        foreach (StateRow row in rows)
        {
            writer.Write((byte)row.Key.Length);
            writer.Write(row.Key.Span);
            writer.Write(row.Value?.Length ?? -1);
            writer.Write((row.Value ?? default).Span);
        }
    }

    private static List<StateRow> ReadRows(BinaryReader reader)
    {
        var rows = new List<StateRow>();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            byte[] key = reader.ReadBytes(reader.ReadByte());
            int length = reader.ReadInt32();
            rows.Add(new StateRow(key, length < 0 ? (ReadOnlyMemory<byte>?)null : reader.ReadBytes(length)));
        }

        return rows;
    }
}
