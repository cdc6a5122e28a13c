namespace Graft.Server;

/// <summary>Logs once when exports to a collector start failing, and once when they recover.</summary>
/// <param name="collector">The collector's address.</param>
/// <param name="log">Receives the log messages.</param>
internal sealed class CollectorWatch(Uri collector, Action<string> log)
{
    // Strip the user info, which may contain a password.
    private readonly string _name = collector.GetComponents(
        UriComponents.AbsoluteUri & ~UriComponents.UserInfo,
        UriFormat.UriEscaped
    );
    private int _isFailing;

    /// <summary>Creates an HTTP handler that sends the exports and monitors their results.</summary>
    internal HttpMessageHandler NewHandler() => new Handler(this);

    private void Record(string? error)
    {
        bool wasFailing = Interlocked.Exchange(ref _isFailing, error is null ? 0 : 1) == 1;
        if (error is not null && !wasFailing)
        {
            log(
                $"Can't export metrics and traces to the collector {_name}: {error.TrimEnd('.')}. "
                    + "They are dropped until the collector recovers. Further failures are not logged until then."
            );
        }
        else if (error is null && wasFailing)
        {
            log($"Resumed exporting metrics and traces to the collector {_name}.");
        }
    }

    private sealed class Handler(CollectorWatch watch) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return RecordStatus(base.Send(request, cancellationToken));
            }
            catch (Exception failed) when (failed is HttpRequestException or OperationCanceledException)
            {
                watch.Record(failed is HttpRequestException ? failed.Message : "the request timed out");
                throw;
            }
        }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            try
            {
                return RecordStatus(await base.SendAsync(request, cancellationToken));
            }
            catch (Exception failed) when (failed is HttpRequestException or OperationCanceledException)
            {
                watch.Record(failed is HttpRequestException ? failed.Message : "the request timed out");
                throw;
            }
        }

        private HttpResponseMessage RecordStatus(HttpResponseMessage response)
        {
            watch.Record(response.IsSuccessStatusCode ? null : $"HTTP status {(int)response.StatusCode}");
            return response;
        }
    }
}
