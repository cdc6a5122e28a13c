using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Finds the rows that look updated, but that the write may have replaced with other rows.</summary>
/// <remarks>
/// If a write deletes the highest rows and then inserts, SQLite assigns their rowids again. Reverting such a row would
/// give the children of the new row to the old one. The log shows such inserts, so the values decide only if the write
/// wasn't observed, or if it may have exchanged the keys of rows.
/// </remarks>
internal sealed class ReplacedRows(
    UndoDatabase database,
    List<UndoForeignKey> keys,
    Dictionary<string, ComparedTable> tables
)
{
    /// <summary>Sets <see cref="UndoRow.MayBeReplaced"/>, and skips such rows if they have newer children.</summary>
    internal void Find(ComparedTable table)
    {
        bool mayBeExchanged = table.Evidence.MayHaveExchangedKeys;
        bool mayBeReused = !table.Evidence.CoversWrite && table.Before.Sequence is null;
        if (!table.Evidence.CoversWrite)
        {
            table.Assumptions.Add($"the write didn't replace rows of {table.Name} with similar ones");
        }

        if (!table.Before.IsKeyedByRowId || !(mayBeExchanged || mayBeReused) || table.Rows.Values.All(IsDeleted))
        {
            return;
        }

        UndoForeignKey[] references =
        [
            .. keys.Where(key => key.Parent == RawText.Key(table.Name) && key.To.SequenceEqual(table.Before.Key)),
        ];
        if (references.Length == 0)
        {
            return;
        }

        HashSet<string> withDeletedChildren =
        [
            with(StringComparer.Ordinal),
            .. references.SelectMany(key => ParentsOfDeletedRows(key, table)),
        ];
        string[] others = [.. table.Before.Stored.Except(table.Identity, StringComparer.Ordinal)];

        // A foreign key action such as SET NULL changes only references.
        string[] data =
        [
            .. others.Except(
                keys.Where(key => key.Child == RawText.Key(table.Name)).SelectMany(static key => key.From),
                StringComparer.Ordinal
            ),
        ];
        bool isResized = table.Plan.Added > 0;
        bool isInTail = true;
        bool hasDeletes = isResized || table.Rows.Values.Any(IsDeleted);
        List<UndoRow> suspects = [];
        foreach (
            string[] key in database.Literals($"SELECT {table.Before.RowId} FROM {table.Before.From} ORDER BY 1 DESC")
        )
        {
            UndoRow? row = table.Rows.GetValueOrDefault(table.NameOf(key));
            isInTail &= row is not null;
            isResized |= row?.IsDeleted == true;
            if (row is not { IsDeleted: false })
            {
                continue;
            }

            // A reloaded table can end with rows that look unchanged, so some evidence counts below those too.
            bool? hasOtherName = table.HasOtherName(key);
            bool isAllNew =
                (others.Length > 1 || hasDeletes) && !others.Except(row.Changed, StringComparer.Ordinal).Any();
            bool hasLostChildren = withDeletedChildren.Contains(key[0]);
            row.MayBeReplaced =
                mayBeExchanged
                || isAllNew
                || (hasOtherName == true && (isInTail || hasLostChildren))
                || (hasOtherName is null && isInTail && (isResized || hasLostChildren) && row.Changes(data));
            if (row.MayBeReplaced)
            {
                suspects.Add(row);
            }
        }

        foreach (
            UndoForeignKey key in references.Where(static key => key is { ChildNow: not null, ParentNow: not null })
        )
        {
            ProtectChildren(key, table, suspects.FindAll(static row => row.Action == UndoAction.Restore));
        }
    }

    private static bool IsDeleted(UndoRow row) => row.IsDeleted;

    private static string IdentityOf(ComparedTable child) =>
        string.Join(',', child.Identity.Select(static column => $"c.{column}"));

    private IEnumerable<string> ParentsOfDeletedRows(UndoForeignKey key, ComparedTable parent) =>
        tables.GetValueOrDefault(key.Child) is { IsComparable: true } child
        && key.From.All(child.Before.Has)
        && child.Rows.Values.Any(IsDeleted)
            ? from row in database.Literals(
                $"SELECT p.{key.To[0]},{IdentityOf(child)} FROM {child.Before.From} AS c "
                    + $"CROSS JOIN {parent.Before.From} AS p ON {key.Join}"
            )
            where child.Rows.GetValueOrDefault(child.NameOf(row[1..]))?.IsDeleted == true
            select row[0]
            : [];

    // The suspects are in descending order.
    private void ProtectChildren(UndoForeignKey key, ComparedTable parent, List<UndoRow> suspects)
    {
        if (suspects.Count == 0)
        {
            return;
        }

        string reason = $"the write may have replaced it, so the owner of newer rows of {key.Child} is ambiguous";
        ComparedTable? child =
            tables.GetValueOrDefault(key.Child) is { IsComparable: true } found && key.From.All(found.Before.Has)
                ? found
                : null;
        string children =
            $"FROM {key.ChildNow!.From} AS c JOIN {key.ParentNow!.From} AS p ON {key.Join} "
            + $"WHERE p.{key.To[0]} BETWEEN {suspects[^1].Key[0]} AND {suspects[0].Key[0]}";
        string columns = child is null
            ? "0"
            : $"EXISTS (SELECT 1 FROM {child.Before.From} AS b WHERE "
                + $"{All(child.Before.Key.Concat(key.From).Select(static c => $"b.{c} IS c.{c}"))}),"
                + IdentityOf(child);
        long count = 0;
        foreach (string[] values in database.Literals($"SELECT p.{key.To[0]},{columns} {children}"))
        {
            count++;
            if (
                parent.Rows.GetValueOrDefault(parent.NameOf(values[..1]))
                is not { MayBeReplaced: true, IsDeleted: false } row
            )
            {
                continue;
            }

            UndoRow? other = child?.Rows.GetValueOrDefault(child.NameOf(values[2..]));
            if (other is { IsDeleted: false, Action: UndoAction.Restore })
            {
                other.IsRequired = true;
                row.DependOn(other, reason);
            }
            else if (
                values[1] == "0"
                || other is { IsDeleted: true } or { Action: UndoAction.Skip or UndoAction.Present }
            )
            {
                row.Skip(reason);
            }
        }

        string hasNoNewChildren = $"(SELECT count(*) {children})={Literal(count)}";
        suspects.ForEach(row => row.Demand(hasNoNewChildren, isTrue: true, reason));
    }
}
