namespace Graft.Sqlite;

/// <summary>A request for one page of row changes (docs/internals/row-changes.md).</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Tables">The tables; empty for all readable ones.</param>
internal sealed record ChangeQuery(ChangeQueryKind Kind, IReadOnlyList<string> Tables)
{
    internal const byte QueryKind = 6;

    /// <summary>The longest time that a node waits for a change.</summary>
    internal static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(1);

    /// <summary>The position after which to read.</summary>
    internal long After { get; init; }

    /// <summary>How long to wait if there are no changes.</summary>
    internal TimeSpan Wait { get; init; }

    /// <summary>
    /// Whether this is a stream's first query, for which a missing table or a position inside a transaction is an
    /// error. A running stream survives <c>DROP TABLE</c>.
    /// </summary>
    internal bool ChecksTables { get; init; }

    /// <summary>The id in the previous page of a copy.</summary>
    internal long CopyId { get; init; }

    internal static bool Is(ReadOnlySpan<byte> query) => query is [SqlFormat.Version, QueryKind, ..];

    /// <exception cref="SqlFormatException">The query is malformed.</exception>
    internal static ChangeQuery Decode(ReadOnlyMemory<byte> query)
    {
        var reader = new SqlByteReader(query[2..]);
        var kind = (ChangeQueryKind)reader.ReadNumber("an operation", 0, (long)ChangeQueryKind.KeepCopy);
        string[] tables = new string[reader.ReadCount("a number of tables", 1)];
        for (int i = 0; i < tables.Length; i++)
        {
            tables[i] = reader.ReadText("the length of a table name");
        }

        var decoded = new ChangeQuery(kind, tables)
        {
            After = reader.ReadNumber("a position", 0, long.MaxValue),
            Wait = TimeSpan.FromMilliseconds(reader.ReadNumber("a wait time", 0, (long)WaitMax.TotalMilliseconds)),
            ChecksTables = reader.ReadNumber("whether to check the tables", 0, 1) == 1,
            CopyId = reader.ReadInt64("the id of a copy"),
        };
        reader.ExpectEnd();
        return decoded;
    }

    /// <param name="user">The account whose permissions apply; null to allow reading everything.</param>
    internal byte[] Encode(string? user)
    {
        using var writer = new SqlByteWriter();
        if (user is not null)
        {
            SqlQueryCodec.WriteAs(writer, user);
        }

        writer.Write(SqlFormat.Version);
        writer.Write(QueryKind);
        writer.WriteNumber((long)Kind);
        writer.WriteNumber(Tables.Count);
        foreach (string table in Tables)
        {
            writer.WriteText(table);
        }

        writer.WriteNumber(After);
        writer.WriteNumber((long)Math.Ceiling(Wait.TotalMilliseconds));
        writer.WriteNumber(ChecksTables ? 1 : 0);
        writer.WriteInt64(CopyId);
        return writer.Written.ToArray();
    }
}
