using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Writes the table of changes, and deletes its oldest rows (docs/internals/row-changes.md). Every write depends only
/// on the table and the entry, so that a replay produces the same pages.
/// </summary>
internal sealed class ChangeTable(SqliteConnection connection, ChangeRetention retention) : IDisposable
{
    internal const string Name = "_graft_change";

    /// <summary>The name of the setting that stores the retention. It exists while row changes are on.</summary>
    internal const string RetentionSetting = "changes";

    /// <summary>
    /// The name of the setting that stores a position which later ones must exceed. It exists once row changes have
    /// been on.
    /// </summary>
    internal const string PositionSetting = "changes position";

    private const int RowOverheadBytes = 40;
    private const long TrimStepBytes = 256 << 10;

    // Limits the time for which deleting expired changes delays other writes.
    private const long ExpiredBytesMax = 16 << 20;

    // A new leader's first position is at least this far from the previous one, and at most 256 times as far.
    private const long JumpMin = 1L << 24;

    private readonly SqlByteWriter _part = new();
    private SqliteStatement? _insert;
    private ChangeRow? _newest;
    private (ChangeRow Floor, long? OldestTime)? _oldest;

    internal ChangeRow Newest => _newest ??= ChangeRow.ReadNewest(connection);

    public void Dispose()
    {
        _insert?.Dispose();
        _part.Dispose();
    }

    internal static bool Is(ReadOnlySpan<byte> table) => table.SequenceEqual("_graft_change"u8);

    /// <summary>Reads the retention; null if row changes are off.</summary>
    internal static ChangeRetention? ReadRetention(SqliteConnection connection) =>
        ChangeRetention.FromSetting(Setting(connection, RetentionSetting));

    /// <summary>Whether row changes are on or have been on, so that free pages may contain old values.</summary>
    internal static bool WasEverOn(SqliteConnection connection) => Setting(connection, PositionSetting) is not null;

    /// <summary>Returns whether the oldest change is overdue. The slack lets changes be deleted in groups.</summary>
    internal static bool IsOverdue(ChangeRetention retention, long oldestTime, long now)
    {
        long age = (long)retention.Age.TotalMilliseconds;
        return oldestTime < now - age - Math.Min(age / 16, 60_000);
    }

    /// <summary>Creates the table with its first row.</summary>
    /// <param name="connection">A database without the table.</param>
    /// <param name="after">A position that the new ones must exceed.</param>
    /// <param name="at">The entry.</param>
    /// <param name="isReset">Whether subscribers with earlier positions get a reset instead of an error.</param>
    /// <returns>The row's position.</returns>
    internal static long Create(SqliteConnection connection, long after, in AppliedAt at, bool isReset)
    {
        long time = at.Clock.ToUnixTimeMilliseconds();
        long stored = long.Parse(Setting(connection, PositionSetting) ?? "0", CultureInfo.InvariantCulture);
        long position = Math.Max(time * 1000, Math.Max(after, stored)) + JumpOf(at);
        connection.Execute(
            $"CREATE TABLE main.{Name}(position INTEGER PRIMARY KEY, total, time, term, number, remaining, records)"
        );
        using SqliteStatement insert = connection.Prepare($"INSERT INTO main.{Name} VALUES(?1, 0, ?2, 0, 0, 0, ?3)");
        insert.BindInteger(1, position);
        insert.BindInteger(2, time);
        if (isReset)
        {
            insert.BindBlob(3, [(byte)ChangeRecordKind.ResetAll, 0]);
        }

        insert.Run();
        return position;
    }

    /// <summary>Stores a transaction's records, or a reset if they overflowed, and enforces the retention.</summary>
    /// <returns>The transaction's position.</returns>
    internal long Append(ChangeBuffer buffer, ExecutionId id, in AppliedAt at)
    {
        // A position must never mean two transactions, even if a recovery or a skipped entry has removed executions
        // that a subscriber has seen. Within a term, their numbers aren't reused. A new term jumps far ahead.
        ChangeRow previous = Newest;
        bool isSameTerm = id.Term == previous.Execution.Term && id.Number > previous.Execution.Number;
        long first = previous.Position + (isSameTerm ? (long)(id.Number - previous.Execution.Number) : JumpOf(at));
        long position = first + (buffer.HasOverflowed ? 0 : ChangeParts.CountMax(buffer.Length));
        var row = new ChangeRow(position, 0, at.Clock.ToUnixTimeMilliseconds(), id, 0);
        _part.Length = 0;
        if (buffer.HasOverflowed)
        {
            ChangeRecord.Write(_part, ChangeRecordKind.ResetAll, []);
            Insert(row);
        }
        else if (buffer.Length <= ChangeParts.Bytes)
        {
            buffer.Read(_part.Take((int)buffer.Length), 0);
            Insert(row);
        }
        else
        {
            InsertParts(buffer, first, row);
        }

        if (_oldest is (var floor, null))
        {
            _oldest = (floor, row.Time);
        }

        Trim(row.Time, keptAfter: previous.Position);
        return position;
    }

