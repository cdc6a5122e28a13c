using System.Text;

namespace Graft.Sqlite;

/// <summary>Adds up the cost of compiling the triggers that one statement fires.</summary>
internal sealed class TriggerCharges
{
    private readonly HashSet<string> _written = new(StringComparer.OrdinalIgnoreCase);
    private long _stepsLeft;

    internal SqlCost Total { get; private set; }

    /// <summary>Starts over for a statement with the given budget.</summary>
    internal void Reset(long stepsLeft)
    {
        (_stepsLeft, Total) = (stepsLeft, default);
        _written.Clear();
    }

    /// <summary>Adds the cost of a table's triggers, and returns whether the total is within the budget.</summary>
    /// <remarks>SQLite authorizes a write first, and then compiles the table's triggers once per statement.</remarks>
    internal bool TryAdd(ReadOnlySpan<byte> table, SqlCost cost)
    {
        if (cost.Words > 0 && _written.Add(Encoding.UTF8.GetString(table)))
        {
            Total = Total.With(cost);
        }

        return Total.Work <= _stepsLeft;
    }
}
