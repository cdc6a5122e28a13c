namespace Graft.Sqlite;

/// <summary>
/// Rewrites a schema statement for a subscriber who may read its table, but not <c>sqlite_master</c>. The result keeps
/// what a copy of the rows needs and <c>PRAGMA table_xinfo</c> shows: the columns, their types, the primary key, and
/// the default value of an added column.
/// </summary>
/// <remarks>
/// Only recognized clauses are copied, so unknown syntax is withheld. SQLite has accepted every statement, which
/// therefore follows https://sqlite.org/lang_createtable.html or https://sqlite.org/lang_altertable.html.
/// </remarks>
internal sealed class SchemaRedactor
{
    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly byte[] _sql;

    private SchemaRedactor(ReadOnlySpan<byte> sql) => _tokens.Read(_sql = sql.ToArray());

    /// <summary>Returns the statement that the subscriber receives; empty if it is withheld.</summary>
    internal static byte[] Redact(ReadOnlySpan<byte> sql, AccountRights rights) =>
        NameText.Bytes(new SchemaRedactor(sql).Statement(rights));

    private string Statement(AccountRights rights)
    {
        if (Keyword(1) != "table")
        {
            return "";
        }

        // The subscriber lacks a virtual table, whose definition was withheld.
        int name = Text(3) == "." ? 4 : 2;
        (string alter, string drop) = ($"ALTER TABLE {Text(name)}", $"DROP TABLE IF EXISTS {Text(name)}");
        int column = name + (Keyword(name + 2) == "column" ? 3 : 2);
        return (Keyword(0), Keyword(name + 1), Keyword(name + 2)) switch
        {
            ("create", "(", _) => $"CREATE TABLE {Text(name)}{Definition(name + 1)}",
            ("drop", _, _) => drop,
            ("alter", "rename", "to") when !rights.May(TableAccess.Read, Name(name + 3)) => drop,
            ("alter", _, _) when IsTableConstraint(name + 2) => "",
            ("alter", "rename" or "drop", _) => $"{alter} {Join(name + 1, _tokens.Count)}",
            ("alter", "add", _) => $"{alter} ADD COLUMN {Column(column, _tokens.Count, keepsDefault: true)}",
            _ => "",
        };
    }

    private string Definition(int open)
    {
        int close = Next(open) - 1;
        List<string> items = [];
        int at = open + 1;
        while (at < close && !IsTableConstraint(at))
        {
            int end = Find(at, close, static word => word == ",");
            items.Add(Column(at, end, keepsDefault: false));
            at = end + 1;
        }

        // Table constraints need no commas between them.
        int key = Find(at, close, static word => word == "primary");
        if (key < close)
        {
            items.Add(Join(key, Next(key + 2)));
        }

        // STRICT and WITHOUT ROWID follow the parenthesis.
        return $"({string.Join(", ", items)}) {Join(close + 1, _tokens.Count)}".TrimEnd(' ');
    }

    // A generated column becomes an ordinary one. The stream has its values if they are stored.
    private string Column(int start, int end, bool keepsDefault)
    {
        int at = Find(start + 1, end, EndsType);
        bool isGenerated = at - 2 > start && (Keyword(at - 2), Keyword(at - 1)) is ("generated", "always");
        List<string> clauses = [Join(start, isGenerated ? at - 2 : at)];
        for (; at < end; at = Next(at))
        {
            if (Keyword(at) == "primary")
            {
                // With DESC, an INTEGER key isn't the rowid.
                clauses.Add(Join(at, at + (Keyword(at + 2) == "desc" ? 3 : 2)));
            }
            else if (keepsDefault && Keyword(at) == "default" && Keyword(at - 1) != "set")
            {
                clauses.Add(Join(at, Next(Text(at + 1) is "+" or "-" ? at + 2 : at + 1)));
            }
        }

        return string.Join(' ', clauses);
    }

    private static bool EndsType(string word) =>
        word
            is "constraint"
                or "primary"
                or "not"
                or "null"
                or "unique"
                or "check"
                or "default"
                or "collate"
                or "references"
                or "deferrable"
                or "as";

    private bool IsTableConstraint(int at) =>
        Keyword(at) is "constraint" or "primary" or "unique" or "check" or "foreign";

    // Skips the contents of parentheses.
    private int Next(int at) => Math.Max(at, at < _tokens.Count ? _tokens[at].Partner : at) + 1;

    private int Find(int at, int end, Func<string, bool> matches)
    {
        while (at < end && !matches(Keyword(at)))
        {
            at = Next(at);
        }

        return at;
    }

    // Replaces whitespace and comments with one space.
    private string Join(int start, int end) =>
        string.Concat(
            from at in Enumerable.Range(start, Math.Min(end, _tokens.Count) - start)
            let hasGap = at > start && _tokens[at - 1].Start + _tokens[at - 1].Length < _tokens[at].Start
            select hasGap ? $" {Text(at)}" : Text(at)
        );

    private ReadOnlySpan<byte> Bytes(int at) =>
        at < _tokens.Count ? _sql.AsSpan(_tokens[at].Start, _tokens[at].Length) : default;

    private string Text(int at) => NameText.Of(Bytes(at));

    private string Keyword(int at) => NameText.Fold(Text(at));

    private string Name(int at) => NameText.Of(SqlTokenReader.NameOf(Bytes(at)));
}
