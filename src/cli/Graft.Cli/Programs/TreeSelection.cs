namespace Graft.Cli;

/// <summary>The part of an application's data that a restore concerns. By default, everything.</summary>
/// <param name="Database">The name of one database.</param>
/// <param name="Root">The name of one replicated directory.</param>
internal sealed record TreeSelection(string? Database, string? Root)
{
    /// <summary>Whether files are written as one bundle for a node, instead of as a directory.</summary>
    internal bool IsBundle { get; init; }

    /// <summary>The flag that made the selection, or null if everything is selected.</summary>
    internal string? Flag =>
        Database is not null ? "--database"
        : Root is not null ? "--files"
        : null;
}
