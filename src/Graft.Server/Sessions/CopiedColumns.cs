using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Makes a statement that copies a table fail if a double-quoted source column doesn't exist.</summary>
/// <remarks>
/// SQLite reads such a name as a string (https://sqlite.org/quirks.html#dblquote), so a table rebuild would store the
/// name in every row. A name in backticks is never a string, so this class changes the quotes. Disabling
/// <c>SQLITE_DBCONFIG_DQS_DML</c> instead would also break the strings in conditions, views and triggers. The text is
/// changed before it is replicated, so all members agree on the result, whatever their version.
/// </remarks>
internal sealed class CopiedColumns
{
    // Limits the memory for tokens. A longer statement consists of literal values, and isn't a copy.
    private const int StatementLengthMax = 1 << 20;

    private readonly ReadOnlyMemory<byte> _sql;
    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly SortedSet<int> _columns = [];

    // The position of the name of the table that the statement creates or fills, or zero if there is none.
    private readonly int _table;

    private CopiedColumns(string statement)
    {
        _sql = Encoding.UTF8.GetBytes(statement);
        _tokens.Read(_sql.Span);
        int at = 0;
        if (Is(0, "CREATE"u8))
        {
            at = Is(1, "TEMP"u8) || Is(1, "TEMPORARY"u8) ? 2 : 1;
            at = Is(at, "TABLE"u8) ? at + (Is(at + 1, "IF"u8) ? 3 : 0) : 0;
        }
        else if (Is(0, "INSERT"u8) || Is(0, "REPLACE"u8) || Is(0, "WITH"u8))
        {
            at = Level(0).FirstOrDefault(each => Is(each, "INTO"u8));
        }

        int name = at + (Is(at + 2, "."u8) ? 3 : 1);
        _table = at > 0 && name < _tokens.Count && IsName(name) ? name : 0;
    }

    private int AfterTable => _table + (Is(_table + 1, "AS"u8) ? 3 : 1);

    /// <summary>
    /// Puts backticks around the columns that <c>INSERT … SELECT</c> and <c>CREATE TABLE … AS</c> copy.
    /// </summary>
    /// <param name="statements">The statements of one request, one per item.</param>
    /// <param name="describe">Describes a query against the committed schema.</param>
    internal static async ValueTask<IReadOnlyList<SqlStatement>> RequoteAsync(
        IReadOnlyList<SqlStatement> statements,
        Func<SqlStatement, ValueTask<SqlDescription>> describe
    )
    {
        if (!statements.Any(static each => MayCopy(each.Sql)))
        {
            return statements;
        }

        SqlStatement[] result = [.. statements];
        Dictionary<string, string[]> tables = [];
        foreach ((int at, SqlStatement statement) in statements.Index())
        {
            if (
                statement.Sql.Length > StatementLengthMax
                || new CopiedColumns(statement.Sql) is not { _table: > 0 } copy
            )
            {
                continue;
            }

            string table = copy.FoldedNameAt(copy._table);
            if (copy.Is(0, "CREATE"u8))
            {
                tables[table] = copy.ReadNames(copy._table + 1);
            }

            copy.Find(tableColumns: []);
            if (copy._columns.Count > 0 && !copy.Is(copy.AfterTable, "("u8))
            {
                if (!tables.TryGetValue(table, out string[]? columns))
                {
                    SqlDescription description = await describe(new SqlStatement($"SELECT * FROM {Quote(table)}"));
                    tables[table] = columns = [.. description.Columns.Select(static each => NameText.Fold(each.Name))];
                }

                copy.Find(columns);
            }

            result[at] = copy._columns.Count > 0 ? statement with { Sql = copy.Requote() } : statement;
        }

        return result;
    }

    private static bool MayCopy(string sql) =>
        sql.Contains('"', StringComparison.Ordinal)
        && sql.Contains("select", StringComparison.OrdinalIgnoreCase)
        && (
            sql.Contains("into", StringComparison.OrdinalIgnoreCase)
            || sql.Contains("table", StringComparison.OrdinalIgnoreCase)
        );

