using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// A client of the pods' Service. Writes consecutive numbers through any available pod and records which were
/// acknowledged.
/// </summary>
internal sealed class PodWriter : IAsyncDisposable
{
    private readonly Pods _pods;
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(3) };
    private readonly CancellationTokenSource _stop;
    private readonly ConcurrentBag<long> _confirmed = [];
    private Task _running = Task.CompletedTask;
    private int _next;

    private PodWriter(Pods pods)
    {
        _pods = pods;
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
            "Basic",
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"app:{Pods.Secret}"))
        );
        _stop = CancellationTokenSource.CreateLinkedTokenSource(pods.Bound);
    }

    internal static async Task<PodWriter> StartAsync(Pods pods)
    {
        await pods.RunAsync(
            0,
            "user",
            "add",
            "app",
            "admin",
            "--new-password-file",
            pods.SecretFile,
            "-c",
            pods.Cluster
        );
        var writer = new PodWriter(pods);
        await Poll.UntilAsync(() => writer.TryAsync("CREATE TABLE IF NOT EXISTS writes(number INTEGER PRIMARY KEY)"));

        // The caller may take the majority away at once, so there must already be a write to lose.
        await Poll.UntilAsync(() => writer.TryAsync("INSERT OR IGNORE INTO writes VALUES (0)"));
        writer._confirmed.Add(0);
        writer._running = Task.Run(writer.WriteAsync, CancellationToken.None);
        return writer;
    }

    /// <summary>Waits for one more write, and asserts that every acknowledged number is present.</summary>
    internal async Task AssertNothingLostAsync()
    {
        int before = _confirmed.Count;
        await Poll.UntilAsync(() => _confirmed.Count > before);
        await _stop.CancelAsync();
        await _running;
        string rows = await _pods.RunAsync(
            0,
            "query",
            "SELECT number FROM writes",
            "--csv",
            "--no-header",
            "-c",
            _pods.Cluster
        );
        HashSet<long> found =
        [
            .. rows.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static row => long.Parse(row, CultureInfo.InvariantCulture)),
        ];
        Assert.Empty(_confirmed.Except(found));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task WriteAsync()
    {
        try
        {
            for (long number = 1; !_stop.IsCancellationRequested; number++)
            {
                if (await TryAsync($"INSERT INTO writes VALUES ({number})"))
                {
                    _confirmed.Add(number);
                }

                await Task.Delay(10, _stop.Token);
            }
        }
        catch (OperationCanceledException)
        {
            // The writer was stopped.
        }
    }

    // Sends to the pods round-robin. Returns false if the write is not acknowledged, although it may still be applied.
    private async Task<bool> TryAsync(string sql)
    {
        try
        {
            using var body = new StringContent($"[\"{sql}\"]", Encoding.UTF8, "application/json");
            using HttpResponseMessage answer = await _http.PostAsync(
                new Uri(_pods.Servers[_next++ % 3], "/db/execute"),
                body,
                _stop.Token
            );
            return answer.IsSuccessStatusCode
                && !(await answer.Content.ReadAsStringAsync(_stop.Token)).Contains("error", StringComparison.Ordinal);
        }
        catch (Exception away)
            when (away is HttpRequestException || (away is OperationCanceledException && !_stop.IsCancellationRequested)
            )
        {
            return false;
        }
    }
}
