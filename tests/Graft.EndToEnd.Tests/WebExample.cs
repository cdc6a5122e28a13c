namespace Graft.EndToEnd.Tests;

/// <summary>An example that serves HTTP, and a client for it.</summary>
internal sealed class WebExample(ExampleProcess process, string node, HttpClient caller) : IDisposable
{
    internal ExampleProcess Process => process;

    /// <summary>The address at which other nodes reach this one.</summary>
    internal string Node => node;

    /// <summary>Waits until both the node and the web server are listening.</summary>
    internal static async Task<WebExample> ServeAsync(ExampleProcess process, CancellationToken cancellation)
    {
        string[] said = await process.ReadAllAsync(["is listening on ", "Now listening on: "], cancellation);
        return new WebExample(process, said[0].TrimEnd('.'), new HttpClient { BaseAddress = new Uri(said[1]) });
    }

    /// <summary>
    /// Sends a request. Returns the status code and body separated by a space, and the ETag if there is one.
    /// </summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The request path.</param>
    /// <param name="body">The request body.</param>
    /// <param name="condition">A conditional header and its value.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    internal async Task<(string Answer, string? Version)> AskAsync(
        HttpMethod method,
        string path,
        string? body,
        (string Name, string Value)? condition,
        CancellationToken cancellation
    )
    {
        using var request = new HttpRequestMessage(method, new Uri(path, UriKind.Relative))
        {
            Content = body is null ? null : new StringContent(body),
        };
        if (condition is { } header)
        {
            request.Headers.TryAddWithoutValidation(header.Name, header.Value);
        }

        using HttpResponseMessage response = await caller.SendAsync(request, cancellation);
        string text = await response.Content.ReadAsStringAsync(cancellation);
        return ($"{(int)response.StatusCode} {text}".TrimEnd(), response.Headers.ETag?.Tag);
    }

    public void Dispose() => caller.Dispose();
}
