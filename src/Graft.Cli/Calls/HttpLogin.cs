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
        // The cluster's secret is never sent, not even over TLS: the request carries a proof of it.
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
        string question = $"api/v1/login/challenge?{kind}={Uri.EscapeDataString(credential.Name)}";
        using HttpResponseMessage answer = await http.GetAsync(new Uri(question, UriKind.Relative), cancellation);
        if (answer.IsSuccessStatusCode)
        {
            using JsonDocument document = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(cancellation));
            JsonElement asked = document.RootElement;
            string target = new Uri(http.BaseAddress!, path).PathAndQuery;
            return !asked.GetProperty("required").GetBoolean()
                ? null
                : new AuthenticationHeaderValue(
                    RequestProof.Scheme,
                    RequestProof.Create(
                        credential,
                        asked.GetProperty("nonce").GetBytesFromBase64(),
                        asked.GetProperty("salt").GetBytesFromBase64(),
                        asked.GetProperty("iterations").GetInt32(),
                        method.Method,
                        target
                    )
                );
        }

        if (answer.StatusCode == HttpStatusCode.ServiceUnavailable)
        {
            // A request sent without a proof could arrive just after the node has started and get a 401, which is not
            // retried.
            string why = await answer.Content.ReadAsStringAsync(cancellation);
            throw new FailureException(NodeHttp.Of(answer.StatusCode, why, method));
        }

        if (isSecret && answer.StatusCode == HttpStatusCode.Unauthorized)
        {
            throw new FailureException(
                new Failure(FailureCode.Auth, "this takes a user or a token: the cluster's secret isn't sent over HTTP")
                {
                    Facts = ["the node runs version 0.1.0, which takes no proof of a login over HTTP"],
                    Hints = ["graft user add NAME admin", "graft token create NAME"],
                }
            );
        }

        // A 0.1.0 node returns 401 if it requires authentication. Otherwise it reports an unknown path.
        return answer.StatusCode != HttpStatusCode.Unauthorized ? null
            : run.SendsPlainLogin ? run.Authorization
            : throw new FailureException(
                new Failure(
                    FailureCode.Auth,
                    $"the {(kind == "token" ? "token" : "password")} would cross the network unencrypted"
                )
                {
                    Facts = ["the node runs version 0.1.0, which takes no proof of a login over HTTP"],
                    Outcome = method == HttpMethod.Get ? Outcome.None : Outcome.NotApplied,
                    Hints = ["update the node, or use TLS: --tls or --ca", "--plain-login sends it all the same"],
                }
            );
    }
}