    /// <summary>Deletes the oldest transactions if the retention is exceeded.</summary>
    /// <param name="now">The entry's time, in Unix milliseconds.</param>
    /// <param name="keptAfter">The transactions after this position are kept.</param>
    internal void Trim(long now, long keptAfter = long.MaxValue)
    {
        (ChangeRow floor, long? oldestTime) = _oldest ??= ChangeRow.ReadOldest(connection);
        bool isTooLarge = Newest.Total - floor.Total > retention.Bytes;
        if (!isTooLarge && !(oldestTime is { } oldest && IsOverdue(retention, oldest, now)))
        {
            return;
        }

        // Making room for many transactions at once keeps most writes away from the oldest pages.
        long needed = isTooLarge ? Newest.Total - retention.Bytes + Math.Min(retention.Bytes / 16, TrimStepBytes) : 0;
        Delete(floor, needed, expiry: now - (long)retention.Age.TotalMilliseconds, keptAfter);
    }

    /// <summary>Deletes the oldest of the transactions that no webhook needs.</summary>
    internal void Trim(ChangeTrim trim, IEnumerable<Webhook> webhooks)
    {
        ChangeRow floor = ChangeRow.ReadOldest(connection).Floor;
        long oldest = ChangeRow.StartsWithReset(connection) ? 0 : floor.Position;
        long keptAfter = ChangeTrim.FindSlowest(webhooks, oldest)?.Progress.Position ?? long.MaxValue;
        long surplus;
        using (
            SqliteStatement last = connection.Prepare(
                $"SELECT total FROM main.{Name} WHERE position<=?1 AND remaining=0 ORDER BY position DESC LIMIT 1"
            )
        )
        {
            last.BindInteger(1, keptAfter);
            surplus = (last.StepOrThrow() ? last.Integer(0) - floor.Total : 0) - trim.NeededBytes;
        }

        if (surplus >= 0)
        {
            long spare = Math.Min(Math.Min(trim.SpareBytes, ExpiredBytesMax), surplus / 2);
            Delete(floor, floor.Total + trim.NeededBytes + spare, expiry: long.MinValue, keptAfter);
        }
    }

    // Deletes whole transactions until the oldest row's total reaches the needed one, and then those that have expired.
    private void Delete(ChangeRow floor, long needed, long expiry, long keptAfter)
    {
        ChangeRow next = floor;
        using (
            SqliteStatement rows = connection.Prepare(
                $"SELECT position, total, time, term, number, remaining FROM main.{Name} "
                    + "WHERE position>?1 AND position<=?2 AND remaining=0 ORDER BY position"
            )
        )
        {
            rows.BindInteger(1, floor.Position);
            rows.BindInteger(2, keptAfter);
            while (
                rows.StepOrThrow()
                && ChangeRow.Of(rows) is var row
                && (next.Total < needed || (row.Time < expiry && next.Total - floor.Total < ExpiredBytesMax))
            )
            {
                next = row;
            }
        }

        if (next != floor)
        {
            _oldest = null;
            connection.Execute(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"DELETE FROM main.{Name} WHERE position<{next.Position}; "
                        + $"UPDATE main.{Name} SET records=NULL WHERE position={next.Position}"
                )
            );
        }
    }

    private static long JumpOf(in AppliedAt at) => JumpMin + (long)(at.Seed % (255 * JumpMin));

    private static string? Setting(SqliteConnection connection, string name) =>
        connection.Scalar($"SELECT value FROM main._graft_setting WHERE name='{name}'");

    private void InsertParts(ChangeBuffer buffer, long first, ChangeRow last) =>
        ChangeParts.Cut(buffer, _part, isLast =>
            Insert(isLast ? last : last with { Remaining = last.Position - first, Position = first++ })
        );

    private void Insert(ChangeRow row)
    {
        row = row with { Total = Newest.Total + RowOverheadBytes + _part.Length };
        _insert ??= connection.Prepare($"INSERT INTO main.{Name} VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7)");
        _insert.BindInteger(1, row.Position);
        _insert.BindInteger(2, row.Total);
        _insert.BindInteger(3, row.Time);
        _insert.BindInteger(4, unchecked((long)row.Execution.Term));
        _insert.BindInteger(5, unchecked((long)row.Execution.Number));
        _insert.BindInteger(6, row.Remaining);
        _insert.BindBlob(7, _part.Written);
        _insert.Run();
        _newest = row;
    }
}
