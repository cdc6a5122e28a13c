namespace Graft.Cli;

/// <summary>The format of an imported file.</summary>
internal enum ImportFormat
{
    Csv,

    /// <summary>The text format of PostgreSQL's <c>COPY</c>.</summary>
    Copy,

    /// <summary>One JSON object per line, or a JSON array of objects.</summary>
    JsonLines,
    Sql,
}
