namespace Graft.Cli;

/// <summary>How a result is printed.</summary>
internal enum OutputFormat
{
    Table,

    /// <summary>A table with all columns, even if they don't fit the terminal.</summary>
    Wide,
    Json,

    /// <summary>
    /// One JSON object per row, one row per line. Other output is the same as for <see cref="Json"/>, which is also a
    /// single line.
    /// </summary>
    Jsonl,
    Csv,

    /// <summary>CSV for spreadsheets, escaped so that no text is interpreted as a formula.</summary>
    Sheet,
}
