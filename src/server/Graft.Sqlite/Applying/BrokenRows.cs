namespace Graft.Sqlite;

/// <summary>
/// The foreign key violations that existed before a request disabled foreign keys. Every violation after the request
/// must be one of them.
/// </summary>
/// <remarks>
/// A row is identified by two hashes: one of the primary key and one of the dangling values. Migrations recreate
/// tables, so afterwards a row may be in a different or renamed table, or have a different rowid.
/// </remarks>
internal sealed class BrokenRows
{
    /// <summary>The cost of each row in steps. With the default budget, a node holds at most about 30 MB.</summary>
    internal const int StepsEach = 8;

    private readonly Dictionary<string, Table> _before = new(StringComparer.Ordinal);
    private readonly List<(string Table, ForeignKeyViolation Row, string Where)> _unknown = [];

    /// <summary>The value hashes of the violations that are not yet matched to an earlier one.</summary>
    internal IReadOnlySet<ulong> Wanted => _unknown.Select(static each => each.Row.Value).ToHashSet();

    /// <summary>Records a violation that existed before the request.</summary>
    /// <param name="table">The case-folded table name.</param>
    /// <param name="row">The violating row.</param>
    internal void Add(string table, ForeignKeyViolation row)
    {
        if (!_before.TryGetValue(table, out Table? known))
        {
            _before.Add(table, known = new Table());
        }

        known.Rows.Add(row);
    }

    /// <summary>Discards the results of <see cref="Match"/>, so that a transaction can be checked again.</summary>
    internal void ForgetMatches()
    {
        _unknown.Clear();
        foreach (Table table in _before.Values)
        {
            Array.Clear(table.IsMet);
        }
    }

    /// <summary>Matches a violation found after the request against the earlier ones.</summary>
    /// <param name="table">The case-folded table name.</param>
    /// <param name="row">The violating row.</param>
    /// <param name="description">The description to report if the violation is new.</param>
    /// <param name="mayBeAnother">
    /// Whether the request changed the schema, so that the key may now belong to a different row.
    /// </param>
    internal void Match(string table, ForeignKeyViolation row, string description, bool mayBeAnother)
    {
        int at = _before.TryGetValue(table, out Table? known) ? known.Find(row.Key) : -1;
        if (at >= 0 && (!mayBeAnother || known!.Rows[at].Value == row.Value))
        {
            known!.IsMet[at] = true;
        }
        else
        {
            _unknown.Add((table, row, description));
        }
    }

    /// <summary>
    /// Returns a table's earlier violations that were not matched and whose value hash is in the given set.
    /// </summary>
    internal IEnumerable<ForeignKeyViolation> Unmatched(string table, IReadOnlySet<ulong> wanted)
    {
        Table known = _before[table];
        bool[] isMet = known.IsMet;
        return known.Rows.Where((row, at) => !isMet[at] && wanted.Contains(row.Value));
    }

    /// <summary>The tables that had violations before the request.</summary>
    internal IReadOnlyCollection<string> Tables => _before.Keys;

    /// <summary>Counts the violations that the request introduced, grouped by description.</summary>
    /// <param name="moved">
    /// For each value hash, the number of earlier violations that are no longer found under their original table and
    /// key.
    /// </param>
    internal Dictionary<string, long> CountNew(Dictionary<ulong, long> moved)
    {
        var broken = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach ((string table, ForeignKeyViolation row, string description) in _unknown)
        {
            long left = moved.GetValueOrDefault(row.Value);
            if (left > 0)
            {
                moved[row.Value] = left - 1;
            }
            else if (!_before.TryGetValue(table, out Table? known) || known.Find(row.Key) < 0)
            {
                broken[description] = broken.GetValueOrDefault(description) + 1;
            }
        }

        return broken;
    }

    private sealed class Table
    {
        private bool[]? _isMet;

        internal List<ForeignKeyViolation> Rows { get; } = [];

        internal bool[] IsMet
        {
            get
            {
                if (_isMet is null)
                {
                    Rows.Sort(ForeignKeyViolation.Order);
                    _isMet = new bool[Rows.Count];
                }

                return _isMet;
            }
        }

        internal int Find(ulong key)
        {
            _ = IsMet;
            int at = Rows.BinarySearch(new ForeignKeyViolation(key, 0), ForeignKeyViolation.Order);
            at = at < 0 ? ~at : at;
            return at < Rows.Count && Rows[at].Key == key ? at : -1;
        }
    }
}
