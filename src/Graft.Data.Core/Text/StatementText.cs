using System.Buffers;
using System.Globalization;
using System.Text;

namespace Graft.Data;

/// <summary>One statement of a command's SQL text, with the properties that the client needs.</summary>
internal sealed class StatementText
{
    private static readonly SearchValues<char> ParameterPrefixes = SearchValues.Create("@$:?");

    private StatementText(string sql) => Sql = sql;

    /// <summary>
    /// The statement, without its semicolon. A command's only statement usually keeps the whole original text,
    /// including any semicolon and comments.
    /// </summary>
    internal string Sql { get; private set; }

    /// <summary>The kind of statement.</summary>
    internal StatementKind Kind { get; private init; }

    /// <summary>The first keyword, in uppercase.</summary>
    internal string Operation { get; private init; } = "";

    /// <summary>
    /// The first name after <c>FROM</c>, <c>INTO</c>, <c>UPDATE</c>, <c>TABLE</c> or <c>EXISTS</c>, which is usually a
    /// table, or empty if there is none.
    /// </summary>
    internal string Target { get; private init; } = "";

    /// <summary>
    /// Whether the statement starts with <c>EXPLAIN</c>, in which case parameter values are optional.
    /// </summary>
    internal bool IsExplain { get; private init; }

    /// <summary>Whether the statement inserts, updates or deletes rows, and so sets <c>changes()</c>.</summary>
    internal bool ChangesRows { get; private init; }

    /// <summary>Whether the statement inserts rows, and so sets <c>last_insert_rowid()</c>.</summary>
    internal bool InsertsRows { get; private init; }

    /// <summary>
    /// Whether the statement may insert several rows, each of which updates <c>last_insert_rowid()</c>.
    /// </summary>
    internal bool InsertsSeveralRows { get; private init; }

    /// <summary>The distinct parameter names, including their prefixes.</summary>
    internal IReadOnlyList<string> Parameters { get; private init; } = [];

    /// <summary>Whether the parameters have different prefixes, in which case two may differ only by prefix.</summary>
    internal bool MixesPrefixes { get; private init; }

    /// <summary>
    /// Whether the parameters were rewritten as <c>?1</c>, <c>?2</c> and so on, in the order of
    /// <see cref="Parameters"/>.
    /// </summary>
    internal bool IsNumbered { get; private set; }

    /// <summary>The calls to functions that read per-connection state.</summary>
    internal IReadOnlyList<SessionCall> SessionCalls { get; private init; } = [];

    /// <summary>Whether the statement is <c>PRAGMA foreign_keys</c>, which is per-connection state.</summary>
    internal bool IsForeignKeys { get; private init; }

    /// <summary>
    /// The value that the statement assigns to <c>foreign_keys</c>, or null if there is no assignment.
    /// </summary>
    internal bool? ForeignKeys { get; private init; }

    /// <summary>Splits SQL text into statements. Whitespace and comments alone do not form a statement.</summary>
    internal static IReadOnlyList<StatementText> Split(string sql)
    {
        var statements = new List<StatementText>(1);
        var tokens = new SqlTokens(sql);
        var next = new StatementReader();
        while (tokens.Next())
        {
            if (tokens.Is(';') && next.MayEnd)
            {
                if (!next.IsEmpty)
                {
                    statements.Add(next.Take(sql, tokens.Start));
                    next = new StatementReader();
                }

                continue;
            }

            next.Add(tokens);
        }

        if (!next.IsEmpty)
        {
            statements.Add(next.Take(sql, sql.Length));
        }

        // A single statement can use the original text, unless the statement has SessionCalls, such as changes(), whose
        // offsets are relative to the first token.
        if (statements is [{ SessionCalls.Count: 0 } only])
        {
            only.Sql = sql;
        }
        else
        {
            statements.ForEach(static each => each.NumberParameters());
        }

        return statements;
    }

