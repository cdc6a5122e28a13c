using System.Text;

namespace Graft.Sqlite;

/// <summary>The names in a schema, indexed for permission checks and for analyzing compiled statements.</summary>
/// <remarks>All names are case-folded (<see cref="NameText.Fold"/>), so they compare as they do in SQLite.</remarks>
internal sealed class SchemaNames
{
    // The limit on the total cost of the views that FindViewsOfOwn compiles, in words as counted by SqlMeasure.
    // Corresponds to a few milliseconds.
    private const long ViewWorkMax = 100_000;

    private readonly HashSet<string> _tables;
    private readonly HashSet<string> _views;
    private readonly HashSet<string> _virtualTables;
    private readonly HashSet<string> _triggers;
    private Dictionary<long, string>? _roots;

    /// <summary>Captures the current schema.</summary>
    /// <param name="connection">A connection on which no client statement is being prepared.</param>
    /// <param name="objects">The objects of the main schema, followed by any temporary ones.</param>
    /// <param name="costs">The cost of compiling them.</param>
    /// <param name="change">The names of some of the objects, and the other objects. Saves work if given.</param>
    internal SchemaNames(
        SqliteConnection? connection,
        IReadOnlyList<SchemaObject> objects,
        SchemaCosts costs,
        (SchemaNames Earlier, IReadOnlyList<SchemaObject> Created)? change = null
    )
    {
        (SchemaNames? earlier, IReadOnlyList<SchemaObject> added) = (change?.Earlier, change?.Created ?? objects);
        (_tables, _views) = (Copy(earlier?._tables), Copy(earlier?._views));
        (_virtualTables, _triggers) = (Copy(earlier?._virtualTables), Copy(earlier?._triggers));
        ObjectsWithTemporary = objects;
        Objects = objects is [.., { IsTemporary: true }]
            ? [.. objects.Where(static each => !each.IsTemporary)]
            : objects;
        foreach (SchemaObject schemaObject in added)
        {
            string name = NameOf(schemaObject);
            switch (schemaObject.Type[0], schemaObject.Type[1])
            {
                case ((byte)'t', (byte)'a'):
                    (schemaObject.IsVirtual ? _virtualTables : _tables).Add(name);
                    break;
                case ((byte)'t', (byte)'r'):
                    _triggers.Add(name);
                    break;
                case ((byte)'v', _):
                    _views.Add(name);
                    break;
            }
        }

        MentionsInternalTables =
            earlier is { MentionsInternalTables: true }
            || added.Any(static schemaObject =>
                !OwnNames.IsOurs(schemaObject.Name) && OwnNames.AreIn(schemaObject.Sql)
            );
        MentionsSchema =
            earlier is { MentionsSchema: true }
            || added.Any(static schemaObject =>
                (schemaObject.Type[0] == (byte)'v' || schemaObject.Type[1] == (byte)'r')
                && OwnNames.IsSchemaIn(schemaObject.Sql)
            );
        Discarded = [.. earlier?.Discarded ?? [], .. DiscardedTables.In(added)];
        ViewsOfSchema = _views.Count == 0 ? [] : VisibleView.FindAll(objects);
        ViewsOfOwn =
            MentionsInternalTables && connection is not null
                ? FindViewsOfOwn(connection, Objects, costs)
                : [with(StringComparer.Ordinal)];
    }

    /// <summary>The names of a database without tables.</summary>
    internal static SchemaNames Empty { get; } = new(null, [], SchemaCosts.Empty);

    /// <summary>The objects of the main schema.</summary>
    internal IReadOnlyList<SchemaObject> Objects { get; }

    /// <summary>The objects of the main schema, followed by the connection's temporary ones.</summary>
    internal IReadOnlyList<SchemaObject> ObjectsWithTemporary { get; }

    /// <summary>The names of the <see cref="DiscardedTables"/>.</summary>
    internal IReadOnlyList<string> Discarded { get; }

    /// <summary>Whether the SQL of a user's schema object contains the name of an internal table.</summary>
    internal bool MentionsInternalTables { get; }

    /// <summary>Whether the SQL of a view or trigger contains the name of the schema table.</summary>
    internal bool MentionsSchema { get; }

    internal IReadOnlyCollection<string> VirtualTables => _virtualTables;

