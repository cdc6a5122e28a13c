using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>
/// Decides which rows can be restored, and under which keys, so that every row ends up with its original parent.
/// </summary>
/// <remarks>
/// A key that the application chose identifies a row. A rowid that SQLite may have reused does not, so such a parent
/// counts as the same row only if the log proves it (<see cref="RowEvidence"/>), or else if its values suggest it
/// (<see cref="IdentityOf"/>).
/// </remarks>
internal sealed class RowOwnership(
    UndoDatabase database,
    UndoJournal journal,
    List<ComparedTable> tables,
    bool enforcesKeys
)
{
    // The number of rowids that concurrent inserts can use up between the plan and the script without failing it.
    private const long ConcurrentInsertsMax = 100_000;

    // Stay well below the highest rowid, after which SQLite assigns random ones.
    private const long RowIdMax = long.MaxValue / 2;

    private readonly List<UndoForeignKey> _keys = UndoForeignKey.ReadAll(database);
    private readonly Dictionary<string, ComparedTable> _tables = tables.ToDictionary(
        static table => RawText.Key(table.Name),
        StringComparer.Ordinal
    );
    private readonly List<(UndoRow Row, UndoRow Parent, string Reason)> _dependencies = [];

    internal void Resolve()
    {
        ComparedTable[] changed = [.. tables.Where(static table => table.Rows.Count > 0 && table.IsComparable)];
        Array.ForEach(changed, FindChangedColumns);
        var replacements = new ReplacedRows(database, _keys, _tables);
        Array.ForEach(changed, replacements.Find);
        foreach (UndoForeignKey key in _keys)
        {
            if (_tables.GetValueOrDefault(key.Child) is { IsComparable: true } child && key.ChildNow is not null)
            {
                FindParents(key, child);
                CheckUnchangedReferences(key, child);
            }

            if (_tables.GetValueOrDefault(key.Parent) is { IsComparable: true } parent && key.ChildNow is not null)
            {
                FindChildren(key, parent);
            }
        }

        Array.ForEach(changed, PinSharedColumns);
        Array.ForEach(changed, ChooseRowIds);
        Array.ForEach(changed, FindPresentRows);
        new UndeclaredReferences(database, _keys, tables).Protect();
        var checks = new Dictionary<UndoRow, (string Condition, bool IsTrue)>();
        foreach ((UndoRow row, UndoRow parent, string reason) in _dependencies)
        {
            row.DependOn(parent, reason);
            parent.IsRequired |= parent is { MayBeReplaced: true, IsDeleted: false };
            if (parent.Action is UndoAction.Present or UndoAction.RestoredEarlier)
            {
                if (!checks.TryGetValue(parent, out (string Condition, bool IsTrue) same))
                {
                    parent.Table.Assumptions.Add(
                        $"a row of {parent.Table.Name} that is already restored is the same row while it has "
                            + "its old values"
                    );
                    string brief = database.Retain(HasOldValues(parent, isBrief: true));
                    checks[parent] = same = (brief, database.IsTrue(HasOldValues(parent)));
                }

                row.Demand(same.Condition, same.IsTrue, Ambiguous(parent.Table));
            }
        }
    }

    /// <summary>Expressions for values that a table's new rowids must exceed.</summary>
    internal IEnumerable<string> RowIdFloors(ComparedTable table)
    {
        yield return Literal(table.Rows.Values.Max(static row => IntegerOf(row.Key[^1]) ?? 0));
        if (table.Now!.Sequence is not null)
        {
            yield return $"(SELECT seq FROM sqlite_sequence WHERE name={SqlLiteral.Of(table.Name)} COLLATE NOCASE)";
        }

        // A new rowid must not adopt orphans.
        foreach (UndoForeignKey key in _keys.Where(key => !enforcesKeys && key.Parent == RawText.Key(table.Name)))
        {
            if (key.ChildNow is { } child && key.To.SequenceEqual([table.Before.RowId!]))
            {
                string highest = $"SELECT max(CAST({key.From[0]} AS INTEGER)) FROM";
                yield return $"({highest} {child.From})";
                if (UndoForeignKey.Having(_tables.GetValueOrDefault(key.Child)?.Before, key.From) is { } before)
                {
                    yield return Literal(database.Integer($"{highest} {before.From}") ?? 0);
                }
            }
        }
    }

    private static string Ambiguous(ComparedTable parent) =>
        $"its parent row in {parent.Name} was changed or replaced later, so the owner is ambiguous";

    // A condition that the current table has the row, with the rowids that an earlier undo assigned.
    private static string HasOldValues(UndoRow row, bool isBrief = false)
    {
        ComparedTable table = row.Table;
        Dictionary<string, string> values = table.Read(table.Before, row.Key)!;
        foreach (string column in table.Columns)
        {
            if (row.SourceOf(column)?.EarlierRowId is { } rowId)
            {
                values[column] = Literal(rowId);
            }
        }

        string same = isBrief ? table.Resembles(values) : table.Matches(values);
        return table.Exists([.. table.Identity.Select(column => values[column])], same);
    }

    private void FindChangedColumns(ComparedTable table)
    {
        foreach (UndoRow row in table.FindRekeyedRows())
        {
            row.Skip("the write may have changed its key, so restoring it could duplicate it");
        }

        // The write may have chosen the rowid, so a new rowid for the old row could duplicate it.
        foreach (UndoRow row in table.Restored.Where(static row => row.MayBeReplaced))
        {
            if (database.IsTrue(table.Exists(row.Key)) && !database.IsTrue(HasOldValues(row)))
            {
                row.Skip("the write replaced it with another row, which has its rowid");
            }
        }

        foreach (UndoRow row in table.Rows.Values.Where(static row => !row.IsDeleted))
        {
            Dictionary<string, string> before = table.Read(table.Before, row.Key)!;
            Dictionary<string, string> after = table.Read(table.After, row.Key)!;
            row.Changed =
            [
                .. before
                    .Keys.Skip(table.Before.HasHiddenRowId ? 1 : 0)
                    .Where(column => after.TryGetValue(column, out string? value) && value != before[column]),
            ];
            if (row.Action != UndoAction.Restore)
            {
                continue;
            }

            if (!row.Changed.Intersect(table.Columns, StringComparer.Ordinal).Any())
            {
                row.Skip("the changed columns no longer exist");
            }
            else if (journal.LaterRowIdOf(table, row.Key) is { } moved)
            {
                row.Skip($"it was deleted by a later write, whose undo gave it the new rowid {Literal(moved)}");
            }
            else if (!database.IsTrue(table.Exists(row.Key)))
            {
                row.Skip("it was deleted by a later write");
            }
            else if (table.Evidence.Identify(row.Key) == RowIdentity.Different)
            {
                row.Skip("it was replaced by a later write");
            }
            else if (!database.IsTrue(table.Exists(row.Key, table.IsUnchanged(after))))
            {
                if (database.IsTrue(table.Exists(row.Key, table.Matches(before))))
                {
                    row.Action = UndoAction.Present;
                }

                row.Skip("it was modified by a later write");
            }
            else if (table.Evidence.FindRewrite(row) is { } rewrite)
            {
                row.Skip(rewrite);
            }
        }
    }

    private void FindParents(UndoForeignKey key, ComparedTable child)
    {
        if (!key.From.All(child.Before.Has))
        {
            return;
        }

        ComparedTable? table = _tables.GetValueOrDefault(key.Parent);
        bool mayCascade = table?.Restored.Any(row => !row.IsDeleted && row.Changes(key.To)) == true;
        var parents = new Dictionary<string, Parent>(StringComparer.Ordinal);
        foreach (UndoRow row in child.Rows.Values.Where(row => row.Changes(key.From)))
        {
            row.IsRequired |= mayCascade && !row.IsDeleted;
            if (ValuesOf(key, child, row.Key) is not { } values)
            {
                continue;
            }

            string isParent = key.IsParentOf(values);
            if (!parents.TryGetValue(isParent, out Parent? parent))
            {
                parents[isParent] = parent = FindParent(key, isParent, []);
            }

            row.References = [.. row.References, .. key.From.Zip(key.To, (from, to) => (from, parent.Row, to))];
            if (parent.Row is null)
            {
                row.Demand(parent.Condition, parent.IsTrue, parent.Reason);
            }
            else
            {
                _dependencies.Add((row, parent.Row, parent.Reason));
            }
        }
    }

    // A newer row can have the key and the values of an updated row. A replaced parent gives it away.
    private void CheckUnchangedReferences(UndoForeignKey key, ComparedTable child)
    {
        if (
            !key.From.All(child.Before.Has)
            || key.ParentNow is null
            || _tables.GetValueOrDefault(key.Parent) is not { IsComparable: true } table
        )
        {
            return;
        }

        bool isInKey = key.From.Intersect(child.Before.Key, StringComparer.Ordinal).Any();
        bool hasReplacements = table.Rows.Values.Any(static row => row.MayBeReplaced);
        var parents = new Dictionary<string, Parent>(StringComparer.Ordinal);
        foreach (
            UndoRow row in child.Rows.Values.Where(row =>
                row.Action is UndoAction.Restore or UndoAction.Present && !row.Changes(key.From)
            )
        )
        {
            bool isDoubtful = isInKey || MayBeNewer(row);
            if (!(isDoubtful || hasReplacements) || ValuesOf(key, child, row.Key) is not { } values)
            {
                continue;
            }

            string isParent = key.IsParentOf(values);
            if (!parents.TryGetValue(isParent, out Parent? parent))
            {
                // An orphan has no other owner.
                string isOrphan = $"NOT EXISTS (SELECT 1 FROM {key.ParentNow.From} WHERE {isParent})";
                parent = FindParent(key, isParent, []);
                parents[isParent] = parent = parent with
                {
                    Condition = $"{isOrphan} OR {parent.Condition}",
                    IsTrue = parent.IsTrue || database.IsTrue(isOrphan),
                };
            }

            if (parent.Row is { MayBeReplaced: true } && row.Action == UndoAction.Restore)
            {
                _dependencies.Add((row, parent.Row, parent.Reason));
            }
            else if (isDoubtful && parent.Row is null)
            {
                row.Demand(parent.Condition, parent.IsTrue, Ambiguous(table));
            }
            else if (
                parent.Row
                is { MustMove: true }
                    or { MayBeReplaced: true, Action: UndoAction.Restore or UndoAction.Skip }
            )
            {
                row.Demand("0", isTrue: false, Ambiguous(table));
            }
        }
    }

    // Whether only equal values suggest that the current row with this rowid is the row that the write updated.
    private static bool MayBeNewer(UndoRow row) =>
        row.Table is { Before.IsKeyedByRowId: true } table
        && IntegerOf(row.Key[0]) is { } rowId
        && !table.IsReserved(rowId)
        && !(table.Survivor?.RowId > rowId)
        && table.HasUniqueText(table.Read(table.After, row.Key)!) is null;

    // Returns a row's reference before the write; null if it references nothing.
    private string[]? ValuesOf(UndoForeignKey key, ComparedTable child, string[] row)
    {
        string query = $"SELECT {string.Join(',', key.From)} FROM {child.Before.From} WHERE {child.HasKey(row)}";
        string[] values = database.Literals(query).First();
        return values.Contains("NULL") ? null : values;
    }

    private Parent FindParent(UndoForeignKey key, string isParent, UndoForeignKey[] path)
    {
        ComparedTable? table = _tables.GetValueOrDefault(key.Parent);
        string exists = key.ParentNow is { } now ? $"EXISTS (SELECT 1 FROM {now.From} WHERE {isParent})" : "0";
        string missing = $"its parent row in {key.Parent} no longer exists";
        if (table is null || !key.To.All(table.Before.Has))
        {
            return Check(exists, $"its parent row can't be identified, because {key.Parent} is new or was altered");
        }

        string query = $"SELECT {string.Join(',', table.Identity.DefaultIfEmpty("1"))} FROM {table.Before.From}";
        if (database.Literals($"{query} WHERE {isParent}").FirstOrDefault() is not { } identity)
        {
            return Check(
                enforcesKeys ? "0" : $"NOT {exists}",
                $"it had no parent row in {table.Name} before the write"
            );
        }

        if (!table.IsComparable || key.ParentNow is null)
        {
            return Check("0", $"its parent table {table.Name} was dropped or altered later");
        }

        string unrestorable = $"its parent row in {table.Name} can't be restored";
        if (
            table.Rows.GetValueOrDefault(table.NameOf(identity)) is { } row
            && (row.Changes(key.To) || row.MayBeReplaced)
        )
        {
            return new(row, "", false, unrestorable);
        }

        if (journal.LaterRowIdOf(table, identity) is { } rowId)
        {
            var moved = new UndoRow(table, identity, isDeleted: true)
            {
                Action = UndoAction.RestoredEarlier,
                EarlierRowId = rowId,
                MustMove = true,
            };
            return new(moved, "", false, unrestorable);
        }

        // A key that contains a reference, such as (order, line), is only as reliable as that reference.
        bool isPresent = database.IsTrue(table.Exists(identity, isParent));
        RowIdentity known = isPresent ? table.Evidence.IdentifyParent(identity) : RowIdentity.Different;
        List<string> conditions = [IsSame(isBrief: true)];
        bool isTrue =
            known == RowIdentity.Unknown ? database.IsTrue(IsSame(isBrief: false)) : known == RowIdentity.Same;
        foreach (UndoForeignKey outer in _keys.Where(outer => outer.Child == key.Parent).Except(path))
        {
            if (
                outer.From.Intersect(key.To, StringComparer.Ordinal).Any()
                && outer.From.All(table.Before.Has)
                && ValuesOf(outer, table, identity) is { } values
            )
            {
                Parent owner = FindParent(outer, outer.IsParentOf(values), [.. path, outer]);
                conditions.Add(owner.Row is null ? owner.Condition : "1");
                isTrue &= owner.Row is null ? owner.IsTrue : !owner.Row.MayBeReplaced && !owner.Row.MustMove;
            }
        }

        return new(
            null,
            database.Retain(All(conditions.Select(static c => $"({c})"))),
            isTrue,
            database.IsTrue(exists) ? Ambiguous(table) : missing
        );

        string IsSame(bool isBrief) =>
            table.Exists(identity, $"{isParent} AND ({IdentityOf(table, identity, isBrief, known)})");

        Parent Check(string condition, string reason) => new(null, condition, database.IsTrue(condition), reason);
    }

    // A condition that the current row with this key is the row that had the key after the write. If the log proves
    // that, the condition only guards against writes between the plan and the script.
    private static string IdentityOf(ComparedTable table, string[] key, bool isBrief, RowIdentity known)
    {
        long rowId = IntegerOf(key[0]).GetValueOrDefault();
        if (table.Before.RowId is null || (table.Before.IsKeyedByRowId && table.IsReserved(rowId)))
        {
            return "1";
        }

        // The old values count too, because an earlier undo may have restored them.
        Dictionary<string, string> after = table.Read(table.After, key)!;
        Func<Dictionary<string, string>, string> matches = isBrief ? table.Resembles : table.Matches;

        Dictionary<string, string>? now = known == RowIdentity.Same ? table.Read(table.Now, key) : null;

        // A table that was emptied and filled again can seem to have a survivor, so different unique text outweighs it.
        string? hasUniqueText = table.HasUniqueText(after);
        string?[] evidence =
        [
            matches(after),
            matches(table.Read(table.Before, key)!),
            now is null ? null : matches(now),
            now is null ? null : table.HasUniqueText(now),
            hasUniqueText,
            !table.Before.IsKeyedByRowId ? $"{table.Before.RowId}={after[table.Before.RowId]}"
            : hasUniqueText is null && table.Survivor is { } survivor && survivor.RowId > rowId ? survivor.Condition
            : null,
        ];
        return string.Join(" OR ", evidence.OfType<string>().Distinct(StringComparer.Ordinal));
    }

    // Protects the rows that currently reference a row of the undo.
    private void FindChildren(UndoForeignKey key, ComparedTable parent)
    {
        if (key.ParentNow is null || !key.To.All(parent.Before.Has) || !parent.Restored.Any())
        {
            return;
        }

        ComparedTable? child = _tables.GetValueOrDefault(key.Child) is { IsComparable: true } found ? found : null;
        TableVersion? childAfter = UndoForeignKey.Having(child?.After, key.From);
        string identity = string.Join(',', parent.Identity.Select(static column => $"p.{column}"));
        if (childAfter is not null)
        {
            // Rows that outlived their parent can't follow it to a new rowid: they now reference the newer row.
            string query =
                $"SELECT DISTINCT {identity} FROM {childAfter.From} AS c CROSS JOIN {parent.Before.From} AS p";
            foreach (UndoRow row in RowsOf($"{query} ON {key.Join}").Where(static row => row.IsDeleted))
            {
                row.IsPinned |= key.To.Contains(parent.Before.RowId);
            }
        }

        if (parent.Before.IsKeyedByRowId && key.To.SequenceEqual(parent.Before.Key))
        {
            // A newer orphan may belong to a row that reused the rowid and was then deleted.
            string isOld = childAfter is null
                ? "0"
                : $"EXISTS (SELECT 1 FROM {childAfter.From} AS a WHERE "
                    + $"{All(child!.Before.Key.Concat(key.From).Select(static c => $"a.{c} IS c.{c}"))})";
            string query =
                $"SELECT DISTINCT {identity} FROM {key.ChildNow!.From} AS c CROSS JOIN {parent.Before.From} AS p "
                + $"ON {key.Join} WHERE NOT EXISTS (SELECT 1 FROM {key.ParentNow.From} AS n "
                + $"WHERE n.{key.To[0]}=p.{key.To[0]}) AND NOT {isOld}";
            foreach (UndoRow row in RowsOf(query).Where(row => !parent.IsReserved(IntegerOf(row.Key[0]) ?? 0)))
            {
                row.Skip($"a newer row of {key.Child} references its rowid, so the owner is ambiguous");
            }
        }

        foreach (UndoRow row in parent.Restored.Where(row => !row.IsDeleted && row.Changes(key.To)))
        {
            RequireChildren(key, row, child);
        }

        IEnumerable<UndoRow> RowsOf(string query) =>
            database.Literals(query).Select(row => parent.Rows.GetValueOrDefault(parent.NameOf(row))).OfType<UndoRow>();
    }

    // Reverting a referenced column would update or orphan the children, so each must be reverted too.
    private void RequireChildren(UndoForeignKey key, UndoRow row, ComparedTable? child)
    {
        row.IsRequired = true;
        string reason = $"restoring it would change or orphan a row of {key.Child} that isn't restored";
        string children =
            $"FROM (SELECT {string.Join(',', key.To)} FROM {key.ParentNow!.From} WHERE {row.Table.HasKey(row.Key)}) "
            + $"AS p JOIN {key.ChildNow!.From} AS c ON {key.Join}";
        string columns = child is null ? "1" : string.Join(',', child.Identity.Select(static column => $"c.{column}"));
        long count = 0;
        foreach (string[] identity in database.Literals($"SELECT {columns} {children}"))
        {
            if (
                child?.Rows.GetValueOrDefault(child.NameOf(identity))
                    is not { IsDeleted: false, Action: UndoAction.Restore } other
                || !other.Changes(key.From)
            )
            {
                row.Skip(reason);
                return;
            }

            other.IsRequired = true;
            row.DependOn(other, reason);
            count++;
        }

        row.Demand($"(SELECT count(*) {children})={Literal(count)}", isTrue: true, reason);
    }

    // A column can't follow a new rowid if it is generated, or if it also references some other row.
    private static void PinSharedColumns(ComparedTable table)
    {
        foreach (UndoRow row in table.Rows.Values)
        {
            foreach (string column in row.References.Select(static reference => reference.Column))
            {
                HashSet<UndoRow?> sources = row.SourcesOf(column);
                if (sources.Count > 1 || table.Now!.Generated.Contains(column))
                {
                    foreach (UndoRow source in sources.OfType<UndoRow>())
                    {
                        source.IsPinned = true;
                        if (source.EarlierRowId is not null)
                        {
                            row.Skip($"it can't follow its parent row in {source.Table.Name} to a new rowid");
                        }
                    }
                }
            }
        }
    }

    private void ChooseRowIds(ComparedTable table)
    {
        if (!table.Before.IsKeyedByRowId || !table.Now!.IsKeyedByRowId)
        {
            return;
        }

        string rowId = table.Before.RowId!;
        long highest = database.Integer($"SELECT max({rowId}) FROM {table.Now.From}") ?? 0;
        UndoRow[] deleted = [.. table.Restored.Where(row => row.IsDeleted && row.SourceOf(rowId) == row)];
        HashSet<long> assignable = AssignableRowIds.Find(database, table, deleted);
        bool areAllIdentical = table
            .Rows.Values.Where(static row => row.IsDeleted)
            .All(row => database.IsTrue(HasOldValues(row)));
        foreach (UndoRow row in deleted)
        {
            // If SQLite can't have assigned the rowid, the application chose it, and another one would be invented.
            long old = IntegerOf(row.Key[0])!.Value;
            bool isReusable =
                table.Before.HasHiddenRowId
                || (assignable.Contains(old) && !table.IsInSequence(old) && !(table.Survivor?.RowId > old));
            if (!isReusable || highest > RowIdMax || old > Math.Max(highest, 0) + ConcurrentInsertsMax)
            {
                continue;
            }

            bool isTaken = old <= highest && database.IsTrue(table.Exists(row.Key));
            if (
                isTaken
                && table.HasUniqueText(table.Read(table.Before, row.Key)!) is not null
                && database.IsTrue(HasOldValues(row))
            )
            {
                continue;
            }

            if (isTaken && areAllIdentical && !row.References.Any(static to => to.Parent?.MustMove == true))
            {
                row.Skip("an identical row has its rowid, and may be either this row or a newer one");
            }
            else if (isTaken && row.IsPinned)
            {
                row.Skip("a newer row has its rowid, and rows that reference that rowid could belong to either row");
            }
            else
            {
                (row.MayMove, row.MustMove) = (!row.IsPinned, isTaken);
            }
        }
    }

    private void FindPresentRows(ComparedTable table)
    {
        foreach (UndoRow row in table.Rows.Values)
        {
            // An identical row under a reused parent key belongs to the newer parent.
            bool hasNewParent = row.References.Any(to =>
                to.Parent?.Action == UndoAction.Skip || row.SourceOf(to.Column)?.MustMove == true
            );
            if (row.Action == UndoAction.Present && hasNewParent)
            {
                row.Action = UndoAction.Restore;
                row.Skip("it was modified by a later write");
            }
            else if (
                row is { Action: UndoAction.Restore, IsDeleted: true, MayMove: false }
                && !hasNewParent
                && database.IsTrue(table.Exists(row.Key))
                && database.IsTrue(HasOldValues(row))
            )
            {
                row.Action = UndoAction.Present;
            }
        }
    }

    // Either a row of the undo, or a condition that the parent is still the same row.
    private sealed record Parent(UndoRow? Row, string Condition, bool IsTrue, string Reason);
}
