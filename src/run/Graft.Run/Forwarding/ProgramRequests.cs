namespace Graft.Run;

/// <summary>
/// Ensures that requests with side effects are sent to the application only once, and that streamed bodies are not
/// buffered.
/// </summary>
internal sealed class ProgramRequests(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int RetriesMax = 3;

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        if (request.Content is { Headers.ContentLength: null } streamed)
        {
            request.Content = new UnbufferedContent(streamed);
        }
        else if (!IsSafeMethod(request.Method))
        {
            // Add an empty body, because HttpClient resends a request without one if the connection closes before the
            // response.
            request.Content ??= new ByteArrayContent([]);
        }

        for (int retries = 0; ; retries++)
        {
            try
            {
                return await base.SendAsync(request, cancellationToken);
            }
            catch (HttpRequestException exception)
                when (exception.InnerException is TunnelAbortedException { HadOutput: true }
                    && request.Content is null
                    && retries < RetriesMax
                )
            {
                // HttpClient retries a safe request if a reused connection closes, but not if reading from it fails.
            }
        }
    }

    /// <summary>The safe methods of RFC 9110, section 9.2.1, except TRACE.</summary>
    internal static bool IsSafeMethod(HttpMethod method) =>
        method == HttpMethod.Get || method == HttpMethod.Head || method == HttpMethod.Options;
}
