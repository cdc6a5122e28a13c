namespace Graft.Sqlite;

/// <summary>
/// Thrown when bytes aren't a valid command, query or result: they are corrupt, truncated, or of an unsupported
/// version.
/// </summary>
public sealed class SqlFormatException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">A description of the expected and the actual input.</param>
    public SqlFormatException(string message)
        : base(message) { }

    internal SqlFormatException(string message, bool isUnknown)
        : base(message) => IsUnknown = isUnknown;

    /// <summary>
    /// Whether the bytes have a version or kind that this release doesn't support. Another release may support the
    /// format, so the bytes aren't necessarily corrupt.
    /// </summary>
    public bool IsUnknown { get; }
}
