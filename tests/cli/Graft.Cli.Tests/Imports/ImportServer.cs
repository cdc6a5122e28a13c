using System.Text.Json;

namespace Graft.Cli.Tests;

/// <summary>A node that the tests of one class share. Each test recreates its tables.</summary>
public sealed class ImportServer : IAsyncLifetime
{
    private readonly HttpClient _http = new() { Timeout = Timeout.InfiniteTimeSpan };
    private ArchivedServer _server = null!;

    /// <summary>The headers of the response to the last POST request.</summary>
    internal string Headers { get; private set; } = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _server = await ArchivedServer.StartAsync();

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _server.DisposeAsync();
    }

    internal Task<TestTerminal> RunAsync(int code, params string[] words) =>
        new TestTerminal().ExpectAsync(code, [.. words, "-c", _server.Peer]);

    /// <summary>Runs a command, and returns its exit code.</summary>
    internal Task<int> TryAsync(params string[] words) =>
        new TestTerminal().RunAsync([.. words, "--timeout", "4m", "-c", _server.Peer]);

    /// <summary>Sends a script to <c>/db/load</c>, and returns the status code.</summary>
    internal async Task<int> LoadAsync(string script)
    {
        using var content = new StringContent(script);
        using HttpResponseMessage response = await _http.PostAsync(
            new Uri($"http://{_server.Peer}/db/load"),
            content,
            Token
        );
        return (int)response.StatusCode;
    }

    internal async Task<string> ShellAsync(string script) =>
        (await new TestTerminal { Input = script }.ExpectAsync(0, "sql", "-c", _server.Peer)).Out;

    internal Task<TestTerminal> ShellAsync(FailureCode code, string script) =>
        new TestTerminal { Input = script }.ExpectAsync((int)code, "sql", "-c", _server.Peer);

    internal Task<string> ReadAsync(string sql) => _server.ReadAsync(sql);

    internal Task<string> WriteAsync(string sql) =>
        PostAsync("/db/execute?transaction", $"[\"{JsonEncodedText.Encode(sql)}\"]");

    internal Task<string> GetAsync(string path) => _http.GetStringAsync(new Uri($"http://{_server.Peer}{path}"), Token);

    internal async Task<string> PostAsync(string path, string body, string type = "application/json")
    {
        using var content = new StringContent(body, null, type);
        using HttpResponseMessage response = await _http.PostAsync(
            new Uri($"http://{_server.Peer}{path}"),
            content,
            Token
        );
        string text = await response.Content.ReadAsStringAsync(Token);
        Assert.True(response.IsSuccessStatusCode && !text.Contains("\"error\"", StringComparison.Ordinal), text);
        Headers = response.Headers.ToString();
        return text;
    }

    /// <summary>Writes a file, and returns its path.</summary>
    internal async Task<string> SaveAsync(string name, string text)
    {
        string path = _server.PathOf(name);
        await File.WriteAllTextAsync(path, text, Token);
        return path;
    }
}
