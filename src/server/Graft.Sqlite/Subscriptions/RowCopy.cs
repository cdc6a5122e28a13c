using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// The schema and rows of one version of the database, produced a page at a time. Holds at most one row beyond a page
/// in memory. Use from one thread at a time.
/// </summary>
/// <param name="reader">A reader whose pin the store may cancel. This object takes ownership.</param>
/// <param name="user">The account that started the copy.</param>
internal sealed class RowCopy(Reader reader, string? user) : IDisposable
{
    private readonly SqlByteWriter _records = new();
    private readonly List<string> _tables = [];
    private IEnumerator<bool>? _source;

    // Has the user's permissions as of the current page.
    private ChangeFilter? _filter;
    private ChangeRow _newest;
    private int _sent;
    private bool _isExhausted;

    internal string? User { get; } = user;

    /// <summary>The tables and views in the copy, whose permissions are checked again for each page.</summary>
    internal IReadOnlyList<string> Tables => _tables;

    /// <summary>Ends the copy if the subscriber doesn't ask for the next page.</summary>
    internal ITimer? Expiry { get; set; }

    public void Dispose()
    {
        Expiry?.Dispose();
        _source?.Dispose();
        _records.Dispose();
        reader.Dispose();
    }

    /// <summary>Returns the next page. The last one has the version's position as its commit.</summary>
    /// <param name="query">The query, of which only the first one selects tables.</param>
    /// <param name="filter">The tables of the first query.</param>
    /// <exception cref="ChangeStreamException">The query is refused, or the store has canceled the pin.</exception>
    /// <exception cref="SqliteException">The database can't be read.</exception>
    internal async ValueTask<ChangePage> ReadAsync(ChangeQuery query, ChangeFilter filter)
    {
        try
        {
            await reader.Worker.RunAsync(() => Fill(query, filter));
            reader.Pin!.ThrowIfFailed();
        }
        catch (SqliteException) when (reader.Pin!.Pages.Failure is PinCanceledException)
        {
            throw ChangeErrors.CopyLost;
        }

        ReadOnlySpan<byte> unsent = _records.Written[_sent..];
        int count = Math.Min(unsent.Length, ChangePage.TargetBytes);
        bool isLast = _isExhausted && count == unsent.Length;
        using var fragment = new SqlByteWriter(1 + SqlByteWriter.SizeOfBlob(count));
        ChangeRecord.Write(fragment, ChangeRecordKind.Fragment, unsent[..count]);
        _sent += count;
        var page = new ChangePage { Next = _newest.Position, Committed = isLast ? _newest.Position : 0 };
        page.Scope = filter.Scope;
        page.Parts.Add(new ChangePart(_newest.Position, _newest.Time, isLast, fragment.TakeArray()));
        return page;
    }

    private void Fill(ChangeQuery query, ChangeFilter filter)
    {
        _filter = filter;
        if (_source is null)
        {
            reader.Begin();
            ChangeReader.ThrowIfOff(reader.Connection);
            if (query.ChecksTables)
            {
                filter.CheckTables(reader.Connection);
            }

            _newest = ChangeRow.ReadNewest(reader.Connection);
            _source = WriteAll(filter).GetEnumerator();
        }

        if (_sent == _records.Length)
        {
            (_sent, _records.Length) = (0, 0);
            while (_records.Length < ChangePage.TargetBytes && !_isExhausted)
            {
                _isExhausted = !_source.MoveNext();
            }
        }
    }

    // Writes one record or a few in each step. Virtual tables, indexes, views and triggers follow all rows.
    private IEnumerable<bool> WriteAll(ChangeFilter filter)
    {
        SqliteConnection connection = reader.Connection;
        SchemaObject[] objects =
        [
            .. new CapturedSchema(SchemaObject.ReadAll(connection))
                .Objects.Where(each => filter.Includes(each.Table))
                .OrderBy(static each =>
                    CapturedSchema.HasRows(each) ? 0
                    : each.IsVirtual ? 1
                    : each.Type.AsSpan().SequenceEqual("trigger"u8) ? 3
                    : 2
                ),
        ];
        _tables.AddRange(objects.Select(static each => NameText.Of(each.Table)).Distinct(StringComparer.Ordinal));
        ChangeRecord.Write(_records, ChangeRecordKind.ResetAll, []);
        foreach (SchemaObject each in objects)
        {
            CapturedTable? table = CapturedSchema.HasRows(each) ? new CapturedTable(connection, each) : null;
            byte[] header = table?.Record ?? CapturedTable.Describe(each.Table, hasRowId: false, []);
            header.CopyTo(_records.Take(header.Length));
            _filter!.WriteSchema(_records, each.Type, each.Sql);
            yield return true;
            using SqliteStatement? scan = table?.PrepareScan(connection);
            while (scan?.StepOrThrow() == true)
            {
                table!.WriteRow(_records, ChangeRecordKind.Row, scan);
                yield return true;
            }
        }
    }
}
