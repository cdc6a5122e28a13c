using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>The tables that a subscriber has asked for and may read now.</summary>
internal sealed class ChangeFilter
{
    private readonly IReadOnlyList<string> _requested;

    // Null for all tables.
    private readonly HashSet<byte[]>? _tables;

    /// <exception cref="ChangeStreamException">The user may not read a requested table, or any table.</exception>
    internal ChangeFilter(IReadOnlyList<string> requested, string? user, AccountList accounts)
    {
        _requested = requested;
        IEnumerable<string>? tables = requested.Count > 0 ? requested : null;
        AccountRights? rights = user is null
            ? null
            : accounts.Accounts.GetValueOrDefault(user)?.Rights ?? AccountRights.None;
        if (rights is { MayReadAll: false })
        {
            string? denied = requested.FirstOrDefault(table => !rights.May(TableAccess.Read, table));
            if (denied is not null || !rights.MaySomewhere(TableAccess.Read))
            {
                throw ChangeErrors.Forbidden(user!, denied);
            }

            if (tables is null)
            {
                tables = [.. rights.Tables.Keys.Where(table => rights.May(TableAccess.Read, table))];
                string names = string.Join('\0', tables.Select(NameText.Fold).Order(StringComparer.Ordinal));
                Scope = BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(NameText.Bytes(names)));
            }
        }

        _tables = tables?.Select(NameText.Bytes).ToHashSet(NameComparer.Folding);
    }

    /// <summary>The names of the tables; null for all tables.</summary>
    internal IReadOnlyCollection<byte[]>? Tables => _tables;

    /// <inheritdoc cref="ChangePage.Scope"/>
    internal long Scope { get; }

    internal bool Includes(ReadOnlySpan<byte> table) =>
        _tables?.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(table) != false;

    /// <exception cref="ChangeStreamException">A requested table doesn't exist or has no row changes.</exception>
    internal void CheckTables(SqliteConnection connection)
    {
        if (_requested.Count == 0)
        {
            return;
        }

        var schema = new CapturedSchema(SchemaObject.ReadAll(connection));
        foreach (string name in _requested)
        {
            if (schema.Find(NameText.Bytes(name)) is not { } table || !CapturedSchema.HasRows(table))
            {
                throw ChangeErrors.NoSuchTable(name);
            }
        }
    }

    /// <summary>Returns the records of a stored part that the subscriber receives.</summary>
    internal byte[] Apply(ReadOnlySpan<byte> records)
    {
        using var kept = new SqlByteWriter();
        ReadOnlySpan<byte> unwrittenTable = [];
        bool isIncluded = false;
        while (!records.IsEmpty)
        {
            ReadOnlySpan<byte> record = records[..ChangeRecord.SizeOf(records)];
            records = records[record.Length..];
            var kind = (ChangeRecordKind)record[0];
            if (kind == ChangeRecordKind.Table)
            {
                isIncluded = Includes(BlobAt(BlobAt(record[1..])));
                unwrittenTable = record;
            }
            else if (
                kind == ChangeRecordKind.ResetAll
                || (isIncluded && !(kind == ChangeRecordKind.Renamed && Includes(BlobAt(record[1..]))))
            )
            {
                record = kind == ChangeRecordKind.Renamed ? ResetRecord : record;
                unwrittenTable.CopyTo(kept.Take(unwrittenTable.Length));
                record.CopyTo(kept.Take(record.Length));
                unwrittenTable = [];
            }
        }

        return kept.Written.ToArray();
    }

    private static ReadOnlySpan<byte> ResetRecord => [(byte)ChangeRecordKind.Reset, 0];

    private static ReadOnlySpan<byte> BlobAt(ReadOnlySpan<byte> bytes)
    {
        Network.Varint.Read(bytes, out ulong length, out int used);
        return bytes.Slice(used, (int)length);
    }
}
