namespace Graft.Server;

/// <summary>
/// Thrown to fail a request with an HTTP status, for example because the request is invalid or the server is busy. The
/// request had no effect, unless the message or the <c>X-Graft-Outcome</c> header says otherwise.
/// </summary>
/// <param name="status">The HTTP status of the response.</param>
/// <param name="message">The error message, in rqlite's wording if rqlite has an equivalent error.</param>
internal sealed class RequestRefusedException(int status, string message) : Exception(message)
{
    internal RequestRefusedException(string message)
        : this(400, message) { }

    internal int Status => status;

    /// <summary>Whether the body was a valid request without any statements.</summary>
    internal bool IsEmptyRequest { get; init; }

    /// <summary>Whether the request was a write to a read-only database.</summary>
    internal bool IsReadOnly { get; init; }

    /// <summary>Whether an earlier request with the same idempotency key may have taken effect.</summary>
    internal bool IsRepetition { get; init; }

    /// <summary>The code of the error in the libSQL protocol, if the status doesn't determine it.</summary>
    internal string? Code { get; init; }
}
