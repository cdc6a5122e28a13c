using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The facts that Hrana needs before running a SQL text: its kind, its parameters, and whether the text is a
/// single statement.
/// </summary>
/// <remarks>Tokenization and parameter numbering follow SQLite (https://sqlite.org/lang_expr.html#varparam).</remarks>
internal sealed class StatementScan
{
    // SQLITE_MAX_VARIABLE_NUMBER. SQLite itself rejects higher numbers.
    private const int NumberMax = 32766;

    private readonly Dictionary<string, int> _names = new(StringComparer.Ordinal);
    private Dictionary<int, string>? _numbered;

    private StatementScan(StatementInfo info) => Info = info;

    /// <summary>The number of statements. 2 means two or more.</summary>
    internal int Count { get; private set; }

    /// <summary>The classification of the first statement.</summary>
    internal StatementInfo Info { get; }

    /// <summary>Whether the first statement contains the keyword <c>RETURNING</c>.</summary>
    internal bool HasReturning { get; private set; }

    /// <summary>The highest parameter number.</summary>
    internal int ParameterCount { get; private set; }

    /// <summary>Maps parameter names, including their prefix character, to parameter numbers.</summary>
    internal IReadOnlyDictionary<string, int> Names => _names;

    /// <summary>Returns the first spelling of a numbered parameter, such as <c>?1</c>, or null.</summary>
    internal string? FindNumbered(int number) => _numbered?.GetValueOrDefault(number);

    /// <summary>Scans a SQL text, stopping at the end of its second statement.</summary>
    internal static StatementScan Of(ReadOnlySpan<byte> sql)
    {
        var scan = new StatementScan(StatementInfo.Of(sql));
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
        var tokens = new SqlCursor(statement);
        while (tokens.Next())
        {
            HasReturning |= tokens.Is("RETURNING"u8);
            if (tokens.Kind == SqlTokenKind.Parameter)
            {
                ReadParameter(tokens.Text);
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
            if (!digits.IsEmpty)
            {
                (_numbered ??= []).TryAdd(number, Encoding.UTF8.GetString(parameter));
            }
        }
        else if (_names.TryAdd(Encoding.UTF8.GetString(parameter), ParameterCount + 1))
        {
            ParameterCount++;
        }
    }
}
