namespace Graft.Data;

/// <summary>The per-connection values that SQLite keeps between commands.</summary>
internal enum SessionValue
{
    /// <summary><c>last_insert_rowid()</c>.</summary>
    LastRowId,

    /// <summary><c>changes()</c>.</summary>
    Changes,

    /// <summary><c>total_changes()</c>.</summary>
    TotalChanges,
}

/// <summary>A call in SQL text to a function that returns a <see cref="SessionValue"/>.</summary>
/// <param name="Value">The function.</param>
/// <param name="Start">The start offset of the call.</param>
/// <param name="End">The offset after its closing parenthesis.</param>
internal readonly record struct SessionCall(SessionValue Value, int Start, int End);
