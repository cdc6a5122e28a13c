using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The facts that Hrana needs before running a SQL text: the first words, the parameters, and whether the text is a
/// single statement.
/// </summary>
/// <remarks>Tokenization and parameter numbering follow SQLite (https://sqlite.org/lang_expr.html#varparam).</remarks>
internal sealed class StatementScan
{
    // SQLITE_MAX_VARIABLE_NUMBER. SQLite itself rejects higher numbers.
    private const int NumberMax = 32766;

    private readonly List<string> _words = [];
    private readonly Dictionary<string, int> _names = new(StringComparer.Ordinal);

    private StatementScan() { }

    /// <summary>The number of statements. 2 means two or more.</summary>
    internal int Count { get; private set; }

    /// <summary>
    /// The first tokens of the first statement: short words and numbers in upper case, and an empty string for any
    /// other token.
    /// </summary>
    internal IReadOnlyList<string> Words => _words;

    /// <summary>The highest parameter number.</summary>
    internal int ParameterCount { get; private set; }

    /// <summary>Maps parameter names, including their prefix character, to parameter numbers.</summary>
    internal IReadOnlyDictionary<string, int> Names => _names;

    /// <summary>Whether the statement begins or ends a transaction or savepoint.</summary>
    internal bool IsOfTransaction =>
        _words is ["BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE", ..];

    /// <summary>Scans a SQL text, stopping at the end of its second statement.</summary>
    internal static StatementScan Of(ReadOnlySpan<byte> sql)
    {
        var scan = new StatementScan();
        int at = 0;
        while (at < sql.Length && scan.Count < 2)
        {
            int length = StatementEnd.Find(sql[at..], out bool isEmpty);
            scan.Count += isEmpty ? 0 : 1;
            if (!isEmpty && scan.Count == 1)
            {
                scan.Read(sql.Slice(at, length));
            }

            at += length;
        }

        return scan;
    }

    private void Read(ReadOnlySpan<byte> statement)
    {
        const int WordsMax = 8;
        for (int at = 0; at < statement.Length; )
        {
            int end = SqlTokenReader.EndOf(statement, at, out SqlTokenKind kind);
            ReadOnlySpan<byte> token = statement[at..end];
            at = end;
            if (kind is SqlTokenKind.Blank or SqlTokenKind.Semicolon)
            {
                continue;
            }

            if (kind == SqlTokenKind.Parameter)
            {
                ReadParameter(token);
            }

            if (_words.Count < WordsMax)
            {
                bool isWord = kind is SqlTokenKind.Word or SqlTokenKind.Number && token.Length < 20;
                _words.Add(isWord ? Encoding.UTF8.GetString(token).ToUpperInvariant() : "");
            }
        }
    }

    private void ReadParameter(ReadOnlySpan<byte> parameter)
    {
        if (parameter is [(byte)'?', .. var digits])
        {
            int number =
                digits.IsEmpty ? ParameterCount + 1
                : int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int explicitNumber)
                && explicitNumber <= NumberMax
                    ? explicitNumber
                : 0;
            ParameterCount = Math.Max(ParameterCount, number);
        }
        else if (_names.TryAdd(Encoding.UTF8.GetString(parameter), ParameterCount + 1))
        {
            ParameterCount++;
        }
    }
}
