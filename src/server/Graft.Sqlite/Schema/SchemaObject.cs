using System.Globalization;

namespace Graft.Sqlite;

/// <summary>A row of the schema table.</summary>
/// <param name="Type">One of table, view, index or trigger.</param>
/// <param name="Name">The object's name.</param>
/// <param name="Table">The table that the object belongs to; for a table, the table's own name.</param>
/// <param name="Sql">The SQL that created the object; empty for objects that SQLite created implicitly.</param>
/// <param name="RootPage">The root page, which differs between nodes; 0 if the object has none.</param>
internal readonly record struct SchemaObject(byte[] Type, byte[] Name, byte[] Table, byte[] Sql, long RootPage)
{
    private static readonly Comparer<SchemaObject> Order = Comparer<SchemaObject>.Create(Compare);

    internal bool IsVirtual => OwnNames.BeginsWith(Sql, "create virtual"u8);

    /// <summary>Whether the object is in the temporary schema.</summary>
    internal bool IsTemporary { get; private init; }

    /// <summary>Whether the object is a table or a view.</summary>
    internal bool IsRelation => Type.AsSpan().SequenceEqual("table"u8) || Type.AsSpan().SequenceEqual("view"u8);

    internal string FoldedName => NameText.Fold(NameText.Of(Name));

    /// <summary>Reads all objects of the main schema, in an order that is the same on every node.</summary>
    internal static SchemaObject[] ReadAll(SqliteConnection connection) => Read(connection, "sqlite_master");

    /// <summary>Reads the objects that were created since the main schema had a number of objects.</summary>
    /// <remarks>No object may have been dropped. A new row gets the highest rowid.</remarks>
    internal static SchemaObject[] ReadCreated(SqliteConnection connection, int known) =>
        Read(
            connection,
            "(SELECT * FROM sqlite_master ORDER BY rowid DESC LIMIT (SELECT count(*) FROM sqlite_master)-"
                + $"{known.ToString(CultureInfo.InvariantCulture)})"
        );

    /// <summary>Adds objects to a result of <see cref="ReadAll"/>, and keeps its order.</summary>
    internal static SchemaObject[] Merge(IReadOnlyList<SchemaObject> known, SchemaObject[] created)
    {
        SchemaObject[] all = [.. known, .. created];
        for (int end = known.Count; end < all.Length; end++)
        {
            SchemaObject next = all[end];
            int at = Array.BinarySearch(all, 0, end, next, Order);
            at = at < 0 ? ~at : at;
            Array.Copy(all, at, all, at + 1, end - at);
            all[at] = next;
        }

        return all;
    }

    /// <summary>Reads the temporary objects. They have no root page, because they aren't in the file.</summary>
    internal static SchemaObject[] ReadTemporary(SqliteConnection connection) =>
        [
            .. Read(connection, "sqlite_temp_master")
                .Select(static each => each with { RootPage = 0, IsTemporary = true }),
        ];

    /// <summary>Returns the objects that only one of two results of <see cref="ReadAll"/> contains.</summary>
    internal static List<SchemaObject> Differences(IReadOnlyList<SchemaObject> one, IReadOnlyList<SchemaObject> other)
    {
        var differences = new List<SchemaObject>();
        (int left, int right) = (0, 0);
        while (left < one.Count && right < other.Count)
        {
            (SchemaObject first, SchemaObject second) = (one[left], other[right]);
            int order = Compare(first, second);
            if (order == 0 && first.RootPage == second.RootPage && first.Sql.AsSpan().SequenceEqual(second.Sql))
            {
                (left, right) = (left + 1, right + 1);
            }
            else
            {
                differences.Add(order <= 0 ? one[left++] : other[right++]);
            }
        }

        return [.. differences, .. one.Skip(left), .. other.Skip(right)];
    }

    private static int Compare(SchemaObject one, SchemaObject other) =>
        one.Type.AsSpan().SequenceCompareTo(other.Type) is not 0 and var order
            ? order
            : one.Name.AsSpan().SequenceCompareTo(other.Name);

    private static SchemaObject[] Read(SqliteConnection connection, string schema)
    {
        var objects = new List<SchemaObject>();
        using SqliteStatement read = connection.Prepare(
            $"SELECT type, name, tbl_name, sql, rootpage FROM {schema} ORDER BY type, name"
        );
        while (read.StepOrThrow())
        {
            objects.Add(
                new SchemaObject(
                    read.Bytes(0).ToArray(),
                    read.Bytes(1).ToArray(),
                    read.Bytes(2).ToArray(),
                    read.Bytes(3).ToArray(),
                    read.Integer(4)
                )
            );
        }

        return [.. objects];
    }
}
