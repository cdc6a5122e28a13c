using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>One input, and the events that follow it on the second and third node.</summary>
/// <param name="Kind">How the input is sent.</param>
/// <param name="Calls">A single request, or the calls of an interactive transaction.</param>
internal sealed record InputStep(InputKind Kind, IReadOnlyList<SqlRequest> Calls)
{
    /// <summary>
    /// Determines the input's timestamp and random seed. It stays the same when other inputs are removed.
    /// </summary>
    internal ulong Number { get; init; }

    /// <summary>A database file that replaces the current database.</summary>
    internal ReadOnlyMemory<byte> File { get; init; }

    /// <summary>A description of how the file was generated, for failure reports.</summary>
    internal string FileText { get; init; } = "";

    /// <summary>Whether the transaction ends with a rollback.</summary>
    internal bool RollsBack { get; init; }

    /// <summary>
    /// Whether the second and third node commit the pending batch after this input, and all states are compared.
    /// </summary>
    internal bool EndsBatch { get; init; }

    /// <summary>Whether the third node crashes before that commit and reapplies the batch.</summary>
    internal bool Restarts { get; init; }

    /// <summary>Whether the third node installs a snapshot of the first node instead of applying the batch.</summary>
    internal bool Installs { get; init; }

    public override string ToString()
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{Number} {Kind}{(RollsBack ? " (rolled back)" : "")}:");
        string file = string.Create(CultureInfo.InvariantCulture, $" {FileText} ({File.Length} bytes)");
        text.Append(File.IsEmpty ? "" : file);
        foreach (SqlRequest call in Calls)
        {
            text.Append(call.AllOrNothing ? "\n  all or nothing" : "\n  independent statements");
            foreach (SqlStatement statement in call.Statements)
            {
                IEnumerable<string> given = statement.Parameters.Select(static one => Shorten(one.Value.ToString()));
                text.Append(CultureInfo.InvariantCulture, $"\n    {statement.Sql}");
                text.Append(statement.Parameters.Count == 0 ? "" : $"   [{string.Join(", ", given)}]");
            }
        }

        return text.ToString();
    }

    private static string Shorten(string text) => text.Length > 100 ? $"{text[..100]}… ({text.Length})" : text;
}
