using System.Net;
using System.Text;
using System.Text.Json;

namespace Graft.Cli;

/// <summary>An HTTP request with a time limit and a JSON response.</summary>
/// <param name="run">The current invocation.</param>
/// <param name="timeout">The time limit.</param>
/// <param name="hint">The command to suggest if the node reports a conflict.</param>
internal sealed class JsonCall(Invocation run, TimeSpan timeout, string hint)
{
    /// <exception cref="FailureException">The request failed.</exception>
    internal async Task<JsonElement> SendAsync(
        NodeHttp http,
        HttpMethod method,
        string path,
        string? body,
        CancellationToken cancellation
    )
    {
        using StringContent? content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        using var deadline = new CancellationTokenSource(timeout, run.Terminal.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        Outcome outcome = method == HttpMethod.Get ? Outcome.None : Outcome.Unknown;
        try
        {
            using HttpResponseMessage response = await http.SendAsync(
                method,
                path,
                content,
                either.Token,
                takesConflict: true
            );
            string text = await response.Content.ReadAsStringAsync(either.Token);
            if (response.StatusCode == HttpStatusCode.Conflict)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, text.Trim()) { Hints = [$"{hint}{run.Seeds.CommandSuffix}"] }
                );
            }

            using JsonDocument document = NodeHttp.Parse(text, outcome);
            return document.RootElement.Clone();
        }
        catch (Exception late)
            when (late is OperationCanceledException or FailureException && deadline.IsCancellationRequested)
        {
            throw new FailureException(http.Broken(new TimeoutException("the node didn't respond in time"), outcome));
        }
        catch (Exception broken) when (broken is HttpRequestException or IOException)
        {
            throw new FailureException(http.Broken(broken, outcome));
        }
    }
}
