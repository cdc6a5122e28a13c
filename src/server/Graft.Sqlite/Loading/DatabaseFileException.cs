namespace Graft.Sqlite;

/// <summary>
/// The exception that is thrown when a file cannot be read or written as a SQLite database. The message gives the
/// reason.
/// </summary>
/// <param name="message">The error message, usually SQLite's.</param>
/// <param name="inner">The underlying exception.</param>
public sealed class DatabaseFileException(string message, Exception? inner = null) : Exception(message, inner);
