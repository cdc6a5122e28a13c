using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// The compile cost of referencing each name in the schema. Not thread-safe. The costs depend only on the schema's
/// rows.
/// </summary>
internal sealed class SchemaCosts
{
    private readonly Dictionary<byte[], Named> _names;
    private readonly Dictionary<byte[], List<byte[]>> _triggers;
    private readonly Dictionary<byte[], SqlCost> _triggerCosts = new(NameComparer.Instance);
    private readonly HashSet<byte[]> _triggerNames = new(NameComparer.Instance);
    private readonly bool _isExact;
    private readonly SqlMeasure _measure;
    private int _nesting;

    /// <summary>Computes the costs for the current schema.</summary>
    /// <param name="objects">
    /// The schema objects, temporary ones last, in an order that is the same on every node. The order matters: if views
    /// reference each other in a cycle, the first one costs less.
    /// </param>
    /// <param name="isExact">
    /// Whether to tokenize and resolve names exactly as SQLite does (<see cref="SqlMeasure"/>).
    /// </param>
    /// <param name="isBounded">See <see cref="IsBounded"/>.</param>
    /// <param name="earlier">The costs of a schema without temporary objects, to which the objects were added.</param>
    internal SchemaCosts(
        IReadOnlyList<SchemaObject> objects,
        bool isExact = false,
        bool isBounded = false,
        SchemaCosts? earlier = null
    )
    {
        IsBounded = isBounded;
        _names = earlier is null ? new(Comparer) : new(earlier._names, Comparer);
        _triggers = new(Comparer);
        (_isExact, _measure) = (isExact, new SqlMeasure(isExact));
        if (earlier is not null)
        {
            (Count, TextBytes, LongestText) = (earlier.Count, earlier.TextBytes, earlier.LongestText);
            (LongestLiteral, LongestToken) = (earlier.LongestLiteral, earlier.LongestToken);
            _triggerNames.UnionWith(earlier._triggerNames);
            foreach ((byte[] table, List<byte[]> triggers) in earlier._triggers)
            {
                _triggers.Add(table, [.. triggers]);
            }

            // A view's cost depends on the objects that it reads, which may be new.
            foreach ((byte[] name, Named view) in earlier._names.Where(static each => each.Value.IsView))
            {
                _names[name] = view.WithoutCost(addedColumns: 0);
            }
        }

        Count += objects.Count;
        foreach (SchemaObject schemaObject in objects)
        {
            TextBytes += schemaObject.Sql.Length;
            LongestText = Math.Max(LongestText, schemaObject.Sql.Length);
            if (schemaObject.Sql.Length > EntryMeter.BytesAt(0))
            {
                (int literal, int token) = _measure.LongestIn(schemaObject.Sql);
                (LongestLiteral, LongestToken) = (Math.Max(LongestLiteral, literal), Math.Max(LongestToken, token));
            }

            if (schemaObject.Type[0] == (byte)'t' && schemaObject.Type[1] == (byte)'r')
            {
                if (!_triggers.TryGetValue(schemaObject.Table, out List<byte[]>? triggers))
                {
                    _triggers.Add(schemaObject.Table, triggers = []);
                }

                triggers.Add(schemaObject.Sql);
                _triggerNames.Add(schemaObject.Name);
            }
            else if (schemaObject.Type[0] != (byte)'i')
            {
                _names[schemaObject.Name] = new Named(schemaObject.Sql, schemaObject.Type[0] == (byte)'v')
                {
                    Hidden = schemaObject.IsTemporary ? _names.GetValueOrDefault(schemaObject.Name) : null,
                };
            }
        }

        // An index holds another copy of its columns for every row written.
        foreach (SchemaObject index in objects)
        {
            if (index.Type[0] == (byte)'i' && _names.TryGetValue(index.Table, out Named? table))
            {
                _names[index.Table] = table.WithoutCost(addedColumns: Columns(index.Sql));
            }
        }

        foreach (Named named in _names.Values.Concat(_names.Values.Select(static each => each.Hidden).OfType<Named>()))
        {
            SqlCost cost = Of(named, outerNesting: 0).Cost;
            if (named.IsView || isExact)
            {
                Worst = Math.Max(Worst, cost.Depth > SqlMeasure.DepthMax ? long.MaxValue : cost.Work);
                Views = Math.Min(SqlCost.Max, Views + (named.IsView ? cost.Work : 0));
            }
        }
    }

    /// <summary>The costs of a database without tables.</summary>
    internal static SchemaCosts Empty { get; } = new([]);

    /// <summary>Whether estimates with this schema follow <see cref="SqlRules.BoundsEstimates"/>.</summary>
    internal bool IsBounded { get; }

    /// <summary>Compares the names of tables, views and columns in estimates.</summary>
    internal NameComparer Comparer => IsBounded ? NameComparer.Folding : NameComparer.Instance;

