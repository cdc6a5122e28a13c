namespace Graft.Sqlite;

/// <summary>The input of <see cref="UndoPlanner"/>.</summary>
/// <param name="Entry">The log index of the write.</param>
/// <param name="Time">The time of the write. Together with the index, it identifies the write across clusters.</param>
/// <param name="Before">The path of the database as it was before the write.</param>
/// <param name="After">The path of the database as it was immediately after the write.</param>
/// <param name="Current">The path of a private copy of the current database. Planning needs write access.</param>
/// <param name="EnforcesForeignKeys">Whether the cluster enforces foreign keys.</param>
internal sealed record UndoRequest(
    ulong Entry,
    DateTimeOffset Time,
    string Before,
    string After,
    string Current,
    bool EnforcesForeignKeys
)
{
    /// <summary>More rows exceed a node's limits for one script (docs/reference/limits.md).</summary>
    internal const int ScriptRowsMax = 2_000_000;

    /// <summary>The most rows that the write may have changed, which bounds memory. A preview may lower it.</summary>
    internal int RowsMax { get; init; } = ScriptRowsMax;

    /// <summary>A node's size limit for one script. It also bounds the keys and conditions in memory.</summary>
    internal long BytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// The evidence from the log. Where it has none, the identity of rows is inferred from their values.
    /// </summary>
    internal WriteHistory History { get; init; } = new(default);

    /// <summary>Whether the writes after the plan will reach the archive, so that they can be checked too.</summary>
    internal bool IsArchiving { get; init; } = true;

    /// <summary>The view without which the script fails; null for a script that doesn't check for a restore.</summary>
    internal UndoGuard? Guard { get; init; }

    /// <summary>
    /// Whether the caller checks the writes between the plan and the script afterwards. A run that reverts rows then
    /// counts as unchecked until <see cref="UndoPlan.MarkChecked"/> has run.
    /// </summary>
    internal bool IsCheckedAfterwards { get; init; }

    /// <summary>The SQLite library to use, as in <see cref="SqliteOptions.Library"/>.</summary>
    internal string? Library { get; init; }

    /// <summary>The extensions that the schema may use.</summary>
    internal ExtensionSet Extensions { get; init; } = ExtensionSet.None;

    /// <summary>The budget of the node that plans a preview; null for no limit.</summary>
    internal SqliteMemory? Memory { get; init; }
}
