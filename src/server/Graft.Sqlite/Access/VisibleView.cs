using System.Text;

namespace Graft.Sqlite;

/// <summary>A view that may expose the schema, directly or through another view.</summary>
/// <param name="Name">The view's name.</param>
/// <param name="Sql">
/// The definition as stored in the schema: <c>CREATE VIEW name(columns) AS SELECT …</c> (<c>sqlite3EndTable</c> in
/// build.c).
/// </param>
/// <param name="Select">The offset in the SQL of the query's first token, usually SELECT.</param>
/// <param name="Words">The words of the SQL.</param>
internal sealed record VisibleView(string Name, byte[] Sql, int Select, SqlWords Words)
{
    /// <summary>The index of the token that holds the view's name.</summary>
    internal const int NameAt = 2;

    /// <summary>The name, folded for comparison.</summary>
    internal string Folded { get; } = NameText.Fold(Name);

    /// <summary>Finds all views that may expose the schema. Most schemas have none.</summary>
    internal static IReadOnlyList<VisibleView> FindAll(IReadOnlyList<SchemaObject> objects)
    {
        if (
            !objects.Any(static schemaObject =>
                schemaObject.Type[0] == (byte)'v' && VisibleSchema.IsNamedIn(schemaObject.Sql)
            )
        )
        {
            return [];
        }

        List<VisibleView> others =
        [
            .. objects
                .Where(static schemaObject => schemaObject.Type[0] == (byte)'v')
                .Select(Read)
                .OfType<VisibleView>(),
        ];
        var found = new List<VisibleView>();
        Take(static view => VisibleSchema.IsNamedIn(view.Sql));
        for (int i = 0; i < found.Count; i++)
        {
            string name = found[i].Folded;
            Take(view => view.Words.Has(name));
        }

        return found;

        void Take(Predicate<VisibleView> isFound)
        {
            found.AddRange(others.FindAll(isFound));
            others.RemoveAll(isFound);
        }
    }

    private static VisibleView? Read(SchemaObject view)
    {
        var tokens = new SqlTokens();
        tokens.Read(view.Sql);
        int at = NameAt + 1;
        at = tokens.Is(view.Sql, at, "("u8) ? tokens[at].Partner + 1 : at;
        return
            tokens.Is(view.Sql, at, "AS"u8) && at + 1 < tokens.Count && !VisibleSchema.CallsTableMain(view.Sql, tokens)
            ? new VisibleView(
                Encoding.UTF8.GetString(view.Name),
                view.Sql,
                tokens[at + 1].Start,
                new SqlWords(view.Sql)
            )
            : null;
    }
}
