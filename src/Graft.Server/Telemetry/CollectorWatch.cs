namespace Graft.Server;

/// <summary>Logs once when exports to a collector start failing, and once when they recover.</summary>
/// <param name="collector">The collector's address.</param>
/// <param name="tell">Receives the log messages.</param>
internal sealed class CollectorWatch(Uri collector, Action<string> tell)
{
    // Strip the user info, which may contain a password.
    private readonly string _name = collector.GetComponents(
        UriComponents.AbsoluteUri & ~UriComponents.UserInfo,
        UriFormat.UriEscaped
    );
    private int _isFailing;

    /// <summary>Creates an HTTP handler that sends the exports and monitors their results.</summary>
    internal HttpMessageHandler NewHandler() => new Handler(this);

    private void Record(string? trouble)
    {
        bool wasFailing = Interlocked.Exchange(ref _isFailing, trouble is null ? 0 : 1) == 1;
        if (trouble is not null && !wasFailing)
        {
            tell(
                $"The collector {_name} doesn't take measurements and traces: {trouble.TrimEnd('.')}. They are dropped until it does; this is said once."
            );
        }
        else if (trouble is null && wasFailing)
        {
            tell($"The collector {_name} takes measurements and traces again.");
        }
    }

    private sealed class Handler(CollectorWatch watch) : DelegatingHandler(new SocketsHttpHandler())
    {
        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return Look(base.Send(request, cancellationToken));
            }
            catch (Exception failed) when (failed is HttpRequestException or OperationCanceledException)
            {
                watch.Record(failed is HttpRequestException ? failed.Message : "it doesn't answer in time");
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
                return Look(await base.SendAsync(request, cancellationToken));
            }
            catch (Exception failed) when (failed is HttpRequestException or OperationCanceledException)
            {
                watch.Record(failed is HttpRequestException ? failed.Message : "it doesn't answer in time");
                throw;
            }
        }

        private HttpResponseMessage Look(HttpResponseMessage answer)
        {
            watch.Record(answer.IsSuccessStatusCode ? null : $"it answers {(int)answer.StatusCode}");
            return answer;
        }
    }
}
