using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>Selects the tables and the schema text that a subscriber has asked for and may read now.</summary>
internal sealed class ChangeFilter
{
    private readonly IReadOnlyList<string> _requested;

    // Null for all tables.
    private readonly HashSet<byte[]>? _tables;

    // Null if the user may read all schema text.
    private readonly AccountRights? _restricted;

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

        _restricted = rights is { MayReadSchema: false } ? rights : null;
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

    /// <summary>Writes a schema record with the text that the user may read.</summary>
    internal void WriteSchema(SqlByteWriter writer, ReadOnlySpan<byte> type, ReadOnlySpan<byte> sql) =>
        CapturedSchema.WriteRecord(writer, type, _restricted is null ? sql : SchemaRedactor.Redact(sql, _restricted));

    /// <summary>Returns the records of a stored part that the subscriber receives.</summary>
    internal byte[] Apply(ReadOnlySpan<byte> records)
    {
        using var kept = new SqlByteWriter();
        ReadOnlySpan<byte> unwrittenTable = [];
        bool isIncluded = false;
        bool isRedacted = false;
        while (!records.IsEmpty)
        {
            ReadOnlySpan<byte> record = records[..ChangeRecord.SizeOf(records)];
            records = records[record.Length..];
            var kind = (ChangeRecordKind)record[0];
            if (kind == ChangeRecordKind.Table)
            {
                isIncluded = Includes(BlobAt(BlobAt(record[1..])));
                unwrittenTable = record;

                // Schema records follow a table record without columns, and rows never do.
                isRedacted = _restricted is not null && AfterBlob(BlobAt(record[1..])) is [0, 0];
            }
            else if (
                kind == ChangeRecordKind.ResetAll
                || (isIncluded && !(kind == ChangeRecordKind.Renamed && Includes(BlobAt(record[1..]))))
            )
            {
                record = kind == ChangeRecordKind.Renamed ? ResetRecord : record;
                unwrittenTable.CopyTo(kept.Take(unwrittenTable.Length));
                unwrittenTable = [];
                if (isRedacted && kind == ChangeRecordKind.Schema)
                {
                    ReadOnlySpan<byte> body = BlobAt(record[1..]);

                    // The subscriber lacks a virtual table, whose definition was withheld.
                    bool altersVirtual = AfterBlob(AfterBlob(body)) is [_, 1, ..];
                    WriteSchema(kept, BlobAt(body), altersVirtual ? [] : BlobAt(AfterBlob(body)));
                }
                else if (isRedacted && kind == ChangeRecordKind.Fragment)
                {
                    RedactFragment(kept, BlobAt(record[1..]));
                }
                else
                {
                    record.CopyTo(kept.Take(record.Length));
                }
            }
        }

        return kept.Written.ToArray();
    }

    private static ReadOnlySpan<byte> ResetRecord => [(byte)ChangeRecordKind.Reset, 0];

    // A statement that spans several parts can't be rewritten from one of them. Its first fragment becomes one item,
    // because an event stream resumes by counting items.
    private static void RedactFragment(SqlByteWriter kept, ReadOnlySpan<byte> fragment)
    {
        if (fragment.Length < ChangeParts.Bytes || fragment[0] != (byte)ChangeRecordKind.Schema)
        {
            return;
        }

        Network.Varint.Read(fragment[1..], out _, out int used);
        ReadOnlySpan<byte> type = fragment.Slice(2 + used, fragment[1 + used]);
        if (type.SequenceEqual("table"u8))
        {
            ChangeRecord.Write(kept, ChangeRecordKind.Reset, []);
        }
        else if (NameText.Of(type) is "index" or "view" or "trigger")
        {
            CapturedSchema.WriteRecord(kept, type, []);
        }
    }

    private static ReadOnlySpan<byte> AfterBlob(ReadOnlySpan<byte> bytes) =>
        bytes[SqlByteWriter.SizeOfBlob(BlobAt(bytes).Length)..];

    private static ReadOnlySpan<byte> BlobAt(ReadOnlySpan<byte> bytes)
    {
        Network.Varint.Read(bytes, out ulong length, out int used);
        return bytes.Slice(used, (int)length);
    }
}
