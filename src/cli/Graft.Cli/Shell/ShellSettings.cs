using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The settings controlled by the shell's dot-commands.</summary>
internal sealed class ShellSettings
{
    internal ShellMode Mode { get; set; }

    /// <summary>The column separator in list and CSV modes and for <c>.import</c>, or null for the default.</summary>
    internal string? Separator { get; set; }

    internal bool HasHeaders { get; set; } = true;

    internal string NullText { get; set; } = "NULL";

    /// <summary>The maximum column widths in box and Markdown modes. A zero or missing entry means no limit.</summary>
    internal int[] Widths { get; set; } = [];

    internal bool ShowsTime { get; set; }

    /// <summary>Whether to print the number of changed rows after each write.</summary>
    internal bool ShowsChanges { get; set; }

    /// <summary>Whether to print the query plan before a query's rows.</summary>
    internal bool ShowsPlan { get; set; }

    /// <summary>Whether to print each statement before execution.</summary>
    internal bool Echoes { get; set; }

    /// <summary>Whether to stop at the first error when not interactive.</summary>
    internal bool Bails { get; set; } = true;

    internal ReadConsistency Consistency { get; set; } = ReadConsistency.Linearizable;

    /// <summary>Values for <c>:name</c> in statements, by name.</summary>
    internal SortedDictionary<string, SqlParameter> Parameters { get; } = new(StringComparer.Ordinal);
}