    /// <summary>Whether the schema has enough objects to risk a stack overflow in SQLite's compiler.</summary>
    internal bool HasTooManyObjects =>
        ObjectsWithTemporary.Count(static each => each.Type[0] == (byte)'v') > FixedSettings.ViewsMax
        || ObjectsWithTemporary.Count(static each => each.Type[0] == (byte)'t') > FixedSettings.TablesAndTriggersMax;

    /// <summary>The views that read an internal table.</summary>
    internal IReadOnlySet<string> ViewsOfOwn { get; }

    /// <summary>The views that may expose the schema.</summary>
    internal IReadOnlyList<VisibleView> ViewsOfSchema { get; }

    /// <summary>
    /// Views and virtual tables. Reads of these cannot be detected from the pages that a statement opens.
    /// </summary>
    internal IEnumerable<string> WithoutPages => _views.Concat(_virtualTables);

    /// <summary>Whether the name is that of a table whose rows are stored in the file's pages.</summary>
    internal bool IsStored(string name) => _tables.Contains(name) || name is OwnNames.Schema;

    /// <summary>
    /// Whether the name is that of a table or view in the database. Common table expressions and SQLite's built-in
    /// tables do not count.
    /// </summary>
    internal bool Has(string name) => IsStored(name) || _views.Contains(name) || _virtualTables.Contains(name);

    /// <summary>Whether the name is that of a trigger and not also of a table or view.</summary>
    internal bool IsTrigger(string name) => _triggers.Contains(name) && !Has(name);

    /// <summary>
    /// Returns the table that has this root page, or whose index does. An unknown page is treated as belonging to an
    /// internal table.
    /// </summary>
    internal string TableAt(long page)
    {
        if (_roots is null)
        {
            _roots = new Dictionary<long, string> { [1] = OwnNames.Schema };
            foreach (SchemaObject schemaObject in Objects.Where(static schemaObject => schemaObject.RootPage > 0))
            {
                _roots[schemaObject.RootPage] = NameText.Fold(Encoding.UTF8.GetString(schemaObject.Table));
            }
        }

        return _roots.GetValueOrDefault(page, OwnNames.Prefix);
    }

    // Schemas rarely mention internal tables. If one does, compile each view that could read them, directly or through
    // another view. Views that would be slow to compile are assumed to read internal tables.
    private HashSet<string> FindViewsOfOwn(
        SqliteConnection connection,
        IReadOnlyList<SchemaObject> objects,
        SchemaCosts costs
    )
    {
        List<(SchemaObject View, SqlWords Words)> others =
        [
            .. objects
                .Where(static schemaObject => schemaObject.Type[0] == (byte)'v')
                .Select(static schemaObject => (schemaObject, new SqlWords(schemaObject.Sql))),
        ];
        var suspects = new List<SchemaObject>();
        Take(static (view, _) => OwnNames.AreIn(view.Sql));
        for (int i = 0; i < suspects.Count; i++)
        {
            string name = NameOf(suspects[i]);
            Take((_, words) => words.Has(name));
        }

        long work = 0;
        var found = new HashSet<string>(StringComparer.Ordinal);
        foreach (SchemaObject view in suspects)
        {
            work += costs.Of(view.Name).Work;
            if (work > ViewWorkMax || OpensInternalTables(connection, NameOf(view)))
            {
                found.Add(NameOf(view));
            }
        }

        return found;

        void Take(Func<SchemaObject, SqlWords, bool> isSuspect)
        {
            suspects.AddRange(others.Where(each => isSuspect(each.View, each.Words)).Select(static each => each.View));
            others.RemoveAll(each => isSuspect(each.View, each.Words));
        }
    }

    private bool OpensInternalTables(SqliteConnection connection, string view)
    {
        int code = OpenedTables.TryFind(
            connection,
            Encoding.UTF8.GetBytes($"SELECT * FROM main.{TableShape.Quoted(view)}"),
            this,
            out OpenedTables? opened
        );

        // A node-local error, such as a query timeout, reveals nothing about the view. Throw, because later queries
        // rely on this result.
        return ErrorClass.IsNodeLocal(code) ? throw connection.Failed(code) : code == ResultCode.Ok && opened!.HasOwn;
    }

    private static HashSet<string> Copy(HashSet<string>? names) =>
        new(names ?? Enumerable.Empty<string>(), StringComparer.Ordinal);

    private static string NameOf(SchemaObject schemaObject) =>
        NameText.Fold(Encoding.UTF8.GetString(schemaObject.Name));
}
