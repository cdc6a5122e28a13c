using System.Buffers;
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
    private const int StatementBytesMax = 1 << 20;

    private readonly ReadOnlyMemory<byte> _sql;
    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly SortedSet<int> _columns = [];

    private CopiedColumns(ReadOnlyMemory<byte> statement)
    {
        _sql = statement;
        _tokens.Read(statement.Span);
    }

    /// <summary>
    /// Puts backticks around the columns that <c>INSERT … SELECT</c> and <c>CREATE TABLE … AS</c> copy.
    /// </summary>
    /// <param name="sql">Any number of statements.</param>
    internal static ReadOnlyMemory<byte> Requote(ReadOnlyMemory<byte> sql)
    {
        if (!MayCopy(sql.Span))
        {
            return sql;
        }

        var output = new ArrayBufferWriter<byte>();
        int written = 0;
        for (int at = 0; at < sql.Length; )
        {
            ReadOnlyMemory<byte> statement = sql.Slice(at, StatementEnd.Find(sql.Span[at..], out _));
            if (statement.Length <= StatementBytesMax && MayCopy(statement.Span))
            {
                foreach ((SqlToken token, string name) in new CopiedColumns(statement).Find())
                {
                    output.Write(sql.Span[written..(at + token.Start)]);

                    // The space keeps an adjacent alias in backticks from becoming part of the name.
                    written = at + token.Start + token.Length;
                    string gap = sql.Span[written..] is [(byte)'`', ..] ? " " : "";
                    output.Write(NameText.Bytes($"`{name.Replace("`", "``", StringComparison.Ordinal)}`{gap}"));
                }
            }

            at += statement.Length;
        }

        if (written == 0)
        {
            return sql;
        }

        output.Write(sql.Span[written..]);
        return output.WrittenMemory;
    }

    private static bool MayCopy(ReadOnlySpan<byte> sql) =>
        sql.Contains((byte)'"')
        && SqlText.Contains(sql, "select"u8)
        && (SqlText.Contains(sql, "into"u8) || SqlText.Contains(sql, "table"u8));

    private IEnumerable<(SqlToken Token, string Name)> Find()
    {
        if (Is(0, "CREATE"u8) && Is(Is(1, "TEMP"u8) || Is(1, "TEMPORARY"u8) ? 2 : 1, "TABLE"u8))
        {
            ReadQuery(0, targets: null);
        }
        else if (!TryReadInsert())
        {
            return [];
        }

        // Subqueries that supply rows, and common table expressions without a column list.
        for (int at = 0; at < _tokens.Count; at++)
        {
            if (Is(at + 1, "("u8) && (IsFrom(at) || Is(at, "JOIN"u8) || (Is(at, "AS"u8) && !Is(at - 1, ")"u8))))
            {
                ReadQuery(at + 2, targets: null);
            }
        }

        return _columns.Select(at => (_tokens[at], NameAt(at)));
    }

    private bool TryReadInsert()
    {
        int at = Level(0).FirstOrDefault(each => Is(each, "INTO"u8));
        if (at == 0 || !(Is(0, "INSERT"u8) || Is(0, "REPLACE"u8) || Is(0, "WITH"u8)))
        {
            return false;
        }

        at += Is(at + 2, "."u8) ? 4 : 2;
        at += Is(at, "AS"u8) ? 2 : 0;
        ReadQuery(at, Is(at, "("u8) ? [.. Level(at + 1).Where(IsName).Select(FoldedNameAt)] : []);
        return true;
    }

    // The targets are the columns that receive the results: empty if the statement doesn't list them, and null if the
    // first SELECT of the query names them.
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

            bool[] fillsNamesake =
            [
                .. results.Select(
                    (result, at) =>
                        result.Quoted is { } quoted && FoldedNameAt(quoted) == targets.ElementAtOrDefault(at)
                ),
            ];

            // A rebuild may also rename a column, or rely on the order of the columns.
            bool isCopy =
                targets.Length == 0
                    ? results.Count > 1
                    : fillsNamesake.Contains(true) && results.TrueForAll(static result => result.IsPlain);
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
