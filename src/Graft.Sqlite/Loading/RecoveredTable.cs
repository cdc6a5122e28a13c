namespace Graft.Sqlite;

/// <summary>
/// The outcome of <see cref="RowRecovery"/> for the rows that a write deleted or changed in one table.
/// </summary>
internal sealed class RecoveredTable
{
    private readonly List<string> _reasons = [];

    internal RecoveredTable(string name) => Name = name;

    /// <summary>The table's name.</summary>
    internal string Name { get; }

    /// <summary>The number of deleted rows that are restored.</summary>
    internal long Inserted { get; set; }

    /// <summary>The number of changed rows that are reverted.</summary>
    internal long Updated { get; set; }

    /// <summary>The number of rows that already have their original values.</summary>
    internal long There { get; set; }

    /// <summary>The number of rows that are skipped because they conflict with later writes.</summary>
    internal long Left => _reasons.Count;

    /// <summary>The number of restored rows that get a new key because a later row has theirs.</summary>
    internal long Renumbered { get; set; }

    /// <summary>The number of rows that the write inserted. They are kept.</summary>
    internal long Added { get; set; }

    /// <summary>Human-readable samples of the restored rows.</summary>
    internal IReadOnlyList<string> Samples => SampleList;

    /// <summary>All skipped rows, each with the reason.</summary>
    internal IReadOnlyList<string> Reasons => _reasons;

    /// <summary>The reason the whole table could not be compared; null if the table was compared.</summary>
    internal string? Omission { get; init; }

    internal List<string> SampleList { get; } = [];

    /// <summary>The table's triggers whose writes are suspended while rows are restored.</summary>
    internal IReadOnlyList<string> SuspendedTriggers { get; set; } = [];

    /// <summary>The rows to check after the script has run.</summary>
    internal List<ConditionalRow> ConditionalRows { get; } = [];

    internal void LeaveOut(string key, string reason) => _reasons.Add($"{key}: {reason}");

    /// <summary>Corrects the counts for a row that doesn't have its old values after the script has run.</summary>
    internal void RecordSkipped(ConditionalRow row)
    {
        (Inserted, Updated) = row.IsInsert ? (Inserted - 1, Updated) : (Inserted, Updated - 1);
        LeaveOut(row.Key, "another client made a conflicting write while the undo was running");
    }
}
