using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// The facts that Hrana needs before running a SQL text: its kind, its parameters, and whether the text is a
/// single statement.
/// </summary>
internal sealed class StatementScan
{
    private readonly ParameterNumbers _parameters = new();

    private StatementScan(StatementInfo info) => Info = info;

    /// <summary>The number of statements. 2 means two or more.</summary>
    internal int Count { get; private set; }

    /// <summary>The classification of the first statement.</summary>
    internal StatementInfo Info { get; }

    /// <summary>Whether the first statement contains the keyword <c>RETURNING</c>.</summary>
    internal bool HasReturning { get; private set; }

    /// <inheritdoc cref="ParameterNumbers.Count"/>
    internal int ParameterCount => _parameters.Count;

    /// <inheritdoc cref="ParameterNumbers.Names"/>
    internal IReadOnlyDictionary<string, int> Names => _parameters.Names;

    /// <inheritdoc cref="ParameterNumbers.FindNumbered"/>
    internal string? FindNumbered(int number) => _parameters.FindNumbered(number);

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
                _parameters.Add(tokens.Text);
            }
        }
    }
}