    /// <summary>The number of tables, indexes, views and triggers.</summary>
    internal int Count { get; }

    /// <summary>The total length of the schema's SQL in bytes.</summary>
    internal long TextBytes { get; }

    /// <summary>
    /// The length in bytes of the longest SQL definition, which bounds the length of any literal in a view, trigger or
    /// default.
    /// </summary>
    internal int LongestText { get; }

    /// <summary>
    /// The length in bytes of the longest literal in the definitions that exceed the lowest value length limit; zero if
    /// there is none.
    /// </summary>
    internal int LongestLiteral { get; }

    /// <summary>Like <see cref="LongestLiteral"/>, but for tokens of any kind.</summary>
    internal int LongestToken { get; }

    /// <summary>The highest compile cost of any view, or of any table's generated columns.</summary>
    internal long Worst { get; }

    /// <summary>The cost of compiling every view once, as a rename does.</summary>
    internal long Views { get; }

    /// <summary>Returns the cost of referencing a table or view.</summary>
    internal SqlCost Of(ReadOnlySpan<byte> name) => Find(name).Cost;

    /// <summary>Returns the cost of referencing a table or view, along with the sizes of its columns.</summary>
    /// <param name="name">The table or view.</param>
    /// <param name="outerNesting">The subquery nesting depth at the reference.</param>
    internal Relation Find(ReadOnlySpan<byte> name, int outerNesting = 0)
    {
        if (!_names.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out Named? found))
        {
            return Relation.Table;
        }

        Relation relation = Of(found, outerNesting);
        if (found.Hidden is null)
        {
            return relation;
        }

        // The estimates ignore schema names, so the reference may be to either object.
        Relation hidden = Of(found.Hidden, outerNesting);
        return (hidden.Cost.Work > relation.Cost.Work ? hidden : relation) with
        {
            Cost = relation.Cost.With(hidden.Cost),
        };
    }

    /// <summary>Whether the name refers to a view.</summary>
    internal bool IsView(ReadOnlySpan<byte> name) =>
        _names.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out Named? found)
        && (found.IsView || found.Hidden is { IsView: true });

    /// <summary>Whether the name refers to a view or a trigger.</summary>
    internal bool IsViewOrTrigger(ReadOnlySpan<byte> name) =>
        !name.IsEmpty && (IsView(name) || _triggerNames.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(name));

    /// <summary>Returns the cost that a table's triggers add to a statement that writes to the table.</summary>
    internal SqlCost OfTriggers(ReadOnlySpan<byte> table)
    {
        if (!_triggers.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(table, out List<byte[]>? triggers))
        {
            return default;
        }

        if (!_triggerCosts.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(table, out SqlCost cost))
        {
            foreach (byte[] trigger in triggers)
            {
                cost = cost.With(_measure.All(trigger, this));
            }

            _triggerCosts.Add(table.ToArray(), cost);
        }

        return cost;
    }

    private Relation Of(Named named, int outerNesting)
    {
        if (named.Cost is { } known)
        {
            return known;
        }

        if (!named.IsView)
        {
            int columns = named.Columns + Columns(named.Sql);
            named.Cost = _isExact
                ? GeneratedColumns.Find(named.Sql, columns, this)
                : Relation.Table with
                {
                    Cost = SqlCost.Table with { Words = columns },
                };
            return named.Cost;
        }

        if (named.IsOpen || _nesting == SqlMeasure.DepthMax || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            SqlCost open = SqlCost.Table with { Depth = named.IsOpen ? 0 : SqlMeasure.DepthMax };
            return Relation.Table with { Cost = open };
        }

        named.IsOpen = true;
        _nesting++;
        named.Cost = _isExact
            ? new SqlMeasure(isExact: true).View(named.Sql, this, outerNesting)
            : Relation.Table with
            {
                Cost = SqlMeasure.Nested(new SqlMeasure().All(named.Sql, this)),
            };
        _nesting--;
        return named.Cost;
    }

    // An upper bound, because other constructs contain commas too.
    private static int Columns(ReadOnlySpan<byte> sql) => 1 + sql.Count((byte)',');

    private sealed class Named(byte[] sql, bool isView)
    {
        internal byte[] Sql { get; } = sql;

        internal bool IsView { get; } = isView;

        /// <summary>The object of the main schema that this temporary one hides.</summary>
        internal Named? Hidden { get; init; }

        internal int Columns { get; private init; }

        internal Relation? Cost { get; set; }

        internal bool IsOpen { get; set; }

        /// <summary>Returns a copy, because the costs of an earlier schema may share this object.</summary>
        internal Named WithoutCost(int addedColumns) =>
            new(Sql, IsView) { Hidden = Hidden, Columns = Columns + addedColumns };
    }
}
