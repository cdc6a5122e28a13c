namespace Graft.Sqlite;

/// <summary>An error returned by a call to SQLite.</summary>
/// <param name="code">The extended result code.</param>
/// <param name="message">SQLite's error message.</param>
/// <param name="inner">The original exception, if this one adds context to it.</param>
internal sealed class SqliteException(int code, string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>The extended result code.</summary>
    internal int Code { get; } = code;

    /// <summary>The client statement that caused the error, with its values removed; null if unknown.</summary>
    internal string? Statement { get; init; }

    /// <summary>
    /// Whether a full-text index failed to flush its pending data. Such a failure depends only on the index's shadow
    /// tables, and so is the same on every node.
    /// </summary>
    internal bool IsOfIndex { get; init; }
}