    private static string Quote(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private string Requote()
    {
        var output = new StringBuilder();
        int written = 0;
        foreach (int at in _columns)
        {
            SqlToken token = _tokens[at];
            output.Append(Encoding.UTF8.GetString(_sql.Span[written..token.Start])).Append(Quote(NameAt(at)));
            written = token.Start + token.Length;

            // The space keeps an adjacent alias in backticks from becoming part of the name.
            output.Append(_sql.Span[written..] is [(byte)'`', ..] ? " " : "");
        }

        return output.Append(Encoding.UTF8.GetString(_sql.Span[written..])).ToString();
    }

    private void Find(string[] tableColumns)
    {
        _columns.Clear();
        if (Is(0, "CREATE"u8))
        {
            ReadQuery(0, targets: null);
        }
        else
        {
            ReadQuery(AfterTable, Is(AfterTable, "("u8) ? ReadNames(AfterTable) : tableColumns);
        }

        // Subqueries that supply rows, and common table expressions without a column list.
        for (int at = 0; at < _tokens.Count; at++)
        {
            if (Is(at + 1, "("u8) && (IsFrom(at) || Is(at, "JOIN"u8) || (Is(at, "AS"u8) && !Is(at - 1, ")"u8))))
            {
                ReadQuery(at + 2, targets: null);
            }
        }
    }

    // Reads the names in a parenthesized list of columns or column definitions.
    private string[] ReadNames(int open) =>
        Is(open, "("u8)
            ?
            [
                .. Level(open + 1)
                    .Where(at => (at == open + 1 || Is(at - 1, ","u8)) && IsName(at) && !IsConstraint(at))
                    .Select(FoldedNameAt),
            ]
            : [];

    private bool IsConstraint(int at) =>
        Is(at, "CONSTRAINT"u8) || Is(at, "PRIMARY"u8) || Is(at, "FOREIGN"u8) || Is(at, "UNIQUE"u8) || Is(at, "CHECK"u8);

    // The targets are the columns that receive the results: empty if they are unknown, and null if the first SELECT of
    // the query names them.
    private void ReadQuery(int start, string?[]? targets)
    {
        bool namesTargets = targets is null;
        foreach (int select in Level(start).Where(at => Is(at, "SELECT"u8)))
        {
            List<ResultColumn> results = ReadResults(select, out bool hasFrom);
            targets ??= [.. results.Select(static result => result.Name)];
            if (!hasFrom)
            {
                continue;
            }

            // Generated columns and * shift the positions.
            bool[] fillsNamesake =
            [
                .. results.Select(
                    (result, at) =>
                        result.Quoted is { } quoted
                        && (
                            targets.Length > results.Count
                                ? targets.Contains(FoldedNameAt(quoted))
                                : FoldedNameAt(quoted) == targets.ElementAtOrDefault(at)
                        )
                ),
            ];

            // A rebuild may also rename a column. Its new table is unknown, or still has the old columns, until the
            // transaction commits.
            bool isCopy =
                (!namesTargets && targets.Length < results.Count)
                || (fillsNamesake.Contains(true) && results.TrueForAll(static result => result.IsPlain));
            foreach ((int at, ResultColumn result) in results.Index())
            {
                // An expression without an alias is named after its text, which therefore must not change.
                if ((fillsNamesake[at] || (isCopy && result.IsPlain)) && !(namesTargets && result.Name is null))
                {
                    _columns.Add(result.Quoted!.Value);
                }
            }
        }
    }

    private List<ResultColumn> ReadResults(int select, out bool hasFrom)
    {
        List<ResultColumn> results = [];
        int start = select + (Is(select + 1, "DISTINCT"u8) || Is(select + 1, "ALL"u8) ? 2 : 1);
        hasFrom = false;
        foreach (int at in Level(start))
        {
            hasFrom = IsFrom(at);
            bool isLast = hasFrom || Is(at, "UNION"u8) || Is(at, "SELECT"u8);
            if (isLast || Is(at, ","u8))
            {
                results.Add(ReadResult(start, at));
                start = at + 1;
            }

            if (isLast)
            {
                break;
            }
        }

        return results;
    }

    // Only the first operand counts. Later ones are often strings, as in: role = "admin".
    private ResultColumn ReadResult(int start, int end)
    {
        int at = start;
        while (at < end && (Is(at, "("u8) || Is(at + 1, "("u8) || Is(at, "CASE"u8) || Is(at, "WHEN"u8)))
        {
            at++;
        }

        bool isQuoted = IsName(at) && _sql.Span[_tokens[at].Start] == '"' && !Is(at + 1, "."u8) && !Is(at + 1, "||"u8);
        bool hasAlias = end - start > 2 && Is(end - 2, "AS"u8);
        bool isBare = end - start <= (hasAlias ? 3 : 2) && IsName(start);
        bool isConverted = at == start + 2 && (Is(start, "CAST"u8) || Is(start, "COALESCE"u8) || Is(start, "IFNULL"u8));
        return new ResultColumn(
            isQuoted ? at : null,
            isQuoted && (isBare || isConverted),
            (hasAlias || isBare) && IsName(end - 1) && !Is(end - 1, "ISNULL"u8) && !Is(end - 1, "NOTNULL"u8)
                ? FoldedNameAt(end - 1)
                : null
        );
    }

    // Enumerates the tokens up to the enclosing parenthesis, and skips the contents of nested parentheses.
    private IEnumerable<int> Level(int start)
    {
        for (int at = start; at < _tokens.Count && !Is(at, ")"u8); at = Math.Max(at, _tokens[at].Partner) + 1)
        {
            if (Is(at, "("u8) && _tokens[at].Partner < 0)
            {
                yield break;
            }

            yield return at;
        }
    }

    private bool Is(int at, ReadOnlySpan<byte> word) => _tokens.Is(_sql.Span, at, word);

    private bool IsFrom(int at) => Is(at, "FROM"u8) && !Is(at - 1, "DISTINCT"u8);

    private bool IsName(int at) => _tokens[at].Kind is SqlTokenKind.Word or SqlTokenKind.Name or SqlTokenKind.Text;

    private string NameAt(int at) =>
        NameText.Of(SqlTokenReader.NameOf(_sql.Span.Slice(_tokens[at].Start, _tokens[at].Length)));

    private string FoldedNameAt(int at) => NameText.Fold(NameAt(at));

    /// <summary>One expression of a <c>SELECT</c> list.</summary>
    /// <param name="Quoted">The token of the first operand, if that is an unqualified name in double quotes.</param>
    /// <param name="IsPlain">Whether the result is that operand, at most with a cast or a default for NULL.</param>
    /// <param name="Name">The case-folded name of the result, or null for an expression without an alias.</param>
    private readonly record struct ResultColumn(int? Quoted, bool IsPlain, string? Name);
}
