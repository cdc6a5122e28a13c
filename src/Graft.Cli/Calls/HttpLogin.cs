using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// Authenticates HTTP requests. Without TLS, passwords and tokens do not leave this machine unless <c>--plain-login</c>
/// is set.
/// </summary>
/// <param name="run">The current invocation.</param>
/// <param name="nodes">The nodes that may receive the request.</param>
/// <param name="http">The HTTP client for those nodes.</param>
internal sealed class HttpLogin(Invocation run, IReadOnlyList<NodeAddress> nodes, HttpClient http)
{
    /// <summary>Returns the <c>Authorization</c> header for a request, or null to send none.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The request path.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="FailureException">
    /// The node does not support challenge-response authentication, and the credentials may not be sent in plaintext.
    /// </exception>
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
        if (response.IsSuccessStatusCode)
        {
            using JsonDocument document = NodeHttp.Parse(
                await response.Content.ReadAsStringAsync(cancellation),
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

        if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
        {
            // A request sent without a proof could arrive just after the node has started and get a 401, which is not
            // retried.
            string body = await response.Content.ReadAsStringAsync(cancellation);
            throw new FailureException(NodeHttp.Of(response.StatusCode, body, method, NodeHttp.Rejected));
        }

        if (isSecret && response.StatusCode == HttpStatusCode.Unauthorized)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Auth,
                    "this command requires a user or a token; the cluster secret is never sent over HTTP"
                )
                {
                    Facts =
                    [
                        "the node runs version 0.1.0, which doesn't support challenge-response "
                            + "authentication over HTTP",
                    ],
                    Hints = ["graft user add NAME admin", "graft token create NAME"],
                }
            );
        }

        // A 0.1.0 node has no challenge endpoint. The response is 401 if authentication is required, and 404 otherwise.
        return response.StatusCode != HttpStatusCode.Unauthorized ? null
            : run.SendsPlainLogin ? run.Authorization
            : throw new FailureException(
                new Failure(
                    FailureCode.Auth,
                    $"refusing to send the {(kind == "token" ? "token" : "password")} over an unencrypted connection"
                )
                {
                    Facts =
                    [
                        "the node runs version 0.1.0, which doesn't support challenge-response "
                            + "authentication over HTTP",
                    ],
                    Outcome = method == HttpMethod.Get ? Outcome.None : Outcome.NotApplied,
                    Hints =
                    [
                        "upgrade the node, or use TLS (--tls or --ca)",
                        "add --plain-login to send the credentials unencrypted",
                    ],
                }
            );
    }
}
