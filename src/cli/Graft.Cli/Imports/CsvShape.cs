namespace Graft.Cli;

/// <summary>A CSV dialect.</summary>
/// <param name="Separator">The cell separator.</param>
/// <param name="HasQuotes">
/// Whether cells can be quoted, and so contain separators and line breaks. If false, quotes are ordinary text.
/// </param>
/// <param name="SkipsSpace">Whether a space after a separator is part of the separator.</param>
internal readonly record struct CsvShape(char Separator, bool HasQuotes = true, bool SkipsSpace = false)
{
    /// <summary>Whether the cells are in the format of <see cref="CopyText"/>.</summary>
    internal bool HasEscapes { get; init; }

    internal string Name =>
        $"{NameOf(Separator)}{(SkipsSpace ? " with spaces" : "")}{(HasQuotes ? "" : " (quotes treated as text)")}";

    internal static string NameOf(char separator) =>
        separator switch
        {
            ',' => "commas",
            ';' => "semicolons",
            '\t' => "tabs",
            '|' => "pipes",
            _ => $"'{separator}'",
        };
}