    // Applications that write many rows in one command give each row's parameters distinct names. Numbering them makes
    // the statements identical, so the nodes compile them once.
    private void NumberParameters()
    {
        if (!ChangesRows || Parameters.Count == 0 || SessionCalls.Count > 0)
        {
            return;
        }

        var numbers = new Dictionary<string, int>(StringComparer.Ordinal);
        var sql = new StringBuilder(Sql.Length);
        var tokens = new SqlTokens(Sql);
        int copied = 0;
        while (tokens.Next())
        {
            // A returned column may be named after a parameter, so keep the parameter names.
            if (tokens.Is("RETURNING") && Sql.AsSpan(tokens.End).IndexOfAny(ParameterPrefixes) >= 0)
            {
                return;
            }

            if (tokens.Kind != SqlTokenKind.Parameter)
            {
                continue;
            }

            if (tokens.Text[0] == '?')
            {
                return;
            }

            string name = tokens.Text.ToString();
            if (!numbers.TryGetValue(name, out int number))
            {
                numbers[name] = number = numbers.Count + 1;
            }

            sql.Append(Sql, copied, tokens.Start - copied).Append(CultureInfo.InvariantCulture, $"?{number}");
            copied = tokens.End;
        }

        (Sql, IsNumbered) = (sql.Append(Sql, copied, Sql.Length - copied).ToString(), true);
    }

    /// <summary>Accumulates the properties of a statement as its tokens are read.</summary>
    private sealed class StatementReader
    {
        private const int WordsMax = 8;
        private const string Quotes = "'\"`[]";

        private readonly List<string> _words = [];
        private readonly List<string> _parameters = [];
        private readonly HashSet<string> _known = new(StringComparer.Ordinal);
        private readonly List<SessionCall> _calls = [];
        private int _start = -1;
        private int _depth;
        private bool _writes;
        private bool _inserts;
        private bool _isDecided;
        private bool _copiesRows;
        private bool _hasValues;
        private bool _hasSeveralRows;
        private string _target = "";
        private string _last = "";
        private string _beforeLast = "";
        private (SessionValue Value, int Start)? _call;

        internal bool IsEmpty => _start < 0;

        /// <summary>
        /// Whether a semicolon ends the statement here. A trigger contains semicolons and ends only with <c>; END;</c>.
        /// </summary>
        internal bool MayEnd => !IsTrigger || (_last == "END" && _beforeLast == ";");

        private string First => IsExplain ? "EXPLAIN" : _words.FirstOrDefault("");

        private bool IsExplain => _words is ["EXPLAIN", ..];

        private bool IsTrigger
        {
            get
            {
                int at = IsExplain ? 1 : 0;
                return _words.Count > at + 1
                    && _words[at] == "CREATE"
                    && (
                        _words[at + 1] == "TRIGGER"
                        || (
                            _words[at + 1] is "TEMP" or "TEMPORARY"
                            && _words.Count > at + 2
                            && _words[at + 2] == "TRIGGER"
                        )
                    );
            }
        }

        internal void Add(in SqlTokens token)
        {
            _start = _start < 0 ? token.Start : _start;
            string text = token.Kind switch
            {
                SqlTokenKind.Word when token.Text.Length <= 32 => token.Text.ToString().ToUpperInvariant(),
                SqlTokenKind.Quoted when First == "PRAGMA" => token.Text.Trim(Quotes).ToString().ToUpperInvariant(),
                SqlTokenKind.Other when token.Text.Length == 1 || First == "PRAGMA" => token.Text.ToString(),
                _ => "'",
            };

            _depth +=
                text == "(" ? 1
                : text == ")" ? -1
                : 0;
            if (token.Kind == SqlTokenKind.Parameter)
            {
                AddParameter(token.Text.ToString());
            }

            if (
                _target.Length == 0
                && _last is "FROM" or "INTO" or "UPDATE" or "TABLE" or "EXISTS"
                && token.Kind is SqlTokenKind.Word or SqlTokenKind.Quoted
                && text is not ("IF" or "OR")
            )
            {
                _target = token.Text.Trim(Quotes).ToString();
            }

            if (_words.Count < WordsMax)
            {
                _words.Add(text);
            }

            _copiesRows |= _depth == 0 && text == "AS" && _words.Contains("TABLE");
            _hasValues |= _depth == 0 && text == "VALUES";
            _hasSeveralRows |=
                (_depth == 0 && text == "SELECT") || (_hasValues && _depth == 1 && text == "(" && _last == ",");
            Decide(text);
            FindCall(text, token);
            (_beforeLast, _last) = (_last, text);
        }

