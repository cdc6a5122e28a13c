namespace Graft.Sqlite;

/// <summary>
/// The exception that is thrown when a SQLite library cannot be used. The message names the library, the reason and the
/// remedy.
/// </summary>
/// <param name="message">The error message.</param>
public sealed class SqliteLibraryException(string message) : Exception(message)
{
    /// <summary>The description of the engine that the cluster requires, if this node lacks that engine.</summary>
    internal string? RequiredEngine { get; init; }

    /// <summary>Why an extension was refused, without its name and path; null for other errors.</summary>
    internal string? ExtensionFault { get; init; }
}
