using System.Text;

namespace Graft.Sqlite;

/// <summary>Rewrites a <c>CREATE TRIGGER</c> statement so that the trigger changes no ordinary table.</summary>
/// <remarks>
/// All texts are raw (<see cref="RawText"/>). The grammar is at https://sqlite.org/lang_createtrigger.html. Inside a
/// trigger, a write has no <c>WITH</c> clause, and its target has no schema name.
/// </remarks>
internal sealed class TriggerText
{
    private readonly string _sql;
    private readonly List<SqlToken> _tokens = [];

    private TriggerText(string sql)
    {
        _sql = sql;
        byte[] bytes = Encoding.Latin1.GetBytes(sql);
        for (int at = 0, end; at < bytes.Length; at = end)
        {
            end = SqlTokenReader.EndOf(bytes, at, out SqlTokenKind kind);
            if (kind != SqlTokenKind.Blank)
            {
                _tokens.Add(new SqlToken(at, end - at, -1, kind));
            }
        }
    }

    /// <summary>
    /// Keeps the statements that only check (<c>SELECT RAISE(…)</c>) or that maintain a virtual table, such as a
    /// full-text index. <c>RAISE(FAIL)</c> and <c>RAISE(ROLLBACK)</c> become <c>RAISE(ABORT)</c>, which undoes exactly
    /// one statement.
    /// </summary>
    /// <param name="sql">The trigger's SQL, as stored in the schema.</param>
    /// <param name="virtualTables">The names of the virtual tables, folded with <see cref="RawText.Key"/>.</param>
    /// <param name="stale">
    /// The folded names of the tables and functions whose contents or results depend on removed statements. A write to
    /// a virtual table that uses one of them is removed too.
    /// </param>
    /// <param name="hasWrites">Whether a statement was removed.</param>
    /// <returns>The new statement; <paramref name="sql"/> if nothing changes; null if nothing remains.</returns>
    internal static string? WithoutWrites(
        string sql,
        IReadOnlySet<string> virtualTables,
        IReadOnlySet<string> stale,
        out bool hasWrites
    )
    {
        var text = new TriggerText(sql);
        int begin = text.FindBegin();
        var body = new StringBuilder();
        hasWrites = begin < 0;
        for (int first = begin + 1, at = first; begin >= 0 && at < text._tokens.Count; at++)
        {
            if (text._tokens[at].Kind != SqlTokenKind.Semicolon)
            {
                continue;
            }

            if (text.IsQuery(first) || (virtualTables.Contains(text.TargetOf(first)) && !text.Uses(first, at, stale)))
            {
                body.Append(' ').Append(text.Copy(first, at));
            }
            else
            {
                hasWrites = true;
            }

            first = at + 1;
        }

        return !hasWrites && !Enumerable.Range(0, text._tokens.Count).Any(text.IsOtherRaise) ? sql
            : body.Length == 0 ? null
            : $"{text.Copy(0, begin)}{body} END";
    }

    /// <summary>Returns the folded names of the tables that a trigger writes.</summary>
    internal static IEnumerable<string> TargetsOf(string sql)
    {
        var text = new TriggerText(sql);
        int begin = text.FindBegin();
        for (int first = begin + 1, at = first; begin >= 0 && at < text._tokens.Count; at++)
        {
            if (text._tokens[at].Kind == SqlTokenKind.Semicolon)
            {
                if (!text.IsQuery(first))
                {
                    yield return text.TargetOf(first);
                }

                first = at + 1;
            }
        }
    }

    // BEGIN can also be the name of the trigger, the table or a column. Only the keyword comes after ON and is followed
    // by a statement.
    private int FindBegin()
    {
        bool isAfterOn = false;
        for (int at = 0; at < _tokens.Count; at++)
        {
            isAfterOn |= Is(at, "ON");
            if (
                isAfterOn
                && Is(at, "BEGIN")
                && (
                    IsQuery(at + 1)
                    || Is(at + 1, "INSERT")
                    || Is(at + 1, "REPLACE")
                    || Is(at + 1, "UPDATE")
                    || Is(at + 1, "DELETE")
                )
            )
            {
                return at;
            }
        }

        return -1;
    }

    private bool IsQuery(int at) => Is(at, "SELECT") || Is(at, "VALUES") || Is(at, "WITH");

    // INSERT [OR …] INTO name, REPLACE INTO name, DELETE FROM name, UPDATE [OR …] name
    private string TargetOf(int first) => NameAt(first + (Is(first + 1, "OR") ? 3 : 1) + (Is(first, "UPDATE") ? 0 : 1));

    private bool Uses(int first, int end, IReadOnlySet<string> names) =>
        Enumerable.Range(first, end - first).Any(at => !Is(at - 1, ".") && names.Contains(NameAt(at)));

    private string NameAt(int at)
    {
        byte[] token = Encoding.Latin1.GetBytes(_sql, _tokens[at].Start, _tokens[at].Length);
        return RawText.Key(Encoding.Latin1.GetString(SqlTokenReader.NameOf(token)));
    }

    private bool IsOtherRaise(int at) => (Is(at, "FAIL") || Is(at, "ROLLBACK")) && Is(at - 2, "RAISE");

    // Includes the last token.
    private string Copy(int first, int last)
    {
        var copy = new StringBuilder();
        int from = _tokens[first].Start;
        for (int at = first; at <= last; at++)
        {
            if (IsOtherRaise(at))
            {
                copy.Append(_sql, from, _tokens[at].Start - from).Append("ABORT");
                from = _tokens[at].Start + _tokens[at].Length;
            }
        }

        return copy.Append(_sql, from, _tokens[last].Start + _tokens[last].Length - from).ToString();
    }

    private bool Is(int at, string word) =>
        at >= 0
        && at < _tokens.Count
        && Ascii.EqualsIgnoreCase(_sql.AsSpan(_tokens[at].Start, _tokens[at].Length), word);
}
