using System.Collections.Concurrent;

namespace Graft.Sqlite;

/// <summary>The functions, modules and collations that a node has without extensions, in lower case.</summary>
internal sealed class BuiltInNames
{
    /// <summary>Lists the functions and modules of a connection.</summary>
    internal const string Query =
        "SELECT lower(name) FROM temp.pragma_function_list UNION SELECT lower(name) FROM temp.pragma_module_list";

    private const string CollationQuery = "SELECT lower(name) FROM temp.pragma_collation_list";

    private static readonly ConcurrentDictionary<SqliteLibrary, BuiltInNames> Known = new();

    // These are registered on first use or only on some connections, or are translated before SQLite sees them.
    private readonly HashSet<string> _names = new(StringComparer.Ordinal)
    {
        "json_each",
        "json_tree",
        "jsonb_each",
        "jsonb_tree",
        "graft_id",
        "libsql_vector_idx",
        "uuid4",
        "uuid7",
        "gen_random_uuid",
    };

    private readonly List<string> _collations;

    private BuiltInNames(SqliteLibrary library)
    {
        SqliteConnection connection = SqliteConnection.OpenInMemory(library);
        using var functions = new MeteredFunctions(
            connection,
            SqliteConnection.OpenInMemory(library),
            SqlErrors.Standard,
            isQuery: true,
            marksSubtypes: true
        );
        using (connection)
        {
            functions.Vectors = new VectorSearch(connection);
            DjangoFunctions.Register(connection);
            _names.UnionWith(TableShape.Column(connection, Query));
            _collations = TableShape.Column(connection, CollationQuery);
        }
    }

    internal static BuiltInNames Of(SqliteLibrary library) => Known.GetOrAdd(library, static each => new(each));

    internal bool Has(string name) => _names.Contains(name) || name.StartsWith("pragma_", StringComparison.Ordinal);

    internal bool Has(SchemaNeed need) =>
        need.Kind == SchemaNeed.Collation ? _collations.Contains(need.Name) : Has(need.Name);

    /// <summary>Whether an extension's function of this name is excluded.</summary>
    /// <remarks>
    /// Earlier rule sets lack the <see cref="DjangoFunctions"/>, so an index may depend on an extension's version.
    /// </remarks>
    internal bool IsReserved(string name) => Has(name) && !DjangoFunctions.Has(name);

    /// <summary>Returns what a database's schema needs beyond the built-in names.</summary>
    internal static List<SchemaNeed> FindOtherNeeds(SqliteConnection database) =>
        SchemaNeeds.Find(database, need => Of(database.Library).Has(need));
}
