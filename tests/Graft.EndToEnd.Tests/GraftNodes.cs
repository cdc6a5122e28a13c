using System.Text.Json;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Nodes started with the graft command, and a working directory for commands. Both are cleaned up on disposal.
/// </summary>
internal sealed class GraftNodes : IAsyncDisposable
{
    private readonly CancellationTokenSource _bound;
    private readonly List<ExampleProcess> _all = [];

    /// <param name="workload">How long the test runs by design; added to <see cref="HangLimit"/>.</param>
    internal GraftNodes(TimeSpan workload = default) => _bound = HangLimit.Start(workload);

    internal CancellationToken Bound => _bound.Token;

    /// <summary>The working directory for commands. Contains the data directories n1, n2 and so on.</summary>
    internal string Root { get; } = Directory.CreateTempSubdirectory("graft-nodes-").FullName;

    internal List<string> Addresses { get; } = [];

    /// <summary>The program for nodes started from now on.</summary>
    internal string Program { get; set; } = GraftCommand.Project;

    /// <summary>The environment variables for nodes started from now on.</summary>
    internal (string Name, string Value)[] Environment { get; set; } = [];

    internal string Said => string.Join('\n', _all.Select(static node => node.Said));

    internal ExampleProcess this[int at] => _all[at];

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess node in _all)
        {
            await node.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(Root, recursive: true);
    }

    internal string PathOf(string name) => Path.Join(Root, name);

    internal async Task StartAsync(int count)
    {
        for (int i = 1; i <= count; i++)
        {
            await StartAsync("127.0.0.1:0", $"n{i}", i == 1 ? ["--bootstrap"] : ["-c", Addresses[0]]);
        }
    }

    /// <summary>Starts a node, and waits until it's ready.</summary>
    internal async Task StartAsync(string address, string data, params string[] more)
    {
        _all.Add(Run(address, data, more));
        Addresses.Add(await ReadAddressAsync(_all[^1]));
    }

    /// <summary>Restarts a killed or stopped node from its data directory, and waits until it is ready.</summary>
    internal async Task RestartAsync(int at)
    {
        await _all[at].DisposeAsync();
        _all[at] = Run(Addresses[at], $"n{at + 1}", "-c", Addresses[at == 0 ? 1 : 0]);
        await ReadAddressAsync(_all[at]);
    }

    /// <summary>Waits until there is a leader and returns its index.</summary>
    internal async Task<int> FindLeaderAsync()
    {
        using var http = new HttpClient();
        return (await Poll.UntilAsync(QueryAsync, static leader => leader is not null, () => Said))!.Value;

        async Task<int?> QueryAsync()
        {
            foreach (string address in Addresses)
            {
                try
                {
                    using JsonDocument leader = JsonDocument.Parse(
                        await http.GetStringAsync(new Uri($"http://{address}/leader"), Bound)
                    );
                    return Addresses.IndexOf(leader.RootElement.GetProperty("addr").GetString()!);
                }
                catch (HttpRequestException)
                {
                    // That node is down or knows no leader.
                }
            }

            return null;
        }
    }

    internal async Task<GraftCommand> ExpectAsync(int code, params string[] typed)
    {
        GraftCommand ended = await GraftCommand.RunAsync("", typed, Bound, Root, code);
        Assert.True(
            ended.Code == code,
            $"graft {string.Join(' ', typed)} ended with {ended.Code}, not {code}:\n{ended.Out}{ended.Error}\n{Said}"
        );
        return ended;
    }

    /// <summary>
    /// Repeats a command until it exits with the given code. Use it for conditions that the leader detects only after a
    /// delay.
    /// </summary>
    internal Task<GraftCommand> UntilAsync(int code, params string[] typed) =>
        Poll.UntilAsync(() => GraftCommand.RunAsync("", typed, Bound, Root), ended => ended.Code == code, () => Said);

    /// <summary>Transfers leadership to a node, unless that node has already won an election.</summary>
    internal Task MakeLeaderAsync(int at) =>
        Poll.UntilAsync(
            () => GraftCommand.RunAsync("", ["leader", Addresses[at], "-c", Addresses[at]], Bound, Root),
            static ended => ended.Code == 0 || ended.Error.Contains("is already the leader", StringComparison.Ordinal),
            () => Said
        );

    private ExampleProcess Run(string address, string data, params string[] more) =>
        ExampleProcess.Start(
            Program,
            ["start", address, "--data", PathOf(data), "--tied", "--json", .. more],
            Environment
        );

    private async Task<string> ReadAddressAsync(ExampleProcess node) =>
        (await node.ReadAsync("\"address\":\"", Bound)).Split('"')[0];
}