        internal StatementText Take(string sql, int end) =>
            new(sql[_start..end].TrimEnd())
            {
                Kind = Kind(),
                Operation = First,
                Target = _target,
                IsExplain = IsExplain,
                ChangesRows = _writes || First is "INSERT" or "REPLACE" or "UPDATE" or "DELETE",
                InsertsRows = _inserts || First is "INSERT" or "REPLACE",
                InsertsSeveralRows = (_inserts || First is "INSERT" or "REPLACE") && _hasSeveralRows,
                Parameters = _parameters,
                MixesPrefixes = _parameters.Exists(name => name[0] != _parameters[0][0]),

                // Triggers, views and default values store their SQL and evaluate the function each time, so leave
                // their calls alone.
                SessionCalls =
                    First == "CREATE" && !_copiesRows
                        ? []
                        :
                        [
                            .. _calls.Select(call =>
                                call with
                                {
                                    Start = call.Start - _start,
                                    End = call.End - _start,
                                }
                            ),
                        ],
                IsForeignKeys = KeysAt() > 0,
                ForeignKeys =
                    KeysAt() is > 0 and var at && _words.Count > at + 2 && _words[at + 1] is "=" or "("
                        ? _words[at + 2] is not ("OFF" or "NO" or "FALSE" or "0")
                        : null,
            };

        private void AddParameter(string name)
        {
            if (_known.Add(name))
            {
                _parameters.Add(name);
            }
        }

        private static SessionValue? ValueOf(string name) =>
            name switch
            {
                "LAST_INSERT_ROWID" => SessionValue.LastRowId,
                "CHANGES" => SessionValue.Changes,
                "TOTAL_CHANGES" => SessionValue.TotalChanges,
                _ => null,
            };

        private StatementKind Kind() =>
            First switch
            {
                "SELECT" or "VALUES" or "EXPLAIN" => StatementKind.Read,
                "WITH" => _writes ? StatementKind.Write : StatementKind.Read,
                "PRAGMA" => StatementKind.Pragma,
                "VACUUM" => StatementKind.Vacuum,
                "BEGIN" => StatementKind.Begin,
                "COMMIT" or "END" => StatementKind.Commit,
                "ROLLBACK" when !_words.Contains("TO") => StatementKind.Rollback,
                _ => StatementKind.Write,
            };

        // After common table expressions, the first of these keywords outside parentheses determines the operation.
        private void Decide(string text)
        {
            if (
                !_isDecided
                && _depth == 0
                && _words.Count > 1
                && First == "WITH"
                && text is "SELECT" or "VALUES" or "INSERT" or "REPLACE" or "UPDATE" or "DELETE"
            )
            {
                (_isDecided, _writes) = (true, text is not ("SELECT" or "VALUES"));
                _inserts = text is "INSERT" or "REPLACE";
            }
        }

        private void FindCall(string text, in SqlTokens token)
        {
            if (token.Kind == SqlTokenKind.Word && ValueOf(text) is { } value)
            {
                _call = (value, token.Start);
            }
            else if (_call is { } call && text == ")" && _last == "(")
            {
                _calls.Add(new SessionCall(call.Value, call.Start, token.End));
                _call = null;
            }
            else if (text != "(")
            {
                _call = null;
            }
        }

        // Returns the index of the foreign_keys pragma name, after an optional schema name, or -1.
        private int KeysAt() =>
            First != "PRAGMA" ? -1
            : _words.Count > 1 && _words[1] == "FOREIGN_KEYS" ? 1
            : _words.Count > 3 && _words[2] == "." && _words[3] == "FOREIGN_KEYS" ? 3
            : -1;
    }
}
