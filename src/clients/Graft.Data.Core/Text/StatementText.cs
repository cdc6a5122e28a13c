using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>One statement of a command's SQL text, with the names of its parameters.</summary>
internal sealed class StatementText
{
    private const int CachedLengthMax = 2048;

    // SQLite looks up each name with a linear search, so compiling many names takes quadratic time.
    private const int NamesMax = 256;

    // Applications create a command for each execution, mostly with the same few texts. The text's hash selects a slot.
    private static readonly Parsed?[] Recent = new Parsed?[512];

    private readonly HashSet<string>? _sharedNames;

    private StatementText(ReadOnlySpan<byte> sql, string? whole)
    {
        Info = StatementInfo.Of(sql);
        var numbers = new OrderedDictionary<string, int>(StringComparer.Ordinal);
        var tokens = new SqlCursor(sql);
        bool needsNames = false;
        bool followsDistinct = false;

        // The depth of the outermost list of result columns that contains the token.
        int? listDepth = null;
        while (tokens.Next())
        {
            if (tokens.Is("RETURNING"u8) || (!Info.ChangesRows && tokens.Is("SELECT"u8)))
            {
                listDepth ??= tokens.Depth;
            }
            else if (tokens.Depth < listDepth || (tokens.Depth == listDepth && !followsDistinct && tokens.Is("FROM"u8)))
            {
                listDepth = null;
            }
            else if (tokens.Kind == SqlTokenKind.Parameter)
            {
                // A result column may be named after a parameter.
                needsNames |= listDepth is not null || tokens.Text[0] == '?';
                numbers.TryAdd(Encoding.UTF8.GetString(tokens.Text), numbers.Count + 1);
            }

            // In a write, such a column of a subquery can only be used through its quoted name.
            needsNames |= tokens.Kind == SqlTokenKind.Name && tokens.Text.ContainsAny("@:$"u8);
            followsDistinct = tokens.Is("DISTINCT"u8);
        }

        Parameters = [.. numbers.Keys];
        BareNames = [.. Parameters.Select(static name => name[1..])];
        BindingOrder = [.. Enumerable.Range(0, Parameters.Count).OrderBy(index => NumberOf(Parameters[index]))];
        _sharedNames = Parameters.Any(name => name[0] != Parameters[0][0])
            ? BareNames
                .CountBy(static name => name, StringComparer.Ordinal)
                .Where(static each => each.Value > 1)
                .Select(static each => each.Key)
                .ToHashSet(StringComparer.Ordinal)
            : null;
        IsNumbered = !needsNames && numbers.Count > (whole is null && Info.ChangesRows ? 0 : NamesMax);
        Sql = IsNumbered ? NumberParameters(sql, numbers).TrimEnd() : whole ?? Encoding.UTF8.GetString(sql).TrimEnd();
        MayReadRowId = Sql.Contains("last_insert_rowid", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// The statement, without its semicolon. A command's only statement keeps the whole original text, including any
    /// semicolon and comments, unless it <see cref="IsNumbered"/>.
    /// </summary>
    internal string Sql { get; }

    internal StatementInfo Info { get; }

    /// <summary>False if the statement certainly doesn't call <c>last_insert_rowid()</c>.</summary>
    internal bool MayReadRowId { get; }

    /// <summary>
    /// Whether the statement starts with <c>EXPLAIN</c>, in which case parameter values are optional.
    /// </summary>
    internal bool IsExplain => Info.Keyword == "EXPLAIN";

    /// <summary>The distinct parameter names, including their prefixes.</summary>
    internal IReadOnlyList<string> Parameters { get; }

    /// <summary>The <see cref="Parameters"/> without their prefixes.</summary>
    internal string[] BareNames { get; }

    /// <summary>The indexes of <see cref="Parameters"/>, sorted by <see cref="NumberOf"/>.</summary>
    internal int[] BindingOrder { get; }

    /// <summary>Whether the parameters were made positional, in the order of <see cref="Parameters"/>.</summary>
    internal bool IsNumbered { get; }

    /// <summary>Returns whether several parameters differ only in the prefix before a name.</summary>
    internal bool IsShared(string bareName) => _sharedNames?.Contains(bareName) == true;

    /// <summary>Returns the number of a parameter such as <c>?2</c>, or zero for a named parameter.</summary>
    internal static int NumberOf(string name) =>
        name[0] == '?' && int.TryParse(name.AsSpan(1), CultureInfo.InvariantCulture, out int number) ? number : 0;

    /// <summary>Splits SQL text into statements. Whitespace and comments alone do not form a statement.</summary>
    internal static IReadOnlyList<StatementText> Split(string sql)
    {
        if (sql.Length > CachedLengthMax)
        {
            return Parse(sql);
        }

        ref Parsed? slot = ref Recent[sql.GetHashCode(StringComparison.Ordinal) & (Recent.Length - 1)];
        Parsed? parsed = slot;
        if (parsed?.Sql != sql)
        {
            slot = parsed = new Parsed(sql, Parse(sql));
        }

        return parsed.Statements;
    }

    private static StatementText[] Parse(string sql)
    {
        // The final line break tells a terminating semicolon from one at the end of an unterminated literal.
        byte[] text = Encoding.UTF8.GetBytes(sql.TrimEnd('\0') + "\n");
        var ranges = new List<Range>(1);
        for (int at = 0; at < text.Length; )
        {
            var tokens = new SqlCursor(text.AsSpan(at));
            int end = at + StatementEnd.Find(text.AsSpan(at), out _);
            if (tokens.NextStatement())
            {
                ranges.Add((at + tokens.Start)..(end - 1));
            }

            at = end;
        }

        return [.. ranges.Select(range => new StatementText(text.AsSpan(range), ranges.Count == 1 ? sql : null))];
    }

    // Applications that write many rows in one command give each row's parameters distinct names. Numbering them makes
    // the statements identical, so the nodes compile them once.
    private static string NumberParameters(ReadOnlySpan<byte> sql, OrderedDictionary<string, int> numbers)
    {
        var text = new StringBuilder(sql.Length);
        var tokens = new SqlCursor(sql);
        (int copied, int highest) = (0, 0);
        while (tokens.Next())
        {
            if (tokens.Kind == SqlTokenKind.Parameter)
            {
                // A bare question mark gets the next number, and unlike ?1, has no name that SQLite would search.
                int number = numbers[Encoding.UTF8.GetString(tokens.Text)];
                text.Append(Encoding.UTF8.GetString(sql[copied..tokens.Start])).Append('?');
                if (number <= highest || numbers.Count <= NamesMax)
                {
                    text.Append(CultureInfo.InvariantCulture, $"{number}");
                }

                (copied, highest) = (tokens.End, Math.Max(highest, number));
            }
        }

        return text.Append(Encoding.UTF8.GetString(sql[copied..])).ToString();
    }

    private sealed record Parsed(string Sql, StatementText[] Statements);
}
