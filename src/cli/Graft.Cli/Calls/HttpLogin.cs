using System.Net.Http.Headers;
using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Authenticates HTTP requests. Without TLS, passwords and tokens do not leave this machine.</summary>
/// <param name="run">The current invocation.</param>
/// <param name="nodes">The nodes that may receive the request.</param>
/// <param name="http">The HTTP client for those nodes.</param>
internal sealed class HttpLogin(Invocation run, IReadOnlyList<NodeAddress> nodes, HttpClient http)
{
    /// <summary>Returns the <c>Authorization</c> header for a request, or null to send none.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The request path.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="FailureException">The node sends no challenge.</exception>
    internal async Task<AuthenticationHeaderValue?> ForAsync(
        HttpMethod method,
        string path,
        CancellationToken cancellation
    )
    {
        // The cluster secret is never sent, not even over TLS. The request carries a challenge-response proof instead.
        bool isSecret = run.Credential is { Kind: LoginKind.Secret, ExpectsProof: true };
        if (
            !isSecret && (run.Authorization is null || run.Tls is not null || nodes.All(static node => node.IsLoopback))
        )
        {
            return run.Authorization;
        }

        Credential credential = run.Credential!;
        string kind =
            isSecret ? "secret"
            : credential.Kind == LoginKind.Token ? "token"
            : "user";
        string challengePath = $"api/v1/login/challenge?{kind}={Uri.EscapeDataString(credential.Name)}";
        using HttpResponseMessage response = await http.GetAsync(
            new Uri(run.Selection.Apply(challengePath), UriKind.Relative),
            cancellation
        );
        string body = await response.Content.ReadAsStringAsync(cancellation);
        if (!response.IsSuccessStatusCode)
        {
            // Don't continue without a proof. A node that has just started would return a 401, which is not retried.
            throw new FailureException(NodeHttp.Of(response.StatusCode, body, method, NodeHttp.Rejected));
        }

        using JsonDocument document = NodeHttp.Parse(
            body,
            method == HttpMethod.Get ? Outcome.None : Outcome.NotApplied
        );
        JsonElement challenge = document.RootElement;
        string target = new Uri(http.BaseAddress!, path).PathAndQuery;
        return !challenge.GetProperty("required").GetBoolean()
            ? null
            : new AuthenticationHeaderValue(
                RequestProof.Scheme,
                RequestProof.Create(
                    credential,
                    challenge.GetProperty("nonce").GetBytesFromBase64(),
                    challenge.GetProperty("salt").GetBytesFromBase64(),
                    challenge.GetProperty("iterations").GetInt32(),
                    method.Method,
                    target
                )
            );
    }
}
