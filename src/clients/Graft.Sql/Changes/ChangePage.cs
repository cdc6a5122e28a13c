using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a <see cref="ChangeQuery"/>.</summary>
internal sealed class ChangePage
{
    /// <summary>The size after which a node adds no more parts to a page.</summary>
    internal const int TargetBytes = 256 << 10;

    private const long TimeMax = 253_402_300_799_999;

    internal List<ChangePart> Parts { get; } = [];

    /// <summary>
    /// For a read from position 0, the position that selects the same changes, but expires with them. Otherwise 0.
    /// </summary>
    internal long Start { get; set; }

    /// <summary>The position to read after next, which may lie inside a transaction.</summary>
    internal long Next { get; set; }

    /// <summary>The last transaction that ends at or before <see cref="Next"/>; 0 if this page ends none.</summary>
    internal long Committed { get; set; }

    /// <summary>Whether the node has no later changes.</summary>
    internal bool IsCaughtUp { get; set; }

    /// <summary>The node that has the rest of the copy.</summary>
    internal NodeId Node { get; set; }

    internal long CopyId { get; set; }

    /// <summary>
    /// Identifies the set of tables that the user's permissions selected. It is the same on all nodes, and 0 if the
    /// query names its tables or the user may read everything.
    /// </summary>
    internal long Scope { get; set; }

    internal static byte[] Encode(ChangeStreamException refusal)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)refusal.Error);
        writer.WriteNumber(refusal.OldestPosition);
        writer.WriteText(refusal.Message);
        return writer.Written.ToArray();
    }

    /// <summary>Decodes a page, which references the input.</summary>
    /// <exception cref="ChangeStreamException">The node refused the query.</exception>
    /// <exception cref="SqlFormatException">The bytes are malformed.</exception>
    internal static ChangePage Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SqlByteReader(bytes);
        var error = (ChangeStreamError)reader.ReadVersionAndKind("a page of row changes");
        if (error != ChangeStreamError.None)
        {
            long oldest = reader.ReadNumber("a position", 0, long.MaxValue);
            throw new ChangeStreamException(error, reader.ReadText("the length of a message"), oldest);
        }

        var page = new ChangePage
        {
            Next = reader.ReadNumber("a position", 0, long.MaxValue),
            Committed = reader.ReadNumber("a position", 0, long.MaxValue),
            IsCaughtUp = reader.ReadNumber("whether the page is the newest", 0, 1) == 1,
            Node = new NodeId(unchecked((ulong)reader.ReadInt64("the id of a node"))),
            CopyId = reader.ReadInt64("the id of a copy"),
            Scope = reader.ReadInt64("the scope of a page"),
            Start = reader.ReadNumber("a position", 0, long.MaxValue),
        };
        while (reader.Remaining > 0)
        {
            page.Parts.Add(
                new ChangePart(
                    reader.ReadNumber("a position", 0, long.MaxValue),
                    reader.ReadNumber("a time", 0, TimeMax),
                    reader.ReadNumber("whether a part is the last", 0, 1) == 1,
                    reader.ReadBlob("the length of a part")
                )
            );
        }

        return page;
    }

    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)ChangeStreamError.None);
        writer.WriteNumber(Next);
        writer.WriteNumber(Committed);
        writer.WriteNumber(IsCaughtUp ? 1 : 0);
        writer.WriteInt64(unchecked((long)Node.Value));
        writer.WriteInt64(CopyId);
        writer.WriteInt64(Scope);
        writer.WriteNumber(Start);
        foreach (ChangePart part in Parts)
        {
            writer.WriteNumber(part.Position);
            writer.WriteNumber(part.Time);
            writer.WriteNumber(part.IsLast ? 1 : 0);
            writer.WriteBlob(part.Records.Span);
        }

        return writer.Written.ToArray();
    }
}
