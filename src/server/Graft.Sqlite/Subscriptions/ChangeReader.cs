namespace Graft.Sqlite;

/// <summary>Reads one page from the table of changes, in the caller's read transaction.</summary>
internal static class ChangeReader
{
    // Bounds the time for which a page with few matching changes holds a reader and its version.
    private const long ScannedBytesMax = 4 << 20;

    // The first position is a time in microseconds. This is one in 1973.
    internal const long PositionMin = 100_000_000_000_000;

    /// <exception cref="ChangeStreamException">The query is refused.</exception>
    internal static ChangePage Read(SqliteConnection connection, ChangeQuery query, ChangeFilter filter)
    {
        ThrowIfOff(connection);
        ChangePage page;
        if (query.Kind == ChangeQueryKind.Newest)
        {
            long newest = ChangeRow.ReadNewest(connection).Position;
            page = new ChangePage
            {
                Next = newest,
                Committed = newest,
                IsCaughtUp = true,
            };
        }
        else
        {
            page = ReadAfter(connection, query.After, isStart: query.ChecksTables, filter);
        }

        // A subscriber that resumes must still receive the changes of a table that has been dropped since.
        if (query.ChecksTables && (query.After == 0 || page is { IsCaughtUp: true, Parts.Count: 0 }))
        {
            filter.CheckTables(connection);
        }

        page.Scope = filter.Scope;
        return page;
    }

    /// <exception cref="ChangeStreamException">Row changes are off.</exception>
    internal static void ThrowIfOff(SqliteConnection connection)
    {
        if (ChangeTable.ReadRetention(connection) is null)
        {
            throw ChangeErrors.Disabled(SizeLimit.ReadState(connection)?.Name);
        }
    }

    private static ChangePage ReadAfter(SqliteConnection connection, long after, bool isStart, ChangeFilter filter)
    {
        using SqliteStatement rows = connection.Prepare($"{ChangeRow.Select} WHERE position>=?1 ORDER BY position");
        rows.BindInteger(1, after);
        ChangeRow? found = rows.StepOrThrow() ? ChangeRow.Of(rows) : null;
        var page = new ChangePage();
        if (found is not { } start || start.Position != after)
        {
            // Only the oldest row can follow a position that isn't in the table. It has records after a load.
            start = ChangeRow.ReadOldest(connection).Floor;
            if (after is > 0 and < PositionMin)
            {
                throw ChangeErrors.NotAPosition(after, start.Position);
            }

            if (after > start.Position)
            {
                throw ChangeErrors.Unknown(after, start.Position);
            }

            // The oldest row's reset is sent only to a subscriber that starts before that row.
            bool hasReset = rows.Type(ChangeRow.RecordsColumn) != SqlValueKind.Null;
            page.Start = after == 0 ? start.Position - (hasReset ? 1 : 0) : 0;
            if (hasReset)
            {
                page.Parts.Add(
                    new ChangePart(start.Position, start.Time, true, rows.Bytes(ChangeRow.RecordsColumn).ToArray())
                );
            }
            else if (after != 0 && !Planted.ExpiredChangesSkipped)
            {
                throw ChangeErrors.Expired(after, start.Position);
            }
        }

        if (isStart && start.Remaining > 0)
        {
            throw ChangeErrors.InsideTransaction(after, ChangeRow.ReadOldest(connection).Floor.Position);
        }

        ChangeRow last = start;
        page.Committed = start.Remaining == 0 ? start.Position : 0;
        for (int bytes = 0; bytes < ChangePage.TargetBytes && last.Total - start.Total < ScannedBytesMax; )
        {
            if (!rows.StepOrThrow())
            {
                page.IsCaughtUp = true;
                break;
            }

            ChangeRow row = ChangeRow.Of(rows);
            byte[] records = filter.Apply(rows.Bytes(ChangeRow.RecordsColumn));
            bool isLast = row.Remaining == 0;

            // The subscriber may have received earlier parts of the transaction, and then needs the commit.
            if (records.Length > 0 || (isLast && last.Remaining > 0))
            {
                page.Parts.Add(new ChangePart(row.Position + row.Remaining, row.Time, isLast, records));
                bytes += records.Length;
            }

            (last, page.Committed) = (row, isLast ? row.Position : page.Committed);
        }

        page.Next = last.Position;
        return page;
    }
}
