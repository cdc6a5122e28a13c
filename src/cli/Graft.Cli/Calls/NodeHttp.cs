using System.Globalization;
using System.Net;
using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// An HTTP client for a node, for payloads too large for the cluster's RPCs and for endpoints that exist only over
/// HTTP. Uses the same transport and certificates as the RPCs.
/// </summary>
internal sealed class NodeHttp : IDisposable
{
    /// <summary>The value of <c>X-Graft-Outcome</c> for a request that had no effect.</summary>
    internal const string Rejected = "rejected";

    private readonly Invocation _run;
    private readonly HttpClient _http;
    private readonly HttpLogin _login;

    /// <param name="run">The current invocation.</param>
    /// <param name="nodes">The node addresses. The first reachable one is used.</param>
    internal NodeHttp(Invocation run, IReadOnlyList<NodeAddress> nodes)
    {
        _run = run;
        INetwork network = run.CreateNetwork();
        Node = nodes[0];
        _http = new HttpClient(
            run.Terminal.Simulated?.CreateHttpHandler()
                ?? new SocketsHttpHandler
                {
                    ConnectTimeout = run.Timeout,
                    UseProxy = false,
                    AllowAutoRedirect = false,
                    ConnectCallback = async (_, cancellation) =>
                    {
                        foreach (NodeAddress node in nodes.SkipLast(1))
                        {
                            try
                            {
                                IConnection connection = await network.ConnectAsync(node, cancellation);
                                Node = node;
                                return new ConnectionStream(connection);
                            }
                            catch (IOException)
                            {
                                // Try the next node. Only the last node's error is reported.
                            }
                        }

                        Node = nodes[^1];
                        return new ConnectionStream(await network.ConnectAsync(nodes[^1], cancellation));
                    },
                }
        )
        {
            // A database transfer can take arbitrarily long. The caller must cancel a stalled one.
            Timeout = System.Threading.Timeout.InfiniteTimeSpan,
            BaseAddress = new Uri($"http://{nodes[0]}/"),
        };
        _login = new HttpLogin(run, nodes, _http);
    }

    /// <summary>The node that requests are sent to.</summary>
    internal NodeAddress Node { get; private set; }

    public void Dispose() => _http.Dispose();

