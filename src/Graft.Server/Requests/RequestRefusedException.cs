namespace Graft.Server;

/// <summary>Thrown to reject an invalid request. The request had no effect.</summary>
/// <param name="status">The HTTP status of the response.</param>
/// <param name="message">The error message, in rqlite's wording if rqlite has an equivalent error.</param>
internal sealed class RequestRefusedException(int status, string message) : Exception(message)
{
    internal RequestRefusedException(string message)
        : this(400, message) { }

    internal int Status => status;

    /// <summary>Whether the body was a valid request without any statements.</summary>
    internal bool IsEmptyRequest { get; init; }
}
