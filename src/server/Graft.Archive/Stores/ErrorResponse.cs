namespace Graft.Archive;

/// <summary>A storage service's response to a failed request.</summary>
/// <param name="Status">The HTTP status code.</param>
/// <param name="Code">The service's error code, if any.</param>
/// <param name="Message">The service's explanation.</param>
internal readonly record struct ErrorResponse(int Status, string? Code, string Message)
{
    // A proxy may respond with a whole web page.
    private const int MessageLengthMax = 1000;

    /// <summary>Whether the status reports a condition that usually ends by itself.</summary>
    internal bool IsTemporary => Status is 408 or 429 or (>= 500 and not (501 or 505 or 507));

    /// <summary>Returns the response as one line, such as <c>(403 AccessDenied: Access Denied)</c>.</summary>
    public override string ToString()
    {
        string head = $"{Status} {Code}".TrimEnd();
        string text = Message.ReplaceLineEndings(" ").Trim();
        return text.Length == 0 ? $"({head})"
            : text.Length > MessageLengthMax ? $"({head}: {text[..MessageLengthMax]}…)"
            : $"({head}: {text})";
    }
}
