using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Makes a statement that copies a table fail if a double-quoted source column doesn't exist.</summary>
/// <remarks>
/// SQLite reads such a name as a string (https://sqlite.org/quirks.html#dblquote), so a table rebuild would store the
/// name in every row. A local libSQL file rejects all such strings (<c>DQS=0</c>), but applications of a server may
/// rely on them. So this class finds the names that are meant as columns, and puts them in backticks, which never
/// enclose a string. The text is changed before it is replicated, so all members agree on the result.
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

    // The table that the statement drops or renames, if any.
    private string? Removed =>
        !Is(1, "TABLE"u8) ? null
        : Is(0, "DROP"u8) ? TableAt(Is(2, "IF"u8) ? 4 : 2)
        : Is(0, "ALTER"u8) && Level(0).Any(at => Is(at, "RENAME"u8) && Is(at + 1, "TO"u8)) ? TableAt(2)
        : null;

    private IEnumerable<string> Sources =>
        Enumerable
            .Range(0, _tokens.Count)
            .Where(at => IsFrom(at) || Is(at, "JOIN"u8))
            .Select(at => TableAt(at + 1))
            .OfType<string>();

    private int AfterTable => _table + (Is(_table + 1, "AS"u8) ? 3 : 1);

    /// <summary>
    /// Puts backticks around the columns that <c>INSERT … SELECT</c> and <c>CREATE TABLE … AS</c> copy.
    /// </summary>
    /// <param name="statements">The statements of one script or batch, one per item.</param>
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

        Dictionary<string, int> removedAt = [with(StringComparer.Ordinal)];
        foreach ((int at, SqlStatement statement) in statements.Index())
        {
            if (Read(statement)?.Removed is { } removed)
            {
                removedAt[removed] = at;
            }
        }

        SqlStatement[] result = [.. statements];
        Dictionary<string, string[]> tables = [with(StringComparer.Ordinal)];
        foreach ((int at, SqlStatement statement) in statements.Index())
        {
            if (Read(statement) is not { _table: > 0 } copy)
            {
                continue;
            }

            string table = copy.FoldedNameAt(copy._table);
            if (copy.Is(0, "CREATE"u8))
            {
                tables[table] = copy.ReadNames(copy._table + 1);
            }

            // The table is looked up only if its columns can make a difference.
            string[] listed = copy.ReadNames(copy.AfterTable);
            bool isRebuild = copy.Sources.Any(source => removedAt.GetValueOrDefault(source) > at);
            if (copy.Find(listed, isRebuild) && !copy.Is(0, "CREATE"u8))
            {
                if (!tables.TryGetValue(table, out string[]? columns))
                {
                    SqlDescription description = await describe(new SqlStatement($"SELECT * FROM {Quote(table)}"));
                    columns = description.Failure is { Code: not ResultCode.Error }
                        ? listed
                        : tables[table] = [.. description.Columns.Select(static each => NameText.Fold(each.Name))];
                }

                // A rebuild's new table is unknown, or still has the old columns, until the transaction commits.
                isRebuild |= listed.Except([.. columns, "rowid", "_rowid_", "oid"], StringComparer.Ordinal).Any();
                copy.Find(listed.Length > 0 ? listed : columns, isRebuild);
            }

            result[at] = copy._columns.Count > 0 ? statement with { Sql = copy.Requote() } : statement;
        }

        return result;
    }

    private static CopiedColumns? Read(SqlStatement statement) =>
        statement.Sql.Length > StatementLengthMax ? null : new CopiedColumns(statement.Sql);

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

    // Returns whether the result may depend on the definition of the target table.
    private bool Find(string[] targets, bool isRebuild)
    {
        _columns.Clear();

        // Tools that generate migrations quote every name, and put strings in single quotes.
        isRebuild |= Is(AfterTable, "("u8) && Level(AfterTable + 1).All(at => Is(at, ","u8) || IsQuoted(at));
        bool isUndecided = ReadQuery(_table, Is(0, "CREATE"u8) ? null : targets, isRebuild);

        // Subqueries that supply rows, and common table expressions without a column list.
        for (int at = 0; at < _tokens.Count; at++)
        {
            if (Is(at + 1, "("u8) && (IsFrom(at) || Is(at, "JOIN"u8) || (Is(at, "AS"u8) && !Is(at - 1, ")"u8))))
            {
                isUndecided |= ReadQuery(at + 2, targets: null, isRebuild);
            }
        }

        return isUndecided;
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
    // the query names them. Returns the same as Find.
    private bool ReadQuery(int start, string?[]? targets, bool isRebuild)
    {
        bool isUndecided = false;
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

            // More results than targets also indicate an uncommitted table.
            bool isCopy = isRebuild || (!namesTargets && targets.Length < results.Count);
            foreach ((int at, ResultColumn result) in results.Index())
            {
                // An expression without an alias is named after its text, which therefore must not change.
                if ((fillsNamesake[at] || (isCopy && result.IsPlain)) && !(namesTargets && result.Name is null))
                {
                    _columns.Add(result.Quoted!.Value);
                }

                isUndecided |= result.Quoted is { } name && (targets.Length == 0 || !_columns.Contains(name));
            }
        }

        return isUndecided;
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

        bool isQuoted = IsQuoted(at) && !Is(at + 1, "."u8) && !Is(at + 1, "||"u8);
        bool hasAlias = end - start > 2 && Is(end - 2, "AS"u8);
        bool isBare = end - start <= (hasAlias ? 3 : 2) && IsName(start);
        bool isConverted =
            at > start && Enumerable.Range(start, at - start).All(each => Is(each, "("u8) || IsConversion(each));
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

    private bool IsQuoted(int at) => IsName(at) && _sql.Span[_tokens[at].Start] == '"';

    // These functions are pointless on a constant, unlike date("now").
    private bool IsConversion(int at) =>
        IsName(at)
        && FoldedNameAt(at) is "cast" or "coalesce" or "ifnull" or "nullif" or "lower" or "upper" or "trim" or "round";

    private string? TableAt(int at)
    {
        at += Is(at + 1, "."u8) ? 2 : 0;
        return at < _tokens.Count && IsName(at) ? FoldedNameAt(at) : null;
    }

    private string NameAt(int at) =>
        NameText.Of(SqlTokenReader.NameOf(_sql.Span.Slice(_tokens[at].Start, _tokens[at].Length)));

    private string FoldedNameAt(int at) => NameText.Fold(NameAt(at));

    /// <summary>One expression of a <c>SELECT</c> list.</summary>
    /// <param name="Quoted">The token of the first operand, if that is an unqualified name in double quotes.</param>
    /// <param name="IsPlain">Whether the result is that operand, at most with conversions.</param>
    /// <param name="Name">The case-folded name of the result, or null for an expression without an alias.</param>
    private readonly record struct ResultColumn(int? Quoted, bool IsPlain, string? Name);
}
