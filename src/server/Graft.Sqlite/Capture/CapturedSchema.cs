namespace Graft.Sqlite;

/// <summary>
/// The schema objects that appear in the stream of row changes: all but those of SQLite and Graft, and shadow tables.
/// </summary>
internal sealed class CapturedSchema
{
    // Triggers have a namespace of their own.
    private readonly Dictionary<byte[], SchemaObject> _triggers = new(NameComparer.Folding);
    private readonly Dictionary<byte[], SchemaObject> _others = new(NameComparer.Folding);

    internal CapturedSchema(IReadOnlyList<SchemaObject> all)
    {
        HashSet<byte[]> shadows = ShadowTables.Find(all);
        Objects =
        [
            .. all.Where(each =>
                each.Sql.Length > 0
                && !OwnNames.IsOurs(each.Table)
                && !OwnNames.BeginsWith(each.Table, "sqlite_"u8)
                && !shadows.Contains(each.Table)
            ),
        ];
        foreach (SchemaObject each in Objects)
        {
            NamespaceOf(each)[each.Name] = each;
        }
    }

    internal SchemaObject[] Objects { get; }

    /// <summary>Whether an object is a table, possibly a virtual one.</summary>
    internal static bool IsTable(SchemaObject each) => each.Type.AsSpan().SequenceEqual("table"u8);

    /// <summary>Whether an object is a table whose row changes are captured.</summary>
    internal static bool HasRows(SchemaObject each) => IsTable(each) && !each.IsVirtual;

    /// <summary>Writes a <see cref="ChangeRecordKind.Schema"/> record.</summary>
    internal static void WriteRecord(
        SqlByteWriter writer,
        ReadOnlySpan<byte> type,
        ReadOnlySpan<byte> sql,
        AlterMode mode = default,
        bool altersVirtual = false
    )
    {
        int start = writer.Length;
        writer.WriteBlob(type);
        writer.WriteBlob(sql);
        if (mode != AlterMode.Default || altersVirtual)
        {
            // Subscribers of version 0.3.0 ignore the rest of the record.
            writer.Write((byte)mode);
            writer.Write((byte)(altersVirtual ? 1 : 0));
        }

        ChangeRecord.Frame(writer, start, ChangeRecordKind.Schema);
    }

    /// <summary>Finds a table, view or index.</summary>
    internal SchemaObject? Find(byte[] name) => _others.TryGetValue(name, out SchemaObject found) ? found : null;

    /// <summary>Returns the objects whose names are not in another schema.</summary>
    internal List<SchemaObject> Without(CapturedSchema other) =>
        [.. Objects.Where(each => !other.NamespaceOf(each).ContainsKey(each.Name))];

    /// <summary>Returns the objects that another schema lacks or defines differently.</summary>
    internal IEnumerable<SchemaObject> DifferentFrom(CapturedSchema other) =>
        Objects.Where(each =>
            !other.NamespaceOf(each).TryGetValue(each.Name, out SchemaObject same)
            || !same.Sql.AsSpan().SequenceEqual(each.Sql)
        );

    private Dictionary<byte[], SchemaObject> NamespaceOf(in SchemaObject each) =>
        each.Type.AsSpan().SequenceEqual("trigger"u8) ? _triggers : _others;
}
