namespace Graft.Archive;

/// <summary>A successful HTTP response to a range request.</summary>
/// <param name="Body">The unread body.</param>
/// <param name="IsPartial">Whether the status is 206. Otherwise the body is the whole object.</param>
/// <param name="ContentRange">The <c>Content-Range</c> header, if any.</param>
/// <param name="ContentLength">The body's length, or a negative number if it is unknown.</param>
/// <param name="Owner">Releases the connection.</param>
internal sealed record RangeResponse(
    Stream Body,
    bool IsPartial,
    string? ContentRange,
    long ContentLength,
    IDisposable Owner
) : IDisposable
{
    public void Dispose() => Owner.Dispose();
}