    /// <summary>Sends a request, and returns a successful response as soon as the headers arrive.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The request path.</param>
    /// <param name="content">The request body.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="takesRefusal">
    /// Whether to return, rather than throw for, a 400 response whose JSON body explains why the cluster rejected the
    /// content.
    /// </param>
    /// <param name="needsLogin">False for resources that require no authentication.</param>
    /// <param name="takesConflict">Whether to return, rather than throw for, a 409 response.</param>
    /// <exception cref="FailureException">The response is an error, or no node responds.</exception>
    internal async Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        string path,
        HttpContent? content,
        CancellationToken cancellation,
        bool takesRefusal = false,
        bool needsLogin = true,
        bool takesConflict = false
    )
    {
        path = _run.Selection.Apply(path);
        Outcome outcome = method == HttpMethod.Get ? Outcome.None : Outcome.Unknown;
        try
        {
            using var request = new HttpRequestMessage(method, path) { Content = content };
            if (_run.Selection is { Text: not null, Name: null, Id: null })
            {
                // The host name may start with another database's name. Under graft run, a parameter would name a file.
                request.Headers.Add(Server.DatabaseSelector.Header, Sqlite.DatabaseNames.Default);
            }

            request.Headers.Authorization = needsLogin ? await _login.ForAsync(method, path, cancellation) : null;
            HttpResponseMessage response = await _http.SendAsync(
                request,
                HttpCompletionOption.ResponseHeadersRead,
                cancellation
            );
            if (
                response.IsSuccessStatusCode
                || (takesRefusal && IsRefusal(response))
                || (takesConflict && response.StatusCode == HttpStatusCode.Conflict)
            )
            {
                return response;
            }

            using (response)
            {
                throw new FailureException(
                    Of(
                        response.StatusCode,
                        await response.Content.ReadAsStringAsync(cancellation),
                        method,
                        response.Headers.TryGetValues("X-Graft-Outcome", out IEnumerable<string>? values)
                            ? values.First()
                            : null
                    )
                );
            }
        }
        catch (HttpRequestException failed) when (failed.HttpRequestError == HttpRequestError.ConnectionError)
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"can't connect to {Node}")
                {
                    Facts = [(failed.InnerException ?? failed).Message.TrimEnd('.')],
                    Outcome = method == HttpMethod.Get ? Outcome.None : Outcome.NotApplied,
                    IsRetryable = true,
                }
            );
        }
        catch (Exception broken) when (broken is HttpRequestException or IOException)
        {
            throw new FailureException(
                await IsEmbeddedAsync(cancellation)
                    ? new Failure(FailureCode.Error, "this command needs a node of graft start or graft run")
                    {
                        Facts = [$"{Node} is embedded in an application, and serves no HTTP"],
                        Outcome = method == HttpMethod.Get ? Outcome.None : Outcome.NotApplied,
                    }
                    : Broken(broken, outcome)
            );
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"{Node} did not respond within {Durations.Format(_run.Timeout)}")
                {
                    Outcome = method == HttpMethod.Get ? Outcome.None : Outcome.NotApplied,
                    IsRetryable = true,
                }
            );
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted") { Outcome = outcome });
        }
    }

    /// <summary>Downloads one node's page, such as <c>metrics</c>, within the command's timeout.</summary>
    /// <exception cref="FailureException">The response is an error, or is late or incomplete.</exception>
    internal static async Task<string> ReadTextAsync(
        Invocation run,
        NodeAddress node,
        string path,
        CancellationToken cancellation
    )
    {
        using var deadline = new CancellationTokenSource(run.Timeout, run.Terminal.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        using var http = new NodeHttp(run, [node]);
        using HttpResponseMessage response = await http.SendAsync(HttpMethod.Get, path, null, either.Token);
        try
        {
            return await response.Content.ReadAsStringAsync(either.Token);
        }
        catch (Exception broken)
            when (broken is HttpRequestException or IOException || deadline.IsCancellationRequested)
        {
            throw new FailureException(http.Broken(broken, Outcome.None));
        }
    }

    /// <summary>Creates the failure for a connection that broke mid-transfer.</summary>
    internal Failure Broken(Exception broken, Outcome outcome) =>
        new(
            outcome == Outcome.Unknown ? FailureCode.UnknownOutcome : FailureCode.Error,
            $"the connection to {Node} was lost"
        )
        {
            Facts = [(broken.InnerException ?? broken).Message.TrimEnd('.')],
            Outcome = outcome,
            IsRetryable = outcome == Outcome.None,
            Hints = [$"graft status{_run.Seeds.ExplicitSuffix}"],
        };

    /// <summary>Returns the log index in the header <c>X-Graft-Index</c>, or null if there is none.</summary>
    /// <remarks>A named database returns <c>GROUP.INDEX</c>.</remarks>
    internal static ulong? IndexOf(HttpResponseMessage response) =>
        response.Headers.TryGetValues("X-Graft-Index", out IEnumerable<string>? values)
        && ulong.TryParse(
            values.First().Split('.')[^1],
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out ulong index
        )
            ? index
            : null;

    // An embedded node closes an HTTP connection without a response. A server's report has the size of
    // its log, or no version while it starts.
    private async Task<bool> IsEmbeddedAsync(CancellationToken cancellation)
    {
        NodeVitals? vitals = await NodeReport.TryReadVitalsAsync(_run, Node, _run.Timeout, cancellation);
        return vitals is { Version.Length: > 0, LogBytes: null };
    }

    private static bool IsRefusal(HttpResponseMessage response) =>
        response.StatusCode == HttpStatusCode.BadRequest
        && response.Content.Headers.ContentType?.MediaType == "application/json";

    /// <summary>Creates the failure for an HTTP error response.</summary>
    /// <param name="status">The status code.</param>
    /// <param name="body">The response body.</param>
    /// <param name="method">The request's method.</param>
    /// <param name="outcome">
    /// The header <c>X-Graft-Outcome</c>. A server error without it, for example from a proxy, may follow a write that
    /// was applied. The exceptions are 501, 503 and 507, with which a node refuses a request without setting the
    /// header.
    /// </param>
    internal static Failure Of(HttpStatusCode status, string body, HttpMethod method, string? outcome)
    {
        bool mayFollowWrite =
            status
            is >= HttpStatusCode.InternalServerError
                and not HttpStatusCode.NotImplemented
                and not HttpStatusCode.ServiceUnavailable
                and not HttpStatusCode.InsufficientStorage;
        bool isUnknown = method != HttpMethod.Get && (outcome is null ? mayFollowWrite : outcome != Rejected);
        FailureCode code = status switch
        {
            _ when isUnknown => FailureCode.UnknownOutcome,
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.TooManyRequests =>
                FailureCode.Auth,
            HttpStatusCode.ServiceUnavailable => FailureCode.NoQuorum,
            HttpStatusCode.RequestEntityTooLarge => FailureCode.Refused,
            HttpStatusCode.NotFound or HttpStatusCode.Gone when FindField(body, "code") == "NAMESPACE_NOT_FOUND" =>
                FailureCode.Refused,
            HttpStatusCode.NotFound => FailureCode.Incompatible,
            _ => FailureCode.Error,
        };
        return new Failure(code, $"the node returned an error: {Sentence(body, status)}")
        {
            Outcome =
                method == HttpMethod.Get ? Outcome.None
                : isUnknown ? Outcome.Unknown
                : Outcome.NotApplied,
            IsRetryable = code == FailureCode.NoQuorum,
            IsMissingRoute = code == FailureCode.Incompatible,
        };
    }

    /// <summary>Parses the body of a successful response.</summary>
    /// <param name="body">The response body.</param>
    /// <param name="outcome">The outcome of the command if the body isn't a node's response.</param>
    /// <exception cref="FailureException">The body is not JSON.</exception>
    internal static JsonDocument Parse(string body, Outcome outcome)
    {
        try
        {
            return JsonDocument.Parse(body);
        }
        catch (JsonException)
        {
            throw new FailureException(
                new Failure(
                    outcome == Outcome.Unknown ? FailureCode.UnknownOutcome : FailureCode.Error,
                    "the response is not valid JSON; check whether a proxy answered instead of the node"
                )
                {
                    Outcome = outcome,
                }
            );
        }
    }

    // The body is either a plain message or a JSON document that contains one.
    private static string Sentence(string body, HttpStatusCode status)
    {
        string text = FindField(body, "error") ?? body.Trim();
        return text.Length > 0 ? text.TrimEnd('.') : $"HTTP {(int)status}";
    }

    private static string? FindField(string body, string name)
    {
        try
        {
            using JsonDocument? document = body.TrimStart().StartsWith('{') ? JsonDocument.Parse(body) : null;
            return document?.RootElement.TryGetProperty(name, out JsonElement field) == true ? field.ToString() : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
