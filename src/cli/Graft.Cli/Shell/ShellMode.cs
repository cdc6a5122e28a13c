namespace Graft.Cli;

/// <summary>How the shell prints rows.</summary>
internal enum ShellMode
{
    Box,
    Table,
    Csv,
    Json,
    Jsonl,
    Line,
    Markdown,
    Insert,

    /// <summary>The same as <see cref="OutputFormat.Sheet"/>.</summary>
    Sheet,

    /// <summary>Unquoted values between separators, the default of sqlite3.</summary>
    List,
}
