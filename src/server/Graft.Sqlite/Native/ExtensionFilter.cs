namespace Graft.Sqlite;

/// <summary>What an extension may register on a connection, by name in lower case. It never adds a collation.</summary>
/// <param name="AdmitsFunction">Whether all overloads of a function are registered, or else none.</param>
/// <param name="AdmitsModule">Whether a virtual table module is registered.</param>
internal sealed record ExtensionFilter(Func<string, bool> AdmitsFunction, Func<string, bool> AdmitsModule)
{
    /// <summary>The functions that are registered as deterministic and innocuous, whatever their own flags.</summary>
    internal IReadOnlyList<string> Declared { get; init; } = [];

    /// <summary>
    /// Whether the extension can run SQL while it loads. That could change the database outside the log, or register
    /// an FTS5 tokenizer.
    /// </summary>
    internal bool AllowsSql { get; init; }

    /// <summary>Receives the names of the excluded collations.</summary>
    internal ISet<string>? Collations { get; init; }

    /// <summary>Creates the filter that admits some of an extension's names.</summary>
    internal static ExtensionFilter Of(LoadedExtension extension, Func<string, bool> admits) =>
        new(admits, name => admits(name) && !extension.ExcludedModules.Contains(name));
}
